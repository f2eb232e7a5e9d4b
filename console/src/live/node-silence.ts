// Notices a node that hangs. Its connections stay open, so neither the stream nor a read fails for a long time.
import { createContext, use, useEffect, useState } from 'react';
import { call, lastAnswerTime, send } from '@/api/client';
import { refreshAll } from '@/api/query';

/** Together they bound the time until the page says so. */
const QUIET_MS = 3_000;
const PROBE_TIMEOUT_MS = 5_000;

/** While the node does not answer: the time of its last answer. */
export const SilenceContext = createContext<number | undefined>(undefined);

/** True while the page shows old data, and so must not say that all is well. */
export const useIsNodeSilent = (): boolean => use(SilenceContext) !== undefined;

/** Asks the node whenever nothing else has come from it for a while. Gives the value of `SilenceContext`. */
export function useNodeSilence(enabled: boolean): number | undefined {
  const [silentSince, setSilentSince] = useState<number>();
  useEffect(() => {
    if (!enabled) return;
    const stop = new AbortController();
    void watch(stop.signal, setSilentSince);
    return () => stop.abort();
  }, [enabled]);
  return silentSince;
}

async function watch(signal: AbortSignal, report: (silentSince: number | undefined) => void): Promise<void> {
  let wasSilent = false;
  while (!signal.aborted) {
    const heard = lastAnswerTime();
    const isQuiet = performance.now() - heard >= QUIET_MS;
    const timeout = AbortSignal.any([signal, AbortSignal.timeout(PROBE_TIMEOUT_MS)]);
    if (isQuiet) await send(call('GET', 'session'), timeout).catch(() => undefined);
    if (signal.aborted) return;
    // Any answer counts, because the probe may wait for one of the browser's six connections.
    const isSilent = isQuiet && lastAnswerTime() === heard;
    report(isSilent ? Math.round(performance.timeOrigin + heard) : undefined);
    if (wasSilent && !isSilent) void refreshAll();
    wasSilent = isSilent;
    const pause = isSilent ? QUIET_MS : lastAnswerTime() + QUIET_MS - performance.now();
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}
