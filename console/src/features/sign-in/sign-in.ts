// Starts a session, and checks that the browser has kept its cookie.
import { call, type Schema, send } from '@/api/client';

export async function signIn(body: Schema['SignInRequest'], noCookie: string): Promise<Schema['Session']> {
  await send(call('POST', 'session', { body }));
  const session = await send(call('GET', 'session'));
  if (!session.caller) throw new Error(noCookie);
  return session;
}
