// The rows of a timeline: events, with bursts and repeats folded, and gaps between them.
import type { Schema } from '@/api/client';

type Event = Schema['Event'];

/** What the events of a folded row have in common. */
export interface Fold {
  /** They are about this many instances, services or configurations; or about one, which flaps or repeats a change. */
  of: 'instances' | 'services' | 'configurations' | 'flaps' | 'repeats';
  count: number;
  /** From the first to the last. */
  seconds: number;
  services: number;
  /** Older events, which are not loaded, may belong to it. */
  isPartial: boolean;
}

export type Entry =
  | { type: 'event'; key: string; time: string; event: Event; inBurst?: boolean }
  | { type: 'burst'; key: string; time: string; event: Event; fold: Fold; isOpen: boolean }
  | { type: 'gap'; key: string; time: string; gap: Schema['Gap'] }
  | { type: 'begin'; key: string; time: string };

/** Events with the same `likeness` and no longer pause between them are folded, if their `count` is at least `least`. */
interface Rule {
  of: Fold['of'];
  likeness: (event: Event) => unknown[] | false;
  pauseMs: number;
  count: (events: Event[]) => number;
  least: number;
}

const BURST_PAUSE_MS = 10_000;
const REPEAT_PAUSE_MS = 600_000;
/** A service reports its last instance within this time. */
const ECHO_MS = 2_000;
const LOSSES: Event['kind'][] = ['down', 'unhealthy'];

const timeOf = (event: Event) => Date.parse(event.time);
const serviceOf = ({ subject }: Event) =>
  'name' in subject ? JSON.stringify([subject.namespace, subject.group, subject.name]) : '';
const addressOf = ({ subject }: Event) => subject.type === 'instance' && [subject.namespace, subject.ip, subject.port];
const distinct = (keyOf: (event: Event) => unknown) => (events: Event[]) => new Set(events.map(keyOf)).size;
const isOfWholeService = ({ kind }: Event) => kind === 'serviceEmpty' || kind === 'serviceRecovered';

function whatHappened({ kind, cause, by, after }: Event): unknown[] {
  return [kind, cause, by?.user, !after, after?.enabled, after?.quarantined];
}

/** How often an address was lost, in the service that lost it most often. A merged event stands for several changes. */
function losses(events: Event[]): number {
  const counts = new Map<string, number>();
  for (const event of events) {
    const count = (LOSSES.includes(event.kind) ? Math.ceil : Math.floor)(event.repetitions / 2);
    counts.set(serviceOf(event), (counts.get(serviceOf(event)) ?? 0) + count);
  }
  return Math.max(...counts.values());
}

const flaps = (...kinds: Event['kind'][]): Rule => ({
  of: 'flaps',
  likeness: (event) => kinds.includes(event.kind) && addressOf(event),
  pauseMs: REPEAT_PAUSE_MS,
  count: losses,
  least: 3,
});

/** An event belongs to the first rule that folds it. */
const RULES: Rule[] = [
  flaps('up', 'down'),
  flaps('healthy', 'unhealthy'),
  {
    of: 'repeats',
    likeness: (event) =>
      ['changed', 'configuration'].includes(event.kind) && [event.subject, event.reason, ...whatHappened(event)],
    pauseMs: REPEAT_PAUSE_MS,
    count: (events) => events.reduce((sum, event) => sum + event.repetitions, 0),
    least: 5,
  },
  // A Dubbo provider registers each of its interfaces.
  {
    of: 'services',
    likeness: (event) => (addressOf(event) || isOfWholeService(event)) && [addressOf(event), ...whatHappened(event)],
    pauseMs: BURST_PAUSE_MS,
    count: distinct(serviceOf),
    least: 3,
  },
  {
    of: 'instances',
    likeness: (event) => addressOf(event) && [serviceOf(event), ...whatHappened(event)],
    pauseMs: BURST_PAUSE_MS,
    count: distinct(({ subject }) => JSON.stringify(subject)),
    least: 3,
  },
  {
    of: 'configurations',
    likeness: (event) =>
      event.kind === 'configuration' &&
      event.subject.type === 'configuration' &&
      !event.subject.gray && [event.subject.namespace, event.reason, event.by?.ip, ...whatHappened(event)],
    pauseMs: BURST_PAUSE_MS,
    count: distinct(serviceOf),
    least: 10,
  },
];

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

