// The three-way merge of two edits of one content, line by line.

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
type Edit = Hunk & { side: Side };

/** Changes of neighbouring lines are no conflict: in a configuration each line is usually a key of its own. */
export function merge(base: string, mine: string, theirs: string): MergePart[] {
  const original = linesOf(base);
  const texts = { mine: linesOf(mine), theirs: linesOf(theirs) };
  const editsOf = (side: Side): Edit[] => lineDiff(original, texts[side]).map((hunk) => ({ ...hunk, side }));
  const edits = [...editsOf('theirs'), ...editsOf('mine')].sort((a, b) => a.fromA - b.fromA || a.toA - b.toA);

  const parts: MergePart[] = [];
  // How many lines each side has gained before the present position.
  const gained = { mine: 0, theirs: 0 };
  let done = 0;
  for (const { from, to, members } of overlapping(edits)) {
    parts.push({ lines: original.slice(done, from) });
    done = to;
    const start = { mine: from + gained.mine, theirs: from + gained.theirs };
    for (const edit of members) gained[edit.side] = edit.toB - edit.toA;
    const conflict = {
      line: start.theirs + 1,
      base: original.slice(from, to),
      mine: texts.mine.slice(start.mine, to + gained.mine),
      theirs: texts.theirs.slice(start.theirs, to + gained.theirs),
    };
    if (same(conflict.mine, conflict.base)) parts.push({ lines: conflict.theirs });
    else if (same(conflict.theirs, conflict.base) || same(conflict.theirs, conflict.mine)) {
      parts.push({ lines: conflict.mine });
    } else parts.push({ conflict });
  }
  parts.push({ lines: original.slice(done) });
  return parts;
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
  const lines = parts.flatMap((part) => {
    if ('lines' in part) return part.lines;
    const choice = choose(part.conflict);
    return choice === 'both' ? part.conflict.theirs.concat(part.conflict.mine) : part.conflict[choice];
  });
  return withBytesOf(theirs, lines.join('\n'));
}

interface Region {
  from: number;
  to: number;
  members: Edit[];
}

/** Groups edits that share a line of the base, or insert at the same place. */
function overlapping(edits: readonly Edit[]): Region[] {
  const regions: Region[] = [];
  for (const edit of edits) {
    const last = regions.at(-1);
    if (last && (edit.fromA < last.to || edit.fromA === last.from)) {
      last.to = Math.max(last.to, edit.toA);
      last.members.push(edit);
    } else regions.push({ from: edit.fromA, to: edit.toA, members: [edit] });
  }
  return regions;
}

function linesOf(content: string): string[] {
  return plainText(content).split('\n');
}

function same(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((line, index) => line === b[index]);
}
