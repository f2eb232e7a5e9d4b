// The changes of configurations after which instances of a service have failed.
import type { Schema } from '@/api/client';

/** Failures count for this long; in a service without usable instances, for this long before the last one. */
const RECENT_MS = 15 * 60_000;

export interface Suspect {
  change: Schema['FetchedConfiguration'];
  instances: number;
  /** The longest time from a fetch to the failure. */
  seconds: number;
  /** Set if only the listeners of other applications at their addresses have fetched it; one of these, if it has a name. */
  others?: { application?: string | null };
}

type Instance = Pick<Schema['InstanceExplanation'], 'ip' | 'port' | 'state' | 'cause' | 'since' | 'fetched'>;

/** The likeliest first. Of each configuration, the version counts that an instance had when it failed. */
export function suspectsOf(
  instances: Instance[],
  isDead: boolean,
  now: number,
  ofOthers: Schema['ForeignFetch'][] = [],
): Suspect[] {
  const found = new Map<string, Suspect>();
  const failed = instances.flatMap(({ since, ...rest }) =>
    since && rest.state !== 'up' ? { ...rest, time: Date.parse(since) } : [],
  );
  const end = isDead ? Math.max(...failed.map(({ time }) => time)) : now;
  for (const { ip, port, cause, time, fetched = [] } of failed) {
    // A restart for a new content deregisters too.
    if (end - time > RECENT_MS || (!isDead && cause === 'deregistered')) continue;
    const seen = new Set<string>();
    for (const change of fetched) {
      const name = JSON.stringify([change.namespace, change.group, change.name]);
      if (seen.has(name)) continue;
      seen.add(name);
      const foreign = ofOthers.find((it) => it.ip === ip && it.port === port && it.version === change.version);
      const others = foreign && { application: foreign.application };
      const former = found.get(change.version);
      if (former && others && !former.others) continue;
      // Once an instance has fetched it itself, only such instances count.
      const known = former?.others && !others ? undefined : former;
      const seconds = Math.max(known?.seconds ?? 1, Math.ceil((time - Date.parse(change.time)) / 1_000));
      found.set(change.version, { change, instances: (known?.instances ?? 0) + 1, seconds, others });
    }
  }
  const rank = ({ others }: Suspect) => (others ? 1 : 0);
  return [...found.values()].sort((a, b) => rank(a) - rank(b) || b.instances - a.instances || a.seconds - b.seconds);
}