/** A rollout's act also changes releases, in the same write. Readers need only the act, with the note of its author. */
function withoutReleasesOfRollouts(events: Event[]): Event[] {
  const write = (event: Event) => `${event.time} ${serviceOf(event)}`;
  const acts = new Map(events.filter(({ kind }) => kind.startsWith('rollout')).map((act) => [write(act), act.kind]));
  const isOfRollout = (event: Event) =>
    event.kind === 'configuration' &&
    acts.has(write(event)) &&
    (('gray' in event.subject && event.subject.gray === 'beta') || acts.get(write(event)) === 'rolloutPromoted');
  const published = events.filter((event) => isOfRollout(event) && event.after);
  const releases = new Map(published.map((release) => [write(release), release]));
  return events
    .filter((event) => !isOfRollout(event))
    .map((event) => {
      // The codes say what the node's English sentence says.
      if (!event.kind.startsWith('rollout') || !event.after?.state) return event;
      const release = releases.get(write(event));
      return { ...event, reason: release?.reason, by: event.by?.user ? event.by : (release?.by ?? event.by) };
    });
}

function runsOf(events: Iterable<Event>, { likeness, pauseMs }: Pick<Rule, 'likeness' | 'pauseMs'>): Event[][] {
  const [runs, open] = [[] as Event[][], new Map<string, Event[]>()];
  for (const event of events) {
    const alike = likeness(event);
    if (!alike) continue;
    const key = JSON.stringify(alike);
    const run = open.get(key);
    const last = run?.at(-1);
    if (run && last && timeOf(last) - timeOf(event) <= pauseMs) run.push(event);
    else {
      const begun = [event];
      open.set(key, begun);
      runs.push(begun);
    }
  }
  return runs;
}

/** Gives one run for each service. */
const OF_WHOLE_SERVICE = {
  likeness: (event: Event) => isOfWholeService(event) && [serviceOf(event)],
  pauseMs: Infinity,
};

/** Takes the events that a rule folds out of `rest`. A flapping instance takes along what it does to its services. */
function fold(rest: Set<Event>, rule: Rule, loadedSince: string | undefined) {
  const echoes = rule.of === 'flaps' ? runsOf(rest, OF_WHOLE_SERVICE) : [];
  const ofServices = new Map(echoes.map((run) => [run[0] && serviceOf(run[0]), run]));
  return runsOf(rest, rule).flatMap((run) => {
    const [event, oldest, count] = [run[0], run.at(-1), rule.count(run)];
    if (!event || !oldest || count < rule.least) return [];
    const services = new Set(run.map(serviceOf));
    const [from, to] = [timeOf(oldest) - ECHO_MS, timeOf(event) + ECHO_MS];
    const effects = [...services]
      .flatMap((service) => ofServices.get(service) ?? [])
      .filter((other) => rest.has(other) && timeOf(other) >= from && timeOf(other) <= to);
    const events = [...run, ...effects].sort((a, b) => timeOf(b) - timeOf(a));
    for (const each of events) rest.delete(each);
    const seconds = (timeOf(event) - timeOf(oldest)) / 1000;
    const isPartial = loadedSince !== undefined && timeOf(oldest) - Date.parse(loadedSince) <= rule.pauseMs;
    const folded = { of: rule.of, count, seconds, services: services.size, isPartial };
    // Its oldest event stays while the burst grows.
    return [{ key: `burst ${oldest.id}`, event, events, fold: folded }];
  });
}

/**
 * `events` are the newest first, and so is the result. `opened` has the keys of bursts that show their events. Before
 * `loadedSince` there are events that `events` lacks.
 */
export function entriesOf(
  events: Event[],
  gaps: Schema['Gap'][],
  opened: ReadonlySet<string>,
  loadedSince?: string,
): Entry[] {
  const single = (event: Event, inBurst = false): Entry => ({
    type: 'event',
    key: event.id,
    time: event.time,
    event,
    inBurst,
  });
  const rest = new Set(withoutEchoes(withoutReleasesOfRollouts(events)));
  const bursts = RULES.flatMap((rule) => fold(rest, rule, loadedSince)).map(({ events: folded, ...burst }): Entry[] => {
    const isOpen = opened.has(burst.key);
    const shown = isOpen ? folded.map((event) => single(event, true)) : [];
    return [{ type: 'burst', time: burst.event.time, isOpen, ...burst }, ...shown];
  });
  const marks = new Map(gaps.map((gap) => [`gap ${gap.from}`, gap]));
  const rows: Entry[][] = [
    ...[...rest].map((event) => [single(event)]),
    ...bursts,
    ...[...marks].map(([key, gap]): Entry[] => [{ type: 'gap', key, time: gap.to, gap }]),
  ];
  return rows.sort(([a], [b]) => Date.parse(b?.time ?? '') - Date.parse(a?.time ?? '')).flat();
}
