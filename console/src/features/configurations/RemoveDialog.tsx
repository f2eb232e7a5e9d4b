// Removes configurations, and brings removed ones back.

import { useState } from 'react';
import { call } from '@/api/client';
import { fetchRelease, type Name, NO_VERSION, useRequirements } from '@/features/configuration/data';
import { Reach } from '@/features/configuration/review/Reach';
import { proposalMessages } from '@/features/proposals/messages';
import { useMessages } from '@/i18n/messages';
import { ActionDialog } from '@/ui/ActionDialog';
import { Checkbox, TextField } from '@/ui/fields';
import { nameOf } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { messages } from './messages';
import { NamedList } from './NamedList';

interface Props {
  namespace: string;
  /** With the versions that the user has seen. */
  targets: (Name & { version: string })[];
  onClose: () => void;
  onDone?: () => void;
}

const reach = (name: Name) => <Reach name={nameOf(name)} />;

/** The calls are sent in order, so the last one tells whether all were made. */
async function lastExists(targets: Name[]): Promise<boolean> {
  const last = targets.at(-1);
  return last !== undefined && (await fetchRelease(nameOf(last))).version !== NO_VERSION;
}

export function RemoveDialog({ targets: given, ...dialog }: Props) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const [targets] = useState(given);
  const proposals = useMessages(proposalMessages);
  const requirements = useRequirements(targets[0] && nameOf(targets[0])).data;
  const [wish, setWish] = useState<boolean>();
  const asProposal = wish ?? Boolean(requirements?.mayPropose && (requirements.review || requirements.rollout));
  const [typedNote, setNote] = useState('');
  const note = typedNote.trim() || undefined;
  return (
    <ActionDialog<unknown>
      {...dialog}
      title={t.removeTitle(targets.length)}
      calls={targets.map((target) =>
        asProposal
          ? call('POST', 'proposal', {
              query: nameOf(target),
              body: { remove: true, baseVersion: target.version, note },
            })
          : call('DELETE', 'configuration', { query: { ...nameOf(target), baseVersion: target.version, note } }),
      )}
      verify={asProposal ? undefined : async () => !(await lastExists(targets))}
      typedCount={targets.length}
      confirm={asProposal ? proposals.propose : common.remove}
      danger
      done={asProposal ? proposals.opened : t.removed(targets.length)}
    >
      <NamedList names={targets} detail={reach} />
      <p>{t.removeText}</p>
      <TextField label={t.note} maxLength={1_000} value={typedNote} onChange={setNote} autoFocus />
      {requirements?.mayPropose && <Checkbox label={proposals.asProposal} value={asProposal} onChange={setWish} />}
    </ActionDialog>
  );
}

export function RestoreDialog({ targets, ...dialog }: Props) {
  const t = useMessages(messages);
  const [typedNote, setNote] = useState('');
  const note = typedNote.trim() || undefined;
  return (
    <ActionDialog
      {...dialog}
      title={t.restoreTitle(targets.length)}
      calls={targets.map((target) =>
        call('POST', 'configuration/restore', {
          query: nameOf(target),
          body: { version: target.version, baseVersion: NO_VERSION, note },
        }),
      )}
      verify={() => lastExists(targets)}
      confirm={t.restore}
      done={t.restored(targets.length)}
    >
      <NamedList names={targets} detail={reach} />
      <p>{t.restoreText}</p>
      <TextField label={t.note} maxLength={1_000} value={typedNote} onChange={setNote} autoFocus />
    </ActionDialog>
  );
}
