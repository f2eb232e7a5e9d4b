// Calls that change nothing but have a large body, such as a syntax check or a dry run. A cache would hash that body.
import { useEffect, useState } from 'react';
import { type ApiCall, send } from './client';

export interface Preview<T> {
  /** While `pending`, the answer to the call before. */
  data: T | undefined;
  error: Error | null;
  pending: boolean;
  retry: () => void;
}

/** One call, or a function that makes several. */
type Request<T> = ApiCall<T> | (() => Promise<T>);

interface Answer<T> {
  request: Request<T>;
  data?: T;
  error?: Error;
}

/** Sends `request` once it has stayed the same object for `pauseMs`. */
export function usePreview<T>(request: Request<T> | undefined, pauseMs = 0): Preview<T> {
  const [answer, setAnswer] = useState<Answer<T>>();
  const pending = request !== undefined && answer?.request !== request;
  useEffect(() => {
    if (!request || !pending) return;
    const abort = new AbortController();
    const take = (outcome: Omit<Answer<T>, 'request'>) => abort.signal.aborted || setAnswer({ request, ...outcome });
    const ask = () =>
      (typeof request === 'function' ? request() : send(request, abort.signal)).then(
        (data) => take({ data }),
        (error) => take({ error }),
      );
    const timer = setTimeout(ask, pauseMs);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [request, pending, pauseMs]);
  return {
    data: request && answer?.data,
    error: (!pending && request && answer?.error) || null,
    pending,
    retry: () => setAnswer(undefined),
  };
}
