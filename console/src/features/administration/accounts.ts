// Reading users, roles and tokens, and what their dialogs have in common.
import { useQuery } from '@tanstack/react-query';
import { call, type Schema } from '@/api/client';
import { fetchAll } from '@/api/paged-list';
import { cacheOptions } from '@/api/query';
import { useSession } from '@/session/session';
import { toast } from '@/ui/toast';

/** Changes of accounts make no events. */
const POLLED = cacheOptions({ live: false, pollMs: 10_000 });

export const PROVIDERS: Record<Schema['IdentityProvider'], string> = { ldap: 'LDAP', oidc: 'OIDC' };

export const fetchUsers = () => fetchAll(call('GET', 'users'));
export const fetchRoles = () => fetchAll(call('GET', 'roles'));
export const fetchGroupRoles = () => fetchAll(call('GET', 'group-roles'));
export const fetchTokens = () => fetchAll(call('GET', 'tokens'));

export const useUsers = () => useQuery({ queryKey: ['users', 'all'], queryFn: fetchUsers, ...POLLED });
export const useRoles = () => useQuery({ queryKey: ['roles', 'all'], queryFn: fetchRoles, ...POLLED });
export const useGroupRoles = () => useQuery({ queryKey: ['group-roles', 'all'], queryFn: fetchGroupRoles, ...POLLED });
export const useTokens = () => useQuery({ queryKey: ['tokens', 'all'], queryFn: fetchTokens, ...POLLED });

/** For `needs` of a button. Who has not signed in is asked to when the action is sent. */
export function useNeedsAdministrator(): string | false {
  const session = useSession();
  return session.signedIn && !session.mayAdminister && 'ROLE_ADMIN';
}

/** Tells what the node has warned of, or else that the change is done. */
export function announce(results: Schema['Warnings'][], done: string): void {
  const warnings = results.flatMap((result) => result.warnings);
  if (warnings.length > 0) toast([done, ...warnings].join(' · '), 'warning');
  else toast(done);
}
