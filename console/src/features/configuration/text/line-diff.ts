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

interface Line {
  text: string;
  index: number;
}

/** The hunks in order. Two of them have at least one common line between them. */
export function lineDiff(a: readonly string[], b: readonly string[]): Hunk[] {
  let start = 0;
  let endA = a.length;
  let endB = b.length;
  while (start < endA && start < endB && a[start] === b[start]) start++;
  while (endA > start && endB > start && a[endA - 1] === b[endB - 1]) {
    endA--;
    endB--;
  }

  const hunks: Hunk[] = [];
  let fromA = start;
  let fromB = start;
  const keep = (toA: number, toB: number): void => {
    if (toA > fromA || toB > fromB) hunks.push({ fromA, toA, fromB, toB });
    fromA = toA + 1;
    fromB = toB + 1;
  };
  const middleA = a.slice(start, endA);
  const middleB = b.slice(start, endB);
  forCommonLines(alsoIn(middleA, middleB), alsoIn(middleB, middleA), (left, right) =>
    keep(start + left, start + right),
  );
  keep(endA, endB);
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
