// Shows the console to who may see it, and the sign-in to others. When a session ends, the page stays below the sign-in.

import { type ReactNode, useEffect, useEffectEvent, useState } from 'react';
import { flushSync } from 'react-dom';
import { call, type Schema, send } from '@/api/client';
import { queryClient, refreshAll, useApi } from '@/api/query';
import { signInMessages } from '@/features/sign-in/messages';
import { SignInForm } from '@/features/sign-in/SignInForm';
import { useMessages } from '@/i18n/messages';
import { forgetUser, identityOf } from '@/session/identity';
import { SessionContext } from '@/session/session';
import { onSignInRequest, type SignInReason } from '@/session/sign-in-request';
import { Dialog } from '@/ui/Dialog';
import { ErrorNotice, Skeleton } from '@/ui/states';
import { Appearance } from './Appearance';
import { Brand } from './Brand';

type ApiSession = Schema['Session'];

const SESSION = call('GET', 'session');

export function SessionGate({ children, ...start }: { children: ReactNode; oidcFailure: Error | undefined }) {
  const t = useMessages(signInMessages);
  const query = useApi(SESSION, { live: false, pollMs: 30_000 });
  const current = query.data;
  /** The session for which the page was drawn. */
  const [owner, setOwner] = useState<ApiSession>();
  const [isAsked, setIsAsked] = useState(false);
  const [oidcFailure, setOidcFailure] = useState(start.oidcFailure);
  const [isLeaving, setIsLeaving] = useState(false);
  const hasEnded = Boolean(owner?.caller && current && !current.caller);
  // Another user, perhaps signed in at another tab, gets nothing that the one before has seen or written.
  const isOtherUser = Boolean(owner?.caller && current?.caller && identityOf(owner) !== identityOf(current));
  // The back button can lead through the provider again, while the session is well.
  if (oidcFailure && current?.caller) setOidcFailure(undefined);
  if (current && current !== owner && !hasEnded && !isOtherUser) setOwner(current);

  useEffect(() => setIsAsked(hasEnded || oidcFailure !== undefined), [hasEnded, oidcFailure]);
  const adoptOtherUser = useEffectEvent(() => {
    forgetUser();
    setOwner(current);
  });
  useEffect(() => {
    if (isOtherUser) adoptOtherUser();
  }, [isOtherUser]);
  const onRequest = useEffectEvent((reason: SignInReason) => {
    if (reason === 'asked') setIsAsked(true);
    if (current?.caller) void query.refetch({ cancelRefetch: false });
  });
  useEffect(() => onSignInRequest((reason) => onRequest(reason)), []);

  if (!current || !owner || isOtherUser || isLeaving) {
    return (
      <Entrance>{query.error ? <ErrorNotice error={query.error} onRetry={query.refetch} /> : <Skeleton />}</Entrance>
    );
  }
  const signedIn = (session: ApiSession) => {
    queryClient.setQueriesData({ queryKey: [SESSION.path] }, session);
    setIsAsked(false);
    void refreshAll();
  };
  const signOut = async () => {
    await send(call('DELETE', 'session'));
    // The pages go first, so that none saves a draft afterwards, or asks before the reload.
    flushSync(() => setIsLeaving(true));
    forgetUser();
    location.reload();
  };
  const form = <SignInForm session={owner} oidcFailure={oidcFailure} onSignedIn={signedIn} />;
  if (owner.mode === 'on' && !owner.caller) return <Entrance title={t.title}>{form}</Entrance>;
  return (
    <SessionContext value={{ ...owner, signedIn: Boolean(owner.caller), hasEnded, signOut }}>
      {children}
      {isAsked && (
        <Dialog title={t.title} size="narrow" onClose={() => setIsAsked(false)}>
          <p className="muted">{hasEnded || owner.mode === 'on' ? t.ended : t.forOperators}</p>
          {form}
        </Dialog>
      )}
    </SessionContext>
  );
}

function Entrance({ title, children }: { title?: string; children: ReactNode }) {
  return (
    <div className="entrance">
      <header>
        <Brand />
        <span className="grow" />
        <Appearance />
      </header>
      <main className={title && 'card'}>
        {title && <h1>{title}</h1>}
        {children}
      </main>
    </div>
  );
}
