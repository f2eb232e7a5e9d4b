// The stream of events from the node.
import { useEffect, useEffectEvent } from 'react';
import { call, open, type Schema } from '@/api/client';
import { eventParser } from './server-sent-events';

/** The node sends a heartbeat each 15 s. */
const SILENCE_MS = 40_000;

const listeners = new Set<(event: Schema['Event']) => void>();

/** Hears each event that arrives. Some never do, for example while the tab is hidden; queries then read again. */
export function useStreamEvents(listener: (event: Schema['Event']) => void): void {
  const hear = useEffectEvent(listener);
  useEffect(() => {
    const entry = (event: Schema['Event']) => hear(event);
    listeners.add(entry);
    return () => void listeners.delete(entry);
  }, []);
}

/** Reads one stream until it ends or falls silent, or until `onMessage` returns false. */
export async function readStream(
  signal: AbortSignal,
  onMessage: (message: Schema['StreamMessage']) => boolean,
): Promise<void> {
  const own = new AbortController();
  let watchdog = setTimeout(() => own.abort(), SILENCE_MS);
  const take = eventParser(({ data }) => {
    if (!data || own.signal.aborted) return;
    const message: Schema['StreamMessage'] = JSON.parse(data);
    if (message.type === 'event') for (const listener of listeners) listener(message.event);
    if (!onMessage(message)) own.abort();
  });
  try {
    const response = await open(call('GET', 'stream'), AbortSignal.any([signal, own.signal]));
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    for (let piece = await reader?.read(); piece && !piece.done; piece = await reader?.read()) {
      clearTimeout(watchdog);
      watchdog = setTimeout(() => own.abort(), SILENCE_MS);
      take(piece.value);
    }
  } finally {
    clearTimeout(watchdog);
    own.abort();
  }
}
