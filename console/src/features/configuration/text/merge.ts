// The three-way merge of the lines of two edits, for when no node merges their keys.

import { plainText, withBytesOf } from './bytes';
import { type Hunk, lineDiff } from './line-diff';

/** Lines that both authors have changed in different ways. */
export interface Conflict {
  /** Where it begins in their content, from 1. */
  line: number;
  base: string[];
  mine: string[];
  theirs: string[];
}

/** The merged content in order: settled lines, and conflicts between them. */
export type MergePart = { lines: string[] } | { conflict: Conflict };

export type Resolution = 'mine' | 'theirs' | 'both';

type Side = 'mine' | 'theirs';
type Versions<T> = Record<Side | 'base', T>;
type Edit = Hunk & { side: Side };

/** Changes of neighbouring lines are no conflict: in a configuration each line is usually a key of its own. */
export function merge(baseText: string, mineText: string, theirsText: string): MergePart[] {
  const texts = { base: linesOf(baseText), mine: linesOf(mineText), theirs: linesOf(theirsText) };
  const editsOf = (side: Side): Edit[] => lineDiff(texts.base, texts[side]).map((hunk) => ({ ...hunk, side }));
  const edits = [...editsOf('theirs'), ...editsOf('mine')].sort((a, b) => a.fromA - b.fromA || a.toA - b.toA);
  // How many lines each version has gained before the present position.
  const gained = { base: 0, mine: 0, theirs: 0 };
  let done = 0;
  const parts = overlapping(edits).flatMap(({ from, to, members }): MergePart[] => {
    const unchanged = { lines: texts.base.slice(done, from) };
    done = to;
    const start = eachVersion((version) => from + gained[version]);
    for (const edit of members) gained[edit.side] = edit.toB - edit.toA;
    const { base, mine, theirs } = eachVersion((version) => texts[version].slice(start[version], to + gained[version]));
    if (same(mine, base)) return [unchanged, { lines: theirs }];
    if (same(theirs, base) || same(theirs, mine)) return [unchanged, { lines: mine }];
    return [unchanged, { conflict: { line: start.theirs + 1, base, mine, theirs } }];
  });
  return [...parts, { lines: texts.base.slice(done) }];
}

function eachVersion<T>(of: (version: keyof Versions<T>) => T): Versions<T> {
  return { base: of('base'), mine: of('mine'), theirs: of('theirs') };
}

export function conflictsOf(parts: readonly MergePart[]): Conflict[] {
  return parts.flatMap((part) => ('conflict' in part ? [part.conflict] : []));
}

/** The merged content. It has the line ends and the byte order mark of `theirs`, which it will replace. */
export function resolve(
  parts: readonly MergePart[],
  theirs: string,
  choose: (conflict: Conflict) => Resolution,
): string {
  return withBytesOf(theirs, chosenLines(parts, choose).join('\n'));
}

function chosenLines(parts: readonly MergePart[], choose: (conflict: Conflict) => Resolution): string[] {
  return parts.flatMap((part) => {
    if ('lines' in part) return part.lines;
    const choice = choose(part.conflict);
    return choice === 'both' ? part.conflict.theirs.concat(part.conflict.mine) : part.conflict[choice];
  });
}

interface Region {
  from: number;
  to: number;
  members: Edit[];
}

/** Groups edits that share a line of the base, insert at the same place, or append to lines that the other one removes. */
function overlapping(edits: readonly Edit[]): Region[] {
  const regions: Region[] = [];
  for (const edit of edits) {
    const last = regions.at(-1);
    const losesAnchor = (before: Edit) => before.toA === edit.fromA && growth(before) < 0 && growth(edit) > 0;
    if (last && (edit.fromA < last.to || edit.fromA === last.from || last.members.some(losesAnchor))) {
      last.to = Math.max(last.to, edit.toA);
      last.members.push(edit);
    } else regions.push({ from: edit.fromA, to: edit.toA, members: [edit] });
  }
  return regions;
}

function growth({ fromA, toA, fromB, toB }: Hunk): number {
  return toB - fromB - (toA - fromA);
}

function linesOf(content: string): string[] {
  return plainText(content).split('\n');
}

function same(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((line, index) => line === b[index]);
}
