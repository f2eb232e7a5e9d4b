// Who is signed in, and what they may do.

import { createContext, use } from 'react';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { commonMessages } from '@/ui/messages';
import { useNamespaceName } from './namespace';

/** After a session has ended, it still has the last caller's rights, so that the page stays as it is. */
export type Session = Schema['Session'] & { signedIn: boolean; hasEnded: boolean; signOut: () => Promise<void> };

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  const session = use(SessionContext);
  if (!session) throw new Error('no session above this component');
  return session;
}

type May = Schema['May'] | undefined;

/**
 * The right that an action lacks, for the `needs` of a button; `false` if it lacks none. Without `auth`, the actions of
 * operators stay enabled for anonymous users, and ask for the sign-in.
 */
export function useNeeds() {
  const t = useMessages(commonMessages);
  const session = useSession();
  const namespaceName = useNamespaceName();
  return {
    write: (may: May, namespace: string): string | false => !may?.write && t.rightToWrite(namespaceName(namespace)),
    /** For a change of a configuration, which any reader who is signed in may propose. */
    propose: (may: May, namespace: string): string | false =>
      !may?.write && !session.signedIn && t.rightToWrite(namespaceName(namespace)),
    operate: (may: May = session.may): string | false => session.signedIn && !may.operate && t.rightToOperate,
  };
}

/** The user has no role but that of an auditor, so the audit log is all that the console can show. */
export function useIsOnlyAuditor(): boolean {
  const { mayAudit, caller } = useSession();
  return Boolean(mayAudit && caller?.roles.every((role) => role === 'ROLE_AUDITOR'));
}
