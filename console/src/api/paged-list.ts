// Lists of the API, page by page.
import { useInfiniteQuery } from '@tanstack/react-query';
import { useEffect, useMemo, useState } from 'react';
import { type ApiCall, type Schema, send } from './client';
import { cacheOptions, type ReadOptions } from './query';

/** The most rows that a table or a CSV file holds. */
export const MAX_ROWS = 10_000;
const FIRST_PAGE = 200;
const LATER_PAGES = 1_000;
/** A scan may return short pages. They are followed until the window is full. */
const SCREENFUL = 50;

interface Page {
  items: unknown[];
  next?: string | null;
  total?: number | null;
  missing: Schema['MissingMember'][];
}

export interface PagedList<Row, P = unknown> {
  data: Row[] | undefined;
  /** The answers, for what they have beside their items. */
  pages: P[];
  total: number | undefined;
  missing: Schema['MissingMember'][];
  error: Error | null;
  dataUpdatedAt: number;
  /** The rows are those of the filter before. */
  outdated: boolean;
  hasMore: boolean;
  isFull: boolean;
  loadMore: (() => void) | undefined;
  refetch: () => unknown;
}

function fetchPage<P>(request: ApiCall<P>, cursor: string | undefined, limit: number, signal?: AbortSignal) {
  return send({ ...request, query: { ...request.query, cursor, limit } }, signal);
}

export function usePagedList<P extends Page>(
  request: ApiCall<P>,
  options: ReadOptions = {},
): PagedList<P['items'][number], P> {
  const query = useInfiniteQuery({
    queryKey: [request.path, request.query, 'pages'],
    queryFn: ({ pageParam, signal }) => fetchPage(request, pageParam, pageParam ? LATER_PAGES : FIRST_PAGE, signal),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: (page) => page.next,
    ...cacheOptions({ keepPrevious: true, ...options }),
  });
  const pages = query.data?.pages;
  const rows = useMemo(() => pages?.flatMap((page) => page.items).slice(0, MAX_ROWS), [pages]);
  const count = rows?.length ?? 0;
  const canLoad = query.hasNextPage && count < MAX_ROWS && !query.isFetching && !query.isError;
  const loadMore = canLoad ? () => void query.fetchNextPage({ cancelRefetch: false }) : undefined;
  useEffect(() => {
    if (count < SCREENFUL) loadMore?.();
  });
  const missing = new Map(pages?.flatMap((page) => page.missing).map((member) => [member.node, member]));
  return {
    data: rows,
    pages: pages ?? [],
    total: pages?.[0]?.total ?? undefined,
    missing: [...missing.values()],
    error: query.error,
    dataUpdatedAt: query.dataUpdatedAt,
    outdated: query.isPlaceholderData,
    hasMore: query.hasNextPage,
    isFull: count >= MAX_ROWS && (query.hasNextPage || count < (pages?.flatMap((page) => page.items).length ?? 0)),
    loadMore,
    refetch: query.refetch,
  };
}

/** For an action on all rows: `start` loads the further pages, and `onWhole` then gets the rows. A failure or a new filter ends it. */
export function useWholeList<Row>(list: PagedList<Row>, onWhole: (rows: Row[]) => void) {
  const [pending, setPending] = useState(false);
  useEffect(() => {
    if (!pending) return;
    const isWhole = !list.hasMore || list.isFull;
    if (!isWhole && !list.outdated && !list.error) return list.loadMore?.();
    setPending(false);
    if (isWhole && !list.outdated && list.data) onWhole(list.data);
  });
  return { pending, start: () => setPending(true), cancel: () => setPending(false) };
}

/** All rows of a list, up to `MAX_ROWS`. */
export async function fetchAll<P extends Page>(request: ApiCall<P>): Promise<P['items']> {
  const rows: P['items'] = [];
  let cursor: string | undefined;
  do {
    const page = await fetchPage(request, cursor, LATER_PAGES);
    rows.push(...page.items);
    cursor = page.next ?? undefined;
  } while (cursor && rows.length < MAX_ROWS);
  return rows.slice(0, MAX_ROWS);
}
