// The differences between two lists of lines, in bounded time. Merge, drafts and the diff view build on it.

import { diffArrays } from 'diff';

/** Lines `fromA..toA` of the first list became `fromB..toB` of the second. The ends are exclusive. */
export interface Hunk {
  fromA: number;
  toA: number;
  fromB: number;
  toB: number;
}

/** After this time the search gives up, and all lines between the first and the last change are one hunk. */
const TIMEOUT_MS = 300;
/** Lines of the common end that are searched too: the tail of an appended block may only look like that of the last one. */
const SEARCHED_END = 2_000;

interface Line {
  text: string;
  index: number;
}

/** The hunks in order. Two of them have at least one common line between them. Of equal lines, the earliest ones match. */
export function lineDiff(a: readonly string[], b: readonly string[]): Hunk[] {
  let start = 0;
  while (start < a.length && start < b.length && a[start] === b[start]) start++;

  const hunks: Hunk[] = [];
  let fromA = start;
  let fromB = start;
  const keep = (toA: number, toB: number): void => {
    if (toA > fromA || toB > fromB) hunks.push({ fromA, toA, fromB, toB });
    fromA = toA + 1;
    fromB = toB + 1;
  };
  let common = 0;
  while (common < Math.min(a.length, b.length) - start && a.at(-1 - common) === b.at(-1 - common)) common++;
  const unsearched = Math.max(common - SEARCHED_END, 0);
  const middleA = a.slice(start, a.length - unsearched);
  const middleB = b.slice(start, b.length - unsearched);
  forCommonLines(alsoIn(middleA, middleB), alsoIn(middleB, middleA), (left, right) =>
    keep(start + left, start + right),
  );
  const rest = Math.min(common, a.length - fromA, b.length - fromB);
  keep(a.length - rest, b.length - rest);
  return hunks;
}

/** Myers' algorithm is quadratic in the number of changes, so lines that only one side has are left out. */
function alsoIn(lines: readonly string[], others: readonly string[]): Line[] {
  const known = new Set(others);
  const found: Line[] = [];
  lines.forEach((text, index) => {
    if (known.has(text)) found.push({ text, index });
  });
  return found;
}

function forCommonLines(a: Line[], b: Line[], visit: (indexA: number, indexB: number) => void): void {
  const comparator = (left: Line, right: Line): boolean => left.text === right.text;
  let atA = 0;
  let atB = 0;
  for (const run of diffArrays(a, b, { comparator, timeout: TIMEOUT_MS }) ?? []) {
    if (!run.added && !run.removed) {
      for (let offset = 0; offset < run.count; offset++) {
        const left = a[atA + offset];
        const right = b[atB + offset];
        if (left && right) visit(left.index, right.index);
      }
    }
    if (!run.added) atA += run.count;
    if (!run.removed) atB += run.count;
  }
}
