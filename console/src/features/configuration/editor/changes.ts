// What the diff view marks. Lines are compared first: CodeMirror's diff by characters takes seconds for a long content.
import { Change, diff } from '@codemirror/merge';
import { patchOf } from '../text/patch';

/** After this time, or above this length, changed lines are no longer searched for the words that differ. */
const DETAIL_MS = 150;
const DETAIL_LENGTH = 5_000;
const LONGEST_WORD = 40;

export function changesOf(before: string, after: string): Change[] {
  const deadline = performance.now() + DETAIL_MS;
  let shift = 0;
  const changes = patchOf(before, after).flatMap(([from, to, insert]) => {
    const start = from + shift;
    shift += insert.length - (to - from);
    if (to - from + insert.length > DETAIL_LENGTH || performance.now() > deadline) {
      return new Change(from, to, start, start + insert.length);
    }
    return diff(before.slice(from, to), insert, { timeout: DETAIL_MS }).map(
      (change) => new Change(from + change.fromA, from + change.toA, start + change.fromB, start + change.toB),
    );
  });
  return asWholeWords(changes, before, after);
}

/** From 8080 to 9090 is one changed number, and not two changed digits. */
function asWholeWords(changes: Change[], before: string, after: string): Change[] {
  const isWord = (text: string, at: number) => /\w/.test(text.charAt(at));
  let end = 0;
  return changes.map(({ fromA, toA, fromB, toB }, index) => {
    const touches = (atA: number, atB: number) =>
      (toA > fromA && isWord(before, atA)) || (toB > fromB && isWord(after, atB));
    const roomLeft = touches(fromA, fromB) ? Math.min(fromA - end, LONGEST_WORD) : 0;
    const roomRight = touches(toA - 1, toB - 1)
      ? Math.min((changes[index + 1]?.fromA ?? before.length) - toA, LONGEST_WORD)
      : 0;
    let left = 0;
    while (left < roomLeft && isWord(before, fromA - left - 1)) left++;
    let right = 0;
    while (right < roomRight && isWord(before, toA + right)) right++;
    end = toA + right;
    return new Change(fromA - left, end, fromB - left, toB + right);
  });
}
