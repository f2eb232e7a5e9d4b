// The versions of the secrets of one configuration, and whether their panel is offered and open.
import { useState } from 'react';
import { call } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { eventsOf, type Name } from '@/features/configuration/data';
import { type Session, useSession } from '@/session/session';

/** A new version makes no event. */
const POLL_MS = 5_000;

export type Secrets = ReturnType<typeof useSecrets>;

/** Whether the user may set any secrets. Which ones, the node decides. Without logins, a cluster has no encryption keys. */
function setsSecrets({ mode, mayAdminister, caller }: Session): boolean {
  const isPermitted = caller?.permissions.some(
    ({ resource, action }) => action !== 'r' && resource.includes(':secret/'),
  );
  return mode === 'on' && (mayAdminister || Boolean(isPermitted));
}

export function useSecrets(name: Name, isEditing: boolean) {
  const [isWanted, setWanted] = useState(false);
  const list = usePagedList(call('GET', 'secrets', { query: name }), {
    live: eventsOf(name),
    pollMs: isWanted && POLL_MS,
  });
  const mayAdd = setsSecrets(useSession());
  const isOffered = Boolean(list.data?.length) || (isEditing && mayAdd);
  return { name, list, mayAdd, isOffered, isOpen: isOffered && isWanted, toggle: () => setWanted(!isWanted) };
}
