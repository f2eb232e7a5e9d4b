// The latest events for a feed. What people have done is read apart, so that busy instances cannot push it out.
import { call, type QueryOf, type Schema } from '@/api/client';
import { type ReadOptions, useApi } from '@/api/query';
import type { Loadable } from '@/ui/states';

const RARE_KINDS: Schema['EventKind'][] = ['override', 'configuration'];

export function useLatestEvents(
  subject: Pick<QueryOf<'events'>, 'namespace' | 'group' | 'name'>,
  live: (event: Schema['Event']) => boolean,
): Loadable<Schema['Event'][]> & { loadedSince: string | undefined } {
  const all = useApi(call('GET', 'events', { query: { ...subject, limit: 300 } }), { live });
  const rareLive: ReadOptions['live'] = (event) => RARE_KINDS.includes(event.kind) && live(event);
  const rare = useApi(call('GET', 'events', { query: { ...subject, kind: RARE_KINDS, limit: 50 } }), {
    live: rareLive,
  });
  const known = new Set(all.data?.items.map((event) => event.id));
  const more = rare.data?.items.filter((event) => !known.has(event.id)) ?? [];
  const data = all.data && [...all.data.items, ...more].sort((a, b) => Date.parse(b.time) - Date.parse(a.time));
  const loadedSince = all.data?.next ? all.data.items.at(-1)?.time : undefined;
  return { data, loadedSince, error: all.error, dataUpdatedAt: all.dataUpdatedAt, refetch: all.refetch };
}
