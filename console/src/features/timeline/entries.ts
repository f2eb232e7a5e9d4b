// The rows of a timeline: events, with bursts folded and gaps between them.
import type { Schema } from '@/api/client';

type Event = Schema['Event'];

export type Entry =
  | { type: 'event'; key: string; time: string; event: Event; inBurst?: boolean }
  | { type: 'burst'; key: string; time: string; event: Event; instances: number; isOpen: boolean }
  | { type: 'gap'; key: string; time: string; gap: Schema['Gap'] }
  | { type: 'begin'; key: string; time: string };

const SMALLEST_BURST = 3;
const BURST_PAUSE_MS = 10_000;

/** The same thing has happened to an instance of the same service, for the same cause, at about the same time. */
function continues(newer: Event, older: Event): boolean {
  const [a, b] = [newer.subject, older.subject];
  if (a.type !== 'instance' || b.type !== 'instance') return false;
  const likeness = ({ kind, cause, by, after }: Event, { namespace, group, name }: typeof a) =>
    JSON.stringify([kind, cause, by?.user, namespace, group, name, !after, after?.enabled, after?.quarantined]);
  return likeness(newer, a) === likeness(older, b) && Date.parse(newer.time) - Date.parse(older.time) <= BURST_PAUSE_MS;
}

/** An override makes two events: its own, and the change of the instance. Readers need only the first. */
function withoutEchoes(events: Event[]): Event[] {
  const moment = ({ subject, time }: Event, shift = 0) =>
    subject.type === 'instance' &&
    JSON.stringify([
      subject.namespace,
      subject.group,
      subject.name,
      subject.ip,
      subject.port,
      Math.floor(Date.parse(time) / 1000) + shift,
    ]);
  const overrides = new Set(
    events
      .filter(({ kind }) => kind === 'override')
      .flatMap((event) => [-1, 0, 1].map((shift) => moment(event, shift))),
  );
  return events.filter(
    (event) =>
      !(event.kind === 'changed' && ['operator', 'expired'].includes(event.cause) && overrides.has(moment(event))),
  );
}

/** `events` are the newest first, and so is the result. `opened` has the keys of bursts that show their events. */
export function entriesOf(events: Event[], gaps: Schema['Gap'][], opened: ReadonlySet<string>): Entry[] {
  const runs: Event[][] = [];
  for (const event of withoutEchoes(events)) {
    const last = runs.at(-1)?.at(-1);
    if (last && continues(last, event)) runs.at(-1)?.push(event);
    else runs.push([event]);
  }
  const entries = runs.flatMap((run): Entry[] => {
    const instances = new Set(run.map(({ subject }) => JSON.stringify(subject))).size;
    const inBurst = instances >= SMALLEST_BURST;
    const singles = run.map((event): Entry => ({ type: 'event', key: event.id, time: event.time, event, inBurst }));
    const [event] = run;
    if (!inBurst || !event) return singles;
    // Its oldest event stays while the burst grows.
    const key = `burst ${run.at(-1)?.id}`;
    const isOpen = opened.has(key);
    return [{ type: 'burst', key, time: event.time, event, instances, isOpen }, ...(isOpen ? singles : [])];
  });
  const marks = new Map(gaps.map((gap) => [`gap ${gap.from}`, gap]));
  return [...entries, ...[...marks].map(([key, gap]): Entry => ({ type: 'gap', key, time: gap.to, gap }))].sort(
    (a, b) => Date.parse(b.time) - Date.parse(a.time),
  );
}
