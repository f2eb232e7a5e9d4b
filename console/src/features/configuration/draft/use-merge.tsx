// Brings a draft up to what another author has published.
import { type ReactNode, useState } from 'react';
import { type Format, NO_VERSION, type Release } from '../data';
import { type Conflict, conflictsOf, type MergeResult, merge, type Resolution, resolve } from '../text/merge';
import { ConflictDialog } from './ConflictDialog';
import type { DraftState } from './use-draft';

export interface Merge {
  /** What was published after the draft began. */
  newer: Release | undefined;
  /** The version with which the draft was merged. */
  merged: { version: string; obstacle: MergeResult['obstacle'] } | undefined;
  start(): void;
  /** Asks about conflicts, while there are any. */
  dialog: ReactNode;
}

export function useMerge(
  namespace: string,
  format: Format,
  editing: DraftState,
  current: Release | undefined,
  onCancel: () => void,
): Merge {
  const [open, setOpen] = useState<MergeResult & { theirs: Release }>();
  const [merged, setMerged] = useState<Merge['merged']>();
  const { draft } = editing;
  const newer = draft && draft.baseVersion !== current?.version ? current : undefined;
  const finish = ({ parts, obstacle }: MergeResult, theirs: Release, choose: (conflict: Conflict) => Resolution) => {
    editing.rebase(theirs, resolve(parts, theirs.content, choose));
    setMerged({ version: theirs.version, obstacle });
    setOpen(undefined);
  };
  const start = () => {
    const mine = editing.flush();
    if (!mine || !current || mine.baseVersion === current.version) return;
    // A removal is no edit of lines: the draft stays whole.
    if (current.version === NO_VERSION) return editing.rebase(current, mine.content);
    const result = merge(mine.base, mine.content, current.content, mine.attributes.type ?? format);
    if (conflictsOf(result.parts).length > 0) setOpen({ ...result, theirs: current });
    else finish(result, current, () => 'mine');
  };
  const cancel = () => {
    setOpen(undefined);
    onCancel();
  };
  return {
    newer,
    merged: merged?.version === draft?.baseVersion ? merged : undefined,
    start,
    dialog: open && (
      <ConflictDialog
        namespace={namespace}
        conflicts={conflictsOf(open.parts)}
        onResolved={(choose) => finish(open, open.theirs, choose)}
        onClose={cancel}
      />
    ),
  };
}
