// A choice of the user that the browser remembers, such as the language.
import { useSyncExternalStore } from 'react';

export interface Preference<T> {
  get(): T;
  set(value: T): void;
  use(): T;
}

export function definePreference<T extends string>(name: string, choices: readonly T[], fallback: T): Preference<T> {
  const key = `rollcall.${name}`;
  const listeners = new Set<() => void>();
  const stored = withStorage((storage) => storage.getItem(key));
  let current = choices.find((choice) => choice === stored) ?? fallback;
  const get = () => current;
  const subscribe = (listener: () => void) => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  };
  return {
    get,
    set(value) {
      current = value;
      withStorage((storage) => storage.setItem(key, value));
      for (const listener of listeners) listener();
    },
    use: () => useSyncExternalStore(subscribe, get),
  };
}

/** A browser may forbid storage. The choice then holds until the page is closed. */
export function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return use(localStorage);
  } catch {
    return undefined;
  }
}
