// Takes some of the differences of another content into a content.
import { plainText, withBytesOf } from './bytes';
import { type Hunk, lineDiff } from './line-diff';

export interface Change extends Hunk {
  /** The first line that the change brings, or else removes. */
  sample: string;
}

export function changesFrom(source: string, target: string): Change[] {
  const [before, after] = [plainText(target).split('\n'), plainText(source).split('\n')];
  return lineDiff(before, after).map((hunk) => ({
    ...hunk,
    sample: (hunk.toB > hunk.fromB ? after[hunk.fromB] : before[hunk.fromA])?.trim() ?? '',
  }));
}

/** `target` with these changes, which are in order. Its other bytes stay. */
export function takeOver(source: string, target: string, changes: readonly Change[]): string {
  if (target === '') return changes.length > 0 ? source : target;
  const [before, after] = [plainText(target).split('\n'), plainText(source).split('\n')];
  const lines = changes.flatMap((change, index) =>
    before.slice(changes[index - 1]?.toA ?? 0, change.fromA).concat(after.slice(change.fromB, change.toB)),
  );
  return withBytesOf(target, lines.concat(before.slice(changes.at(-1)?.toA ?? 0)).join('\n'));
}
