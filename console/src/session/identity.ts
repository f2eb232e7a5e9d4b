// Tells one user from the next in the same browser tab.
import type { Schema } from '@/api/client';
import { queryClient } from '@/api/query';

const DRAFT_PREFIX = 'rollcall.draft.';

export function identityOf(session?: Schema['Session']): string | undefined {
  return session?.caller ? `${session.caller.kind} ${session.caller.name}` : undefined;
}

/** Deletes what the user has seen and drafted. */
export function forgetUser(): void {
  for (const key of Object.keys(sessionStorage)) {
    if (key.startsWith(DRAFT_PREFIX)) sessionStorage.removeItem(key);
  }
  void queryClient.resetQueries({ predicate: ({ queryKey }) => queryKey[0] !== 'session' });
}
