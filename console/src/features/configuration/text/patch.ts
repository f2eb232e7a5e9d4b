// An edit as its differences from the original. A browser stores about 5 MB, and a content has up to 10 MiB.

import { lineDiff } from './line-diff';

/** Replaces the UTF-16 units `from..to` of the original. */
export type Splice = [from: number, to: number, insert: string];

export function patchOf(original: string, edited: string): Splice[] {
  const before = original.split(/(?<=\n)/);
  const after = edited.split(/(?<=\n)/);
  let line = 0;
  let offset = 0;
  const offsetOf = (target: number): number => {
    for (; line < target; line++) offset += before[line]?.length ?? 0;
    return offset;
  };
  return lineDiff(before, after).map((hunk) =>
    narrowed(original, offsetOf(hunk.fromA), offsetOf(hunk.toA), after.slice(hunk.fromB, hunk.toB).join('')),
  );
}

export function applyPatch(original: string, patch: readonly Splice[]): string {
  let done = 0;
  let result = '';
  for (const [from, to, insert] of patch) {
    result += original.slice(done, from) + insert;
    done = to;
  }
  return result + original.slice(done);
}

/** Drops what both ends have in common: minified JSON is one line of any length. */
function narrowed(original: string, from: number, to: number, insert: string): Splice {
  const most = Math.min(to - from, insert.length);
  let head = 0;
  while (head < most && original.charCodeAt(from + head) === insert.charCodeAt(head)) head++;
  if (head > 0 && isLowSurrogate(original, from + head)) head--;
  let tail = 0;
  while (tail < most - head && original.charCodeAt(to - 1 - tail) === insert.charCodeAt(insert.length - 1 - tail)) {
    tail++;
  }
  if (tail > 0 && isLowSurrogate(original, to - tail)) tail--;
  return [from + head, to - tail, insert.slice(head, insert.length - tail)];
}

function isLowSurrogate(text: string, index: number): boolean {
  return (text.charCodeAt(index) & 0xfc00) === 0xdc00;
}
