// Long values are shown from shortly before their first difference.

/** Characters that are shown of a value. */
export const VALUE_LIMIT = 400;
const CONTEXT = 20;

/** `value`, without the start that it shares with `other` if the difference would be cut off. */
export function fromFirstDifference(value: string, other: string | null | undefined): string {
  if (other == null || other === value) return value;
  const [own, others] = [[...value], [...other]];
  let same = 0;
  while (same < own.length && own[same] === others[same]) same++;
  return same + CONTEXT > VALUE_LIMIT / 2 ? `…${own.slice(same - CONTEXT).join('')}` : value;
}
