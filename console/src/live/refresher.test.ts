import { QueryClient, QueryObserver } from '@tanstack/react-query';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Schema } from '@/api/client';
import { Refresher } from './refresher';

const EVENT = { kind: 'up' } as Schema['Event'];

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function watch(live: boolean | (() => boolean), readMs: number) {
  const client = new QueryClient();
  const queryFn = vi.fn(() => new Promise((resolve) => setTimeout(resolve, readMs, null)));
  new QueryObserver(client, { queryKey: ['a'], queryFn, meta: { live } }).subscribe(() => {});
  return { refresher: new Refresher(client), reads: () => queryFn.mock.calls.length };
}

test('a flood of events makes one read a second', async () => {
  const { refresher, reads } = watch(true, 1);
  for (let ms = 0; ms < 3_000; ms += 10) {
    refresher.mark(EVENT);
    await vi.advanceTimersByTimeAsync(10);
  }
  expect(reads()).toBe(1 + 3);
});

test('an event during a slow read makes another read after it', async () => {
  const { refresher, reads } = watch(true, 2_500);
  refresher.mark(EVENT);
  await vi.advanceTimersByTimeAsync(2_400);
  expect(reads()).toBe(1);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(reads()).toBe(2);
});

test('a query that an event does not concern is read again only after a reset', async () => {
  const { refresher, reads } = watch(() => false, 1);
  refresher.mark(EVENT);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(reads()).toBe(1);
  refresher.mark();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(reads()).toBe(2);
});
