// Lets any part of the console ask for the sign-in, which then opens over the page.

/** `asked`: the user has tried something that needs it. `refused`: a read got 401, so the session may have ended. */
export type SignInReason = 'asked' | 'refused';

let listener: ((reason: SignInReason) => void) | undefined;

export function onSignInRequest(next: (reason: SignInReason) => void): () => void {
  listener = next;
  return () => {
    listener = undefined;
  };
}

export function askToSignIn(): void {
  listener?.('asked');
}

export function reportRefusal(ofChange: boolean): void {
  listener?.(ofChange ? 'asked' : 'refused');
}
