// The namespaces of the caller, and the one that the URL has chosen.

import { useQuery } from '@tanstack/react-query';
import { useSearch } from '@tanstack/react-router';
import { call, type Schema } from '@/api/client';
import { fetchAll } from '@/api/paged-list';
import { withStorage } from '@/i18n/preference';

export const DEFAULT_NAMESPACE = 'public';
export const DEFAULT_GROUP = 'DEFAULT_GROUP';

export function useNamespaces(enabled = true) {
  return useQuery({
    queryKey: ['namespaces', 'all'],
    queryFn: () => fetchAll(call('GET', 'namespaces')),
    enabled,
    staleTime: 30_000,
    // Each title reads them, and must not ask again while they cannot be had.
    retryOnMount: false,
  });
}

const LAST_NAMESPACE = 'rollcall.namespace';
/** Read once, so that a choice in another tab never moves this one. */
const ofLastVisit = withStorage((storage) => storage.getItem(LAST_NAMESPACE));

export function rememberNamespace(id: string): void {
  withStorage((storage) => storage.setItem(LAST_NAMESPACE, id));
}

/** The id. Without one in the URL it is that of the last visit, or else the first that the caller has. */
export function useNamespace(): string {
  const chosen = useSearch({ strict: false, select: (search) => search.namespace });
  const all = useNamespaces().data;
  return chosen ?? (all?.find(({ id }) => id === ofLastVisit) ?? all?.[0])?.id ?? DEFAULT_NAMESPACE;
}

/** A namespace, by default the chosen one, with the caller's rights in it, if the cluster knows it. */
export function useNamespaceDetails(id?: string): Schema['Namespace'] | undefined {
  const chosen = useNamespace();
  return useNamespaces().data?.find((namespace) => namespace.id === (id ?? chosen));
}

/** From the id of a namespace to its name for people. Ids are often UUIDs. */
export function useNamespaceName(): (id: string) => string {
  const { data } = useNamespaces();
  return (id) => data?.find((namespace) => namespace.id === id)?.name || id;
}

/** The name of a namespace if it is marked as production; of several, the names of those that are. */
export function useProductionName(id: string | string[] | undefined): string | undefined {
  const ids = [id ?? []].flat();
  const marked = useNamespaces(ids.length > 0).data?.filter((each) => each.production && ids.includes(each.id));
  return marked?.length ? marked.map(({ name }) => name).join(', ') : undefined;
}
