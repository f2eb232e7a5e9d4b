// Typed catalogues. Each feature has its own, and a key that one language lacks does not compile.
import { definePreference } from './preference';

export type Language = 'en' | 'zh';

export const LOCALES: Record<Language, string> = { en: 'en-US', zh: 'zh-CN' };

export const language = definePreference<Language>(
  'language',
  ['en', 'zh'],
  globalThis.navigator?.language.startsWith('zh') ? 'zh' : 'en',
);

export type Catalogue<T> = Record<Language, T>;

/** An entry is a text, a function that returns one, or a record of entries. */
export function defineMessages<T>(catalogue: { en: T; zh: NoInfer<T> }): Catalogue<T> {
  return catalogue;
}

export function useMessages<T>(catalogue: Catalogue<T>): T {
  return catalogue[language.use()];
}

/** Both languages group digits in the same way. */
export function formatNumber(value: number | bigint): string {
  return value.toLocaleString('en-US');
}

/** An English count with its noun: "1 instance", "2,000 instances". */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${formatNumber(count)} ${count === 1 ? one : many}`;
}
