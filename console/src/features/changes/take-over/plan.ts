// What becomes of each file of a saved change, after the merge of a node and the decisions of the user.
import type { Schema } from '@/api/client';
import type { Name } from '@/features/configuration/data';

type Merged = Schema['MergedItem'];

/** A content that the user has edited, merged or accepted; `null` removes the file. */
export interface Decision {
  content: string | null;
  /** What the target had at that time. */
  over: string | null;
  /** The keys to which the merge has given a value that nobody has meant. */
  unexpected?: string[];
}

export type Conflict = Schema['TakeOverConflict'] | { code: 'overtaken' };

export interface PlannedFile extends Name {
  merged: Merged;
  decision: Decision | undefined;
  state: 'unchanged' | 'leftOut' | 'undecided' | 'created' | 'changed' | 'removed';
  conflict: Conflict | undefined;
  present: string | null;
  content: string | null;
}

export function planFile(namespace: string, merged: Merged, decision: Decision | undefined, isLeftOut: boolean) {
  const present = merged.present ?? null;
  const content = decision ? decision.content : (merged.content ?? null);
  const overtaken = decision?.over !== present && content !== present ? ({ code: 'overtaken' } as const) : undefined;
  const conflict = decision ? overtaken : (merged.conflict ?? undefined);
  const effect =
    content === present ? 'unchanged' : content === null ? 'removed' : present === null ? 'created' : 'changed';
  const state = isLeftOut ? 'leftOut' : conflict ? 'undecided' : effect;
  const { group, name } = merged.saved;
  return { namespace, group, name, merged, decision, state, conflict, present, content } satisfies PlannedFile;
}

export const isWritten = ({ state }: PlannedFile) => state === 'created' || state === 'changed' || state === 'removed';

export function itemOf({ group, name, content, state, merged }: PlannedFile): Schema['ChangeItem'] {
  const change =
    content === null ? { remove: true } : { content, type: state === 'created' ? merged.saved.type : undefined };
  return { group, name, baseVersion: merged.baseVersion, ...change };
}

/** The three contents whose merge resolves the conflict, if a merge can. */
export function editsOf({ conflict, merged: { saved }, decision, present }: PlannedFile) {
  const isMergeable = ['ownValues', 'exists', 'overtaken'].includes(conflict?.code ?? '');
  const [base, mine] = decision ? [decision.over, decision.content] : [saved.before, saved.after];
  if (!isMergeable || mine == null || present === null) return undefined;
  return { base: base ?? '', mine, theirs: present, type: saved.type };
}

/** What is kept in the editor settles the conflict, so the editor opens only for those that need it. */
export function isEditable({ state, content, conflict }: PlannedFile): boolean {
  return state !== 'leftOut' && content !== null && (!conflict || ['secret', 'unexpected'].includes(conflict.code));
}

/** Of the files that the source has changed, the target lacks more than half. */
export function lacksMost(files: PlannedFile[]): boolean {
  const changed = files.filter(({ merged: { saved } }) => saved.before != null && saved.after != null);
  return changed.filter(({ present }) => present === null).length > changed.length / 2;
}

/** The lines, from 1, that name a secret and are not in the target. The same number may stand for another value there. */
export function newReferences({ content, present }: Pick<PlannedFile, 'content' | 'present'>): number[] {
  const linesOf = (text: string | null) => (text ?? '').split('\n').map((line) => line.trim());
  const known = new Set(linesOf(present));
  return linesOf(content).flatMap((line, index) =>
    /rollcall.secret/i.test(line) && !known.has(line) ? index + 1 : [],
  );
}
