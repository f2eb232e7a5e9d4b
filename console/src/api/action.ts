// Changes through the API. Afterwards the page reads again, also when no answer came.
import { useState } from 'react';
import { type ApiCall, ApiError, hasStatus, send } from './client';
import { refreshAll } from './query';

interface ActionState {
  pending: boolean;
  error: Error | null;
  /** How many calls of the last run have succeeded, of how many, if it has not ended well. */
  completed: number;
  total: number;
}

/** Finds out whether the user has seen an outdated state. */
export interface ChangeCheck {
  /** Reads again, and says whether the user is asked again; the run then ends without an error. With `isRefused`, a node has found a change. */
  recheck(isRefused: boolean, refusal?: ApiError): Promise<boolean>;
  /** The calls take no condition, so the run reads again before it sends them. */
  checksFirst?: boolean;
}

const CONDITIONS = ['ifMatch', 'baseVersion'];

export interface Action extends ActionState {
  /**
   * Sends the calls one after the other. Resolves to their answers, or to `undefined` and sets `error`. When an answer is
   * missing, `verify` reads again and says whether the whole change was made; that answer is then left out.
   */
  run<T>(calls: ApiCall<T>[], verify?: () => Promise<boolean>, check?: ChangeCheck): Promise<T[] | undefined>;
  reset(): void;
}

const IDLE: ActionState = { pending: false, error: null, completed: 0, total: 0 };

export function useAction(): Action {
  const [state, setState] = useState(IDLE);
  async function run<T>(calls: ApiCall<T>[], verify?: () => Promise<boolean>, check?: ChangeCheck) {
    setState({ ...IDLE, pending: true });
    const results: T[] = [];
    let error: Error | null = null;
    // Without an answer to that, the calls themselves tell what is wrong.
    const asksAgain = async (refusal?: ApiError) =>
      (await check?.recheck(isCondition(refusal), refusal).catch(() => false)) ?? false;
    let isAsked = Boolean(check?.checksFirst) && (await asksAgain());
    try {
      if (!isAsked) for (const request of calls) results.push(await send(request));
    } catch (failure) {
      if (hasStatus(failure, 409) || hasStatus(failure, 404)) isAsked = await asksAgain(failure);
      if (!isAsked) error = hasStatus(failure, 0) ? await outcomeOf(verify) : (failure as Error);
    }
    void refreshAll();
    setState({ pending: false, error, completed: results.length, total: error || isAsked ? calls.length : 0 });
    return error || isAsked ? undefined : results;
  }
  return { ...state, run, reset: () => setState(IDLE) };
}

const isCondition = (refusal?: ApiError) =>
  CONDITIONS.includes(refusal?.field ?? '') || refusal?.detail?.code === 'filesChanged';

async function outcomeOf(verify?: () => Promise<boolean>): Promise<ApiError | null> {
  const applied = await verify?.().catch(() => undefined);
  return applied ? null : new ApiError(0, { code: applied === false ? 'notApplied' : 'outcomeUnknown' });
}
