// Sites, rules and drains change without an event, so they are polled.
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import type { Loadable } from '@/ui/states';

export const POLLED = { live: false, pollMs: 3_000 } as const;

export function useDrains(): Loadable<Schema['Drains']> {
  return useApi(call('GET', 'drains'), POLLED);
}
