// Keeps the page fresh: by one stream while the tab is visible, and by polling while there is none.

import { useEffect, useState, useSyncExternalStore } from 'react';
import { hasStatus } from '@/api/client';
import { queryClient } from '@/api/query';
import { useNodeSilence } from './node-silence';
import { Refresher } from './refresher';
import { readStream } from './stream';

export type LiveState = 'connecting' | 'live' | 'polling' | 'offline';

const POLL_MS = 3_000;
/** Above this many events in a second the page reads again each second anyway, and the stream only costs the node. */
const FLOOD = 500;
const FLOOD_POLLS = 10;

function onVisibilityChange(listener: () => void) {
  document.addEventListener('visibilitychange', listener);
  return () => document.removeEventListener('visibilitychange', listener);
}

/** `silentSince` is the value for `SilenceContext`. */
export function useLiveUpdates(enabled: boolean): { live: LiveState; silentSince: number | undefined } {
  const isVisible = useSyncExternalStore(onVisibilityChange, () => !document.hidden);
  const [state, setState] = useState<LiveState>('connecting');
  useEffect(() => {
    if (!enabled || !isVisible) return;
    const stop = new AbortController();
    void follow(stop.signal, setState);
    return () => stop.abort();
  }, [enabled, isVisible]);
  const silentSince = useNodeSilence(isVisible);
  return { live: enabled && silentSince === undefined ? state : 'offline', silentSince };
}

async function follow(signal: AbortSignal, report: (state: LiveState) => void): Promise<void> {
  const refresher = new Refresher(queryClient);
  signal.addEventListener('abort', () => refresher.stop());
  const pollFor = async (times: number, pauseMs: number) => {
    for (let time = 0; time < times && !signal.aborted; time++) {
      refresher.mark();
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  };
  while (!signal.aborted) {
    const second = { began: 0, events: 0 };
    // A proxy that buffers responses lets no message through.
    const untilOpen = setInterval(() => {
      report('polling');
      refresher.mark();
    }, POLL_MS);
    const failure = await readStream(signal, (message) => {
      clearInterval(untilOpen);
      report('live');
      // `open` and `reset` both say that events were missed.
      refresher.mark(message.type === 'event' ? message.event : undefined);
      if (performance.now() - second.began > 1_000) Object.assign(second, { began: performance.now(), events: 0 });
      return ++second.events < FLOOD;
    }).catch((error: unknown) => error);
    clearInterval(untilOpen);
    if (signal.aborted) return;
    report(hasStatus(failure, 0) ? 'offline' : 'polling');
    // The node may come back as another version, or the stream has ended with the session.
    void queryClient.invalidateQueries({ queryKey: ['session'] });
    await (second.events >= FLOOD ? pollFor(FLOOD_POLLS, 1_000) : pollFor(1, POLL_MS));
  }
}
