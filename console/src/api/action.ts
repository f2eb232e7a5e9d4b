// Changes through the API. Afterwards the page reads again, also when no answer came.
import { useState } from 'react';
import { type ApiCall, ApiError, hasStatus, send } from './client';
import { refreshAll } from './query';

interface ActionState {
  pending: boolean;
  error: Error | null;
  /** How many calls of the last run have succeeded. */
  completed: number;
}

export interface Action extends ActionState {
  /**
   * Sends the calls one after the other. Resolves to their answers, or to `undefined` and sets `error`. When an answer is
   * missing, `verify` reads again and says whether the whole change was made; that answer is then left out.
   */
  run<T>(calls: ApiCall<T>[], verify?: () => Promise<boolean>): Promise<T[] | undefined>;
  reset(): void;
}

const IDLE: ActionState = { pending: false, error: null, completed: 0 };

export function useAction(): Action {
  const [state, setState] = useState(IDLE);
  async function run<T>(calls: ApiCall<T>[], verify?: () => Promise<boolean>) {
    setState({ ...IDLE, pending: true });
    const results: T[] = [];
    let error: Error | null = null;
    try {
      for (const request of calls) results.push(await send(request));
    } catch (failure) {
      error = hasStatus(failure, 0) ? await outcomeOf(verify) : (failure as Error);
    }
    void refreshAll();
    setState({ pending: false, error, completed: results.length });
    return error ? undefined : results;
  }
  return { ...state, run, reset: () => setState(IDLE) };
}

async function outcomeOf(verify?: () => Promise<boolean>): Promise<ApiError | null> {
  const applied = await verify?.().catch(() => undefined);
  return applied ? null : new ApiError(0, { code: applied === false ? 'notApplied' : 'outcomeUnknown' });
}
