// The files of a saved change, each with its diff and with what the user can decide about it.
import { GitMerge, Pencil, Plus, Trash2 } from 'lucide-react';
import { useRef, useState } from 'react';
import { ConflictDialog } from '@/features/configuration/draft/ConflictDialog';
import { type Choice, type MergeOutcome, mergeEdits } from '@/features/configuration/draft/merge-request';
import { DiffView } from '@/features/configuration/editor/DiffView';
import { messages } from '@/features/configuration/messages';
import { usePublishedLabel } from '@/features/configuration/review/ReviewDialog';
import { withBytesOf } from '@/features/configuration/text/bytes';
import { useMessages } from '@/i18n/messages';
import { StateBadge, Tag, type Tone } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { Checkbox } from '@/ui/fields';
import { nameOf } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { FileList } from '../FileList';
import { FileReach } from '../FileReach';
import { changeMessages } from '../messages';
import { EditDialog } from './EditDialog';
import { type Conflict, editsOf, isEditable, newReferences, type PlannedFile } from './plan';
import type { Plan } from './use-plan';

const TONES: Record<PlannedFile['state'], Tone> = {
  undecided: 'bad',
  removed: 'warning',
  changed: 'info',
  created: 'good',
  unchanged: 'neutral',
  leftOut: 'neutral',
};

export function PlannedFiles({ plan }: { plan: Plan }) {
  const [t, words] = [useMessages(changeMessages), useMessages(messages)];
  const publishedLabel = usePublishedLabel();
  // Conflicts come first, and keep their place once they are resolved.
  const rank = ({ merged }: PlannedFile) => (merged.conflict ? 0 : merged.unchanged ? 2 : 1);
  return (
    <FileList
      namesSingle
      files={plan.files.toSorted((a, b) => rank(a) - rank(b))}
      badges={({ state, decision, merged }) => (
        <>
          <StateBadge tone={TONES[state]}>{t.states[state]}</StateBadge>
          {decision && decision.content !== merged.content && <Tag>{t.edited}</Tag>}
        </>
      )}
      notices={(file) => <Decisions file={file} plan={plan} />}
    >
      {(file) =>
        file.state !== 'leftOut' &&
        file.state !== 'unchanged' && (
          <>
            <FileReach name={nameOf(file)} exists={file.present !== null} removal={file.content === null} />
            <DiffView
              name={nameOf(file)}
              format={file.merged.saved.type}
              before={{ label: publishedLabel(file.merged.baseVersion), content: file.present ?? '' }}
              after={{ label: file.content === null ? words.nothing : t.takenOver, content: file.content ?? '' }}
            />
          </>
        )
      }
    </FileList>
  );
}

function explained(conflict: Conflict, { conflicts, comma }: typeof changeMessages.en): string {
  switch (conflict.code) {
    case 'ownValues':
      return conflicts.ownValues(conflict.places.join(comma));
    case 'secret':
      return conflicts.secret(conflict.lines.join(comma));
    case 'unexpected':
      return conflict.keys.length > 0 ? conflicts.unexpected(conflict.keys.join(comma)) : conflicts.unreadable;
    default:
      return conflicts[conflict.code];
  }
}

function Decisions({ file, plan }: { file: PlannedFile; plan: Plan }) {
  const [t, common] = [useMessages(changeMessages), useMessages(commonMessages)];
  // As it was when the editor opened: a content that arrives later has not been seen.
  const [editing, setEditing] = useState<PlannedFile>();
  const { state, conflict, content, decision } = file;
  const isTaken = state !== 'leftOut';
  const references = decision ? newReferences(file) : [];
  const warnings = [
    conflict && explained(conflict, t),
    decision?.unexpected?.length && t.conflicts.unexpected(decision.unexpected.join(t.comma)),
    references.length > 0 && t.checkSecrets(references.join(t.comma)),
  ].filter(Boolean);
  const isOpen = state === 'undecided';
  return (
    <>
      {isTaken && warnings.length > 0 && (
        <Banner tone="warning">
          <SafeText>{warnings.join(' ')}</SafeText>
        </Banner>
      )}
      <div className="row">
        {isOpen && editsOf(file) && <Resolve file={file} plan={plan} />}
        {isOpen && (content === null || file.present === null) && conflict?.code !== 'secret' && (
          <Button small icon={content === null ? Trash2 : Plus} onPress={() => plan.decide(file, content)}>
            {content === null ? t.removeHere : t.createHere}
          </Button>
        )}
        {isEditable(file) && (
          <Button small icon={Pencil} onPress={() => setEditing(file)}>
            {common.edit}
          </Button>
        )}
        {state !== 'unchanged' && (
          <Checkbox label={t.leaveOut} value={!isTaken} onChange={(isOn) => plan.leaveOut(file, isOn)} />
        )}
      </div>
      {editing && (
        <EditDialog
          file={editing}
          onDone={(edited) => plan.decide(editing, edited)}
          onClose={() => setEditing(undefined)}
        />
      )}
    </>
  );
}

function Resolve({ file, plan }: { file: PlannedFile; plan: Plan }) {
  const t = useMessages(changeMessages);
  const [asked, setAsked] = useState<{ outcome: MergeOutcome; attempt: number }>();
  // Only the response to the last attempt counts, and none after the dialog is closed.
  const attempts = useRef(0);
  const merge = async (choices?: Choice[]) => {
    const [edits, attempt] = [editsOf(file), ++attempts.current];
    const outcome = edits && (await mergeEdits(file, edits, asked?.outcome, choices));
    if (!outcome || attempt !== attempts.current) return;
    if (outcome.content == null) return setAsked({ outcome, attempt });
    const unexpected = outcome.unexpected?.keys.map(({ path }) => path);
    plan.decide(file, withBytesOf(edits.theirs, outcome.content), unexpected);
  };
  const close = () => {
    attempts.current++;
    setAsked(undefined);
  };
  return (
    <>
      <Button small icon={GitMerge} variant="primary" onPress={() => void merge()}>
        {t.resolve}
      </Button>
      {asked && (
        <ConflictDialog
          key={asked.attempt}
          namespace={file.namespace}
          outcome={asked.outcome}
          attributes={[]}
          wording={t.sides}
          onResolved={(choices) => void merge(choices)}
          onClose={close}
        />
      )}
    </>
  );
}
