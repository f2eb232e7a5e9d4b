// Signing in by password, token or single sign-on, and making the first administrator.

import { useMutation } from '@tanstack/react-query';
import { Building2 } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { call, type Schema, send } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { Segmented, TextField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { ErrorNotice } from '@/ui/states';
import { signInMessages } from './messages';
import { beginOidcLogin } from './oidc';
import { signIn } from './sign-in';

interface Props {
  session: Schema['Session'];
  /** Why the login at the OIDC provider has just failed. */
  oidcFailure: Error | undefined;
  onSignedIn: (session: Schema['Session']) => void;
}

export function SignInForm(props: Props) {
  const t = useMessages(signInMessages);
  const { needsAdministrator, mode, providers = [] } = props.session;
  const [isFirst, setIsFirst] = useState(needsAdministrator && mode === 'on' && providers.length === 0);
  return (
    <>
      {providers.includes('oidc') && !isFirst && <SingleSignOn {...props} />}
      {isFirst ? <FirstAdministrator {...props} /> : <Credentials {...props} />}
      {needsAdministrator && (
        <Button variant="quiet" onPress={() => setIsFirst(!isFirst)}>
          {isFirst ? t.toSignIn : t.toFirst}
        </Button>
      )}
    </>
  );
}

function SingleSignOn({ session, oidcFailure }: Props) {
  const t = useMessages(signInMessages);
  const attempt = useMutation({ mutationFn: () => beginOidcLogin(session), networkMode: 'always' });
  return (
    <div className="sign-in-form">
      <Button variant="primary" icon={Building2} pending={attempt.isPending} onPress={() => attempt.mutate()}>
        {t.singleSignOn}
      </Button>
      <ErrorNotice error={attempt.isIdle ? oidcFailure : attempt.error} offersSignIn={false} />
      <p className="sign-in-divider">{t.or}</p>
    </div>
  );
}

function Credentials({ session, onSignedIn }: Props) {
  const t = useMessages(signInMessages);
  const common = useMessages(commonMessages);
  const { caller, needsAdministrator, providers } = session;
  const hasDirectory = providers?.includes('ldap');
  const [method, setMethod] = useState<'password' | 'token'>(
    needsAdministrator && !hasDirectory ? 'token' : 'password',
  );
  const [username, setUsername] = useState(caller?.kind === 'user' && !caller.provider ? caller.name : '');
  const [password, setPassword] = useState('');
  const [token, setToken] = useState('');
  const submit = () => signIn(method === 'token' ? { token: token.trim() } : { username, password }, t.noCookie);
  const choices = [
    { value: 'password' as const, label: t.password },
    { value: 'token' as const, label: t.token },
  ];
  return (
    <Form confirm={common.signIn} submit={submit} onSignedIn={onSignedIn}>
      <Segmented inline label={t.method} value={method} onChange={setMethod} choices={choices} />
      {method === 'token' ? (
        <TextField
          label={t.token}
          hint={t.tokenHint(session.node)}
          type="password"
          value={token}
          onChange={setToken}
          required
          autoFocus
        />
      ) : (
        <>
          <TextField
            label={t.username}
            hint={hasDirectory && t.directoryHint}
            autoComplete="username"
            autoCapitalize="none"
            value={username}
            onChange={setUsername}
            required
            autoFocus={!username}
          />
          <TextField
            label={t.password}
            type="password"
            autoComplete="current-password"
            value={password}
            onChange={setPassword}
            required
            autoFocus={Boolean(username)}
          />
        </>
      )}
    </Form>
  );
}

function FirstAdministrator({ session, onSignedIn }: Props) {
  const t = useMessages(signInMessages);
  const [secret, setSecret] = useState('');
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const submit = async () => {
    if (password !== repeated) throw new Error(t.differs);
    const user = await send({
      ...call('POST', 'session/administrator', { body: { password } }),
      bearer: secret.trim() || undefined,
    });
    return signIn({ username: user.name, password }, t.noCookie);
  };
  return (
    <Form confirm={t.createAndSignIn} submit={submit} onSignedIn={onSignedIn}>
      <p className="muted">{t.firstHint}</p>
      {/* A node that trusts all callers, as on loopback without logins, makes no secret. */}
      {!session.mayAdminister && (
        <TextField
          label={t.secret}
          hint={t.secretHint(session.node)}
          mono
          pattern="\s*[!-~]+\s*"
          value={secret}
          onChange={setSecret}
          required
          autoFocus
        />
      )}
      <TextField
        label={t.newPassword}
        type="password"
        autoComplete="new-password"
        value={password}
        onChange={setPassword}
        required
      />
      <TextField
        label={t.repeat}
        type="password"
        autoComplete="new-password"
        value={repeated}
        onChange={setRepeated}
        required
      />
    </Form>
  );
}

interface FormProps extends Pick<Props, 'onSignedIn'> {
  confirm: string;
  submit: () => Promise<Schema['Session']>;
  children: ReactNode;
}

function Form({ confirm, submit, onSignedIn, children }: FormProps) {
  const attempt = useMutation({
    mutationFn: submit,
    onSuccess: (session) => onSignedIn(session),
    networkMode: 'always',
  });
  return (
    <form
      className="sign-in-form"
      onSubmit={(event) => {
        event.preventDefault();
        if (!attempt.isPending) attempt.mutate();
      }}
    >
      {children}
      <ErrorNotice error={attempt.error} offersSignIn={false} />
      <Button type="submit" variant="primary" pending={attempt.isPending}>
        {confirm}
      </Button>
    </form>
  );
}
