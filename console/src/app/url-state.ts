// What a page keeps in its URL. All values are strings, so a service named "123" or "true" stays a name.
import { useNavigate } from '@tanstack/react-router';

export function parseSearch(search: string): Record<string, string> {
  return Object.fromEntries(new URLSearchParams(search));
}

export function stringifySearch(values: Record<string, unknown>): string {
  const present = Object.entries(values).filter(([, value]) => value !== undefined && value !== '');
  const search = new URLSearchParams(present.map(([key, value]) => [key, String(value)])).toString();
  return search && `?${search}`;
}

/** For `validateSearch`: these optional parameters. */
export function params<Key extends string>(...keys: Key[]) {
  return (search: Record<string, unknown>) =>
    Object.fromEntries(keys.filter((key) => search[key]).map((key) => [key, String(search[key])])) as {
      [K in Key]?: string;
    };
}

/** The value if it is one of the choices. Anybody can type a URL. */
export function oneOf<T extends string>(value: string | undefined, choices: readonly T[]): T | undefined {
  return choices.find((choice) => choice === value);
}

/** The value if it is a key of the record. */
export function keyIn<T extends string>(value: string | undefined, record: Record<T, unknown>): T | undefined {
  return oneOf(value, Object.keys(record) as T[]);
}

/** Changes parameters of the current page. A filter replaces the entry of the history; a tab or drawer adds one. */
export function useSetParams<Params>(): (changes: Partial<Params>, history?: 'replace' | 'push') => void {
  const navigate = useNavigate();
  return (changes, history = 'replace') =>
    void navigate({
      to: '.',
      search: (current: object) => ({ ...current, ...changes }),
      replace: history === 'replace',
      resetScroll: false,
    });
}
