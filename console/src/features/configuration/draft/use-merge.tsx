// Brings a draft up to what another author has published.
import { type ReactNode, useState } from 'react';
import { NO_VERSION, type Release } from '../data';
import { type Conflict, conflictsOf, type MergePart, merge, type Resolution, resolve } from '../text/merge';
import { ConflictDialog } from './ConflictDialog';
import type { DraftState } from './use-draft';

export interface Merge {
  /** What was published after the draft began. */
  newer: Release | undefined;
  /** The version with which the draft was merged. */
  mergedWith: string | undefined;
  start(): void;
  /** Asks about conflicts, while there are any. */
  dialog: ReactNode;
}

export function useMerge(
  namespace: string,
  editing: DraftState,
  current: Release | undefined,
  onCancel: () => void,
): Merge {
  const [open, setOpen] = useState<{ parts: MergePart[]; theirs: Release }>();
  const [merged, setMerged] = useState<string>();
  const { draft } = editing;
  const newer = draft && draft.baseVersion !== current?.version ? current : undefined;
  const finish = (parts: MergePart[], theirs: Release, choose: (conflict: Conflict) => Resolution) => {
    editing.rebase(theirs, resolve(parts, theirs.content, choose));
    setMerged(theirs.version);
    setOpen(undefined);
  };
  const start = () => {
    const mine = editing.flush();
    if (!mine || !current || mine.baseVersion === current.version) return;
    // A removal is no edit of lines: the draft stays whole.
    if (current.version === NO_VERSION) return editing.rebase(current, mine.content);
    const parts = merge(mine.base, mine.content, current.content);
    if (conflictsOf(parts).length > 0) setOpen({ parts, theirs: current });
    else finish(parts, current, () => 'mine');
  };
  const cancel = () => {
    setOpen(undefined);
    onCancel();
  };
  return {
    newer,
    mergedWith: merged === draft?.baseVersion ? merged : undefined,
    start,
    dialog: open && (
      <ConflictDialog
        namespace={namespace}
        conflicts={conflictsOf(open.parts)}
        onResolved={(choose) => finish(open.parts, open.theirs, choose)}
        onClose={cancel}
      />
    ),
  };
}
