// The three-way merge of two edits of one content. A line matches only under the same key, and keys check the result.

import { plainText, withBytesOf } from './bytes';
import { KeyReader, type Keys, type Obstacle, readablePath } from './key-reader';
import { type Hunk, lineDiff } from './line-diff';

/** Lines that both authors have changed in different ways, or whose keys would not get the changes of both. */
export interface Conflict {
  /** The path of its first key, if the content has keys. */
  key?: string;
  /** Where it begins in their content, from 1. */
  line: number;
  base: string[];
  mine: string[];
  theirs: string[];
}

/** The merged content in order: settled lines, and conflicts between them. */
export type MergePart = { lines: string[] } | { conflict: Conflict };

export type Resolution = 'mine' | 'theirs' | 'both';

export interface MergeResult {
  parts: MergePart[];
  /** Why only lines were merged. */
  obstacle?: Obstacle;
}

type Side = 'mine' | 'theirs';
type Versions<T> = Record<Side | 'base', T>;
type Edit = Hunk & { side: Side };

/** Lines that at least one author has changed, after some that nobody has. */
interface Change {
  unchanged: string[];
  conflict: Conflict;
  paths: string[];
  /** Whose lines count. None if the author must say. */
  winner: Side | undefined;
}

/** Changes of neighbouring lines are no conflict: in a configuration each line is usually a key of its own. */
export function merge(base: string, mine: string, theirs: string, format: string): MergeResult {
  const texts = { base: linesOf(base), mine: linesOf(mine), theirs: linesOf(theirs) };
  const reader = new KeyReader(format);
  const read = eachVersion((version) => reader.read(texts[version]));
  const obstacle = Object.values(read).find((keys) => typeof keys === 'string');
  const keys = obstacle ? undefined : (read as Versions<Keys>);
  const { changes, rest } = changesOf(texts, keys);
  const partsOf = (): MergePart[] => [
    ...changes.flatMap(({ unchanged, conflict, winner }) => [
      { lines: unchanged },
      winner ? { lines: conflict[winner] } : { conflict },
    ]),
    { lines: rest },
  ];
  if (keys) {
    const result = reader.read(chosenLines(partsOf(), () => 'theirs'));
    for (const change of doubtful(changes, keys, result)) change.winner = undefined;
  }
  return { parts: partsOf(), obstacle };
}

function changesOf(texts: Versions<string[]>, keys: Versions<Keys> | undefined): { changes: Change[]; rest: string[] } {
  const placed = eachVersion((version) =>
    keys ? texts[version].map((line, index) => `${keys[version].paths[index]}\n${line}`) : texts[version],
  );
  const editsOf = (side: Side): Edit[] => lineDiff(placed.base, placed[side]).map((hunk) => ({ ...hunk, side }));
  const edits = [...editsOf('theirs'), ...editsOf('mine')].sort((a, b) => a.fromA - b.fromA || a.toA - b.toA);
  // How many lines each version has gained before the present position.
  const gained = { base: 0, mine: 0, theirs: 0 };
  let done = 0;
  const changes = overlapping(edits).map(({ from, to, members }): Change => {
    const unchanged = texts.base.slice(done, from);
    done = to;
    const start = eachVersion((version) => from + gained[version]);
    for (const edit of members) gained[edit.side] = edit.toB - edit.toA;
    const part = (of: (version: keyof Versions<unknown>) => string[]) =>
      eachVersion((version) => of(version).slice(start[version], to + gained[version]));
    const { base, mine, theirs } = part((version) => placed[version]);
    const paths = Object.values(part((version) => keys?.[version].paths ?? [])).flat();
    const key = paths.find(Boolean);
    return {
      unchanged,
      conflict: { line: start.theirs + 1, key: key && readablePath(key), ...part((version) => texts[version]) },
      paths,
      winner: same(mine, base) ? 'theirs' : same(theirs, base) || same(theirs, mine) ? 'mine' : undefined,
    };
  });
  return { changes, rest: texts.base.slice(done) };
}

/** The changes because of which `result` lacks a change of a key, or has one that nobody has made. */
function doubtful(changes: Change[], keys: Versions<Keys>, result: Keys | Obstacle): Change[] {
  const own = changes.filter(({ winner }) => winner === 'mine');
  if (typeof result === 'string') return own;
  const all = new Set([...Object.values(keys), result].flatMap(({ values }) => [...values.keys()]));
  const wrong = new Set(
    [...all].filter((path) => {
      const { base, mine, theirs } = eachVersion((version) => keys[version].values.get(path));
      const isDisputed = mine !== base && theirs !== base && mine !== theirs;
      return isDisputed || result.values.get(path) !== (mine === base ? theirs : mine);
    }),
  );
  const involved = changes.filter(({ paths }) => paths.some((path) => wrong.has(path)));
  const asks = involved.length > 0 || changes.some(({ winner }) => !winner);
  return wrong.size > 0 && !asks ? own : involved;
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
