// The login at a provider of OpenID Connect. The browser leaves the console, and comes back with a code in the query.
import { call, type Schema, send } from '@/api/client';
import { language } from '@/i18n/messages';
import { forgetUser, identityOf } from '@/session/identity';
import { signInMessages } from './messages';
import { signIn } from './sign-in';

const KEY = 'rollcall.oidc';

/** The page from which the browser has left, and whose it was. */
interface Departure {
  hash?: string;
  identity?: string;
}

export async function beginOidcLogin(session: Schema['Session']): Promise<void> {
  const { url } = await send(call('POST', 'session/oidc'));
  const departure: Departure = { hash: location.hash, identity: identityOf(session) };
  try {
    sessionStorage.setItem(KEY, JSON.stringify(departure));
  } catch {
    // Without storage the login ends at the overview.
  }
  location.assign(url);
}

function takeDeparture(): Departure {
  try {
    const stored = sessionStorage.getItem(KEY);
    sessionStorage.removeItem(KEY);
    return JSON.parse(stored ?? '{}');
  } catch {
    return {};
  }
}

/** Ends the login if the provider has just sent the browser here. A code works once, so it leaves the URL first. */
export async function finishOidcLogin(): Promise<void> {
  const { state, code, error, error_description } = Object.fromEntries(new URLSearchParams(location.search));
  if (!state || !(code || error)) return;
  const t = signInMessages[language.get()];
  const { hash, identity } = takeDeparture();
  history.replaceState(history.state, '', location.pathname + (hash ?? ''));
  if (!code) {
    // Anybody can write such a link, so its words are shown only after a login that began in this tab.
    throw new Error(hash === undefined ? t.providerRefused : `${t.providerRefused}\n${error_description || error}`);
  }
  const session = await signIn({ oidc: { code, state } }, t.noCookie);
  if (identity && identity !== identityOf(session)) forgetUser();
}
