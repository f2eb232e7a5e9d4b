// Whether the window is as narrow as that of a phone. The styles have the same bound.
import { useSyncExternalStore } from 'react';

const NARROW = matchMedia('(max-width: 720px)');

function subscribe(listener: () => void) {
  NARROW.addEventListener('change', listener);
  return () => NARROW.removeEventListener('change', listener);
}

export function useIsNarrow(): boolean {
  return useSyncExternalStore(subscribe, () => NARROW.matches);
}
