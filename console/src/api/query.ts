// Reading from the API, with a cache that the stream of events keeps fresh.
import { keepPreviousData, QueryClient, type UseQueryResult, useQuery } from '@tanstack/react-query';
import { type ApiCall, ApiError, type Schema, send } from './client';

export interface ReadOptions {
  enabled?: boolean;
  /** Which events make the data stale; by default all. With `false`, only own changes and `pollMs` do. */
  live?: boolean | ((event: Schema['Event']) => boolean);
  /** For what changes without an event, such as acknowledgements. */
  pollMs?: number | false;
  /** Shows the data of the call before until the new ones arrive: for filters. */
  keepPrevious?: boolean;
}

declare module '@tanstack/react-query' {
  interface Register {
    queryMeta: Pick<ReadOptions, 'live'>;
  }
}

export const queryClient = new QueryClient({
  defaultOptions: {
    queries: {
      // A cluster in a private network can be reached while the browser believes that it is offline.
      networkMode: 'always',
      gcTime: 60_000,
      retry: (failures, error) => failures < 1 && error instanceof ApiError && [0, 503].includes(error.status),
    },
  },
});

export function cacheOptions({ enabled, live = true, pollMs, keepPrevious }: ReadOptions) {
  return {
    enabled,
    meta: { live },
    refetchInterval: pollMs,
    refetchOnWindowFocus: live !== false || Boolean(pollMs),
    placeholderData: keepPrevious ? keepPreviousData : undefined,
  };
}

export function useApi<T>(request: ApiCall<T>, options: ReadOptions = {}): UseQueryResult<T> {
  return useQuery({
    queryKey: [request.path, request.query, request.body],
    queryFn: ({ signal }) => send(request, signal),
    ...cacheOptions(options),
  });
}

/** Reads again all that the page shows. */
export function refreshAll(): Promise<void> {
  return queryClient.invalidateQueries();
}
