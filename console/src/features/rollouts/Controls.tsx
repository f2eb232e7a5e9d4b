// The buttons of a rollout, and their dialogs.

import { ArrowUpToLine, FileDiff, Pause, Pencil, Play, Undo2, X } from 'lucide-react';
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { ConcernsAll, FileList } from '@/features/changes/FileList';
import { FileReach } from '@/features/changes/FileReach';
import { fileCount, filesOf, isSeveral } from '@/features/changes/files';
import { changeMessages } from '@/features/changes/messages';
import {
  formatOf,
  NO_RELEASE,
  NO_VERSION,
  type Release,
  useConfiguration,
  useVersion,
} from '@/features/configuration/data';
import { attributesOf } from '@/features/configuration/draft/attributes';
import { hasChanges } from '@/features/configuration/draft/use-draft';
import { DiffView } from '@/features/configuration/editor/DiffView';
import { messages } from '@/features/configuration/messages';
import { Reach } from '@/features/configuration/review/Reach';
import { usePublishedLabel } from '@/features/configuration/review/ReviewDialog';
import { RuleFields } from '@/features/configuration/review/RuleFields';
import { useRules } from '@/features/configuration/review/use-rules';
import { useConfigurationParams } from '@/features/configuration/url';
import type { Workbench } from '@/features/configuration/use-workbench';
import { useMessages } from '@/i18n/messages';
import { visible } from '@/text/visible';
import { ActionDialog } from '@/ui/ActionDialog';
import { Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { nameOf } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { useShown } from '@/ui/shown';
import { Loaded } from '@/ui/states';
import { rolloutMessages } from './messages';
import { typedPlan } from './plan';
import {
  fetchRollouts,
  isActive,
  isGray,
  type Rollout,
  rolloutOf,
  useRolloutAttributes,
  useRolloutContent,
} from './rollout';

const ICONS = { pause: Pause, resume: Play, abort: Undo2, promote: ArrowUpToLine, dismiss: X };

type Control = keyof typeof ICONS;

function controlsOf(rollout: Rollout): Control[] {
  if (isGray(rollout)) return [rollout.state === 'paused' ? 'resume' : 'pause', 'abort', 'promote'];
  return isActive(rollout) ? [] : ['dismiss'];
}

export function Controls({ bench, rollout }: { bench: Workbench; rollout: Rollout }) {
  const t = useMessages(rolloutMessages);
  const [chosen, setChosen] = useState<Control | 'changes'>();
  const { name: query, needs } = bench;
  const close = () => setChosen(undefined);
  const subject = useSubject(rollout);
  const isPublished = rollout.state === 'watching' || rollout.state === 'promoted';
  return (
    <div className="row">
      {!isPublished && (
        <Button icon={FileDiff} variant="quiet" onPress={() => setChosen('changes')}>
          {t.changes}
        </Button>
      )}
      {!isPublished && !isActive(rollout) && bench.canEdit && !bench.gray && !isSeveral(rollout) && (
        <Revise bench={bench} rollout={rollout} />
      )}
      {controlsOf(rollout).map((control) => (
        <Button
          key={control}
          icon={ICONS[control]}
          variant={control === 'resume' ? 'primary' : undefined}
          needs={needs}
          onPress={() => setChosen(control)}
        >
          {t.actions[control]}
        </Button>
      ))}
      {chosen === 'changes' && !isPublished && (
        <Dialog title={<SafeText>{subject}</SafeText>} namespace={query.namespace} size="full" onClose={close}>
          <Changes rollout={rollout} />
        </Dialog>
      )}
      {chosen === 'promote' && <Promotion bench={bench} rollout={rollout} onClose={close} />}
      {chosen && chosen !== 'changes' && chosen !== 'promote' && (
        <ControlDialog control={chosen} bench={bench} rollout={rollout} onClose={close} />
      )}
    </div>
  );
}

interface DialogProps {
  bench: Workbench;
  rollout: Rollout;
  onClose: () => void;
}

/** A rollout that has been paused for a bad sign, or replaced by another, is not what the user has decided on. */
function useShownRollout(first: Rollout, control: Control) {
  const [t, common] = [useMessages(rolloutMessages), useMessages(commonMessages)];
  const stops = control === 'pause' || control === 'abort';
  return useShown(first, {
    read: async () => rolloutOf(first, await fetchRollouts(first.namespace)),
    facts: ({ id, state }) => [
      [t.rollout, id],
      [common.state, stops ? undefined : t.states[state]],
    ],
    checksFirst: true,
  });
}

function ControlDialog({ control, bench, onClose, ...props }: DialogProps & { control: Exclude<Control, 'promote'> }) {
  const t = useMessages(rolloutMessages);
  const [rollout, shown] = useShownRollout(props.rollout, control);
  const subject = useSubject(rollout);
  const query = bench.name;
  return (
    <ActionDialog<unknown>
      title={visible(`${t.actions[control]} · ${subject}`)}
      namespace={query.namespace}
      calls={[
        control === 'dismiss'
          ? call('DELETE', 'rollout', { query })
          : call('PUT', 'rollout', { query, body: { id: rollout.id, action: control } }),
      ]}
      shown={shown}
      confirm={t.actions[control]}
      danger={control === 'abort'}
      onClose={onClose}
    >
      <p>{t.effects[control]}</p>
      <ConcernsAll set={rollout} />
    </ActionDialog>
  );
}

/** A rule may forbid skipping steps. */
function Promotion({ bench, onClose, ...props }: DialogProps) {
  const [rollout, shown] = useShownRollout(props.rollout, 'promote');
  const t = useMessages(rolloutMessages);
  const { name } = bench;
  const rules = useRules(filesOf(rollout));
  const subject = useSubject(rollout);
  return (
    <ActionDialog
      title={visible(`${t.actions.promote} · ${subject}`)}
      namespace={name.namespace}
      size="full"
      calls={rules.sendable([call('PUT', 'rollout', { query: name, body: { id: rollout.id, action: 'promote' } })])}
      shown={shown}
      confirm={t.actions.promote}
      onClose={onClose}
    >
      <p>{t.effects.promote}</p>
      {isSeveral(rollout) ? <ConcernsAll set={rollout} /> : <Reach name={name} concerned={{ formal: true }} />}
      {isGray(rollout) && <Changes isReview rollout={rollout} />}
      <RuleFields rules={rules} />
    </ActionDialog>
  );
}

/** Makes the content the draft. If the configuration has changed since, it is merged like any overtaken draft. */
function Revise({ bench, rollout }: { bench: Workbench; rollout: Rollout }) {
  const t = useMessages(rolloutMessages);
  const [, setParams] = useConfigurationParams();
  const { baseVersion } = rollout;
  const current = bench.configuration ?? NO_RELEASE;
  const content = useRolloutContent(rollout, rollout).data?.content;
  const former = useVersion(bench.name, baseVersion === current.version ? NO_VERSION : baseVersion);
  const { data: own, isLoading } = useRolloutAttributes(rollout);
  const revise = () => {
    // Only those that the rollout has changed, so that what others have changed since stays.
    const before = attributesOf(former.data ?? bench.configuration, bench.format);
    const all = Object.entries(own ? attributesOf(own, bench.format) : {}) as [keyof typeof before, string][];
    const attributes = Object.fromEntries(all.filter(([field, value]) => value !== before[field]));
    // Without its base, a merge asks about all lines that differ.
    const base = baseVersion === current.version ? current : (former.data ?? { version: baseVersion, content: '' });
    bench.editing.begin(base, {
      attributes,
      audience: 'steps',
      plan: typedPlan(rollout.plan),
      note: rollout.note ?? '',
    });
    bench.editing.rebase(base, content ?? '');
    setParams({ tab: undefined }, 'push');
  };
  const isReady = content !== undefined && !former.isLoading && !isLoading && !hasChanges(bench.editing.draft);
  return (
    <Button icon={Pencil} disabled={!isReady} onPress={revise}>
      {t.revise}
    </Button>
  );
}

/** With `isReview`, each file of a set also has its listeners. */
function Changes({ rollout, isReview }: { rollout: Rollout; isReview?: boolean }) {
  const words = useMessages(messages);
  return (
    <FileList
      files={filesOf(rollout)}
      hidden={rollout.hiddenFiles}
      badges={({ md5 }) => !md5 && <Tag>{words.changes.removed}</Tag>}
    >
      {(file) => (
        <>
          {isReview && isSeveral(rollout) && (
            <FileReach name={nameOf(file)} exists={file.baseVersion !== NO_VERSION} removal={!file.md5} />
          )}
          <FileChanges rollout={rollout} file={file} />
        </>
      )}
    </FileList>
  );
}

/** Compares with the present content, so that a withdrawn one can be repaired. */
function FileChanges({ rollout, file }: { rollout: Rollout; file: Schema['RolloutFile'] }) {
  const t = useMessages(rolloutMessages);
  const publishedLabel = usePublishedLabel();
  const name = nameOf(file);
  const [present, query] = [useConfiguration(name), useRolloutContent(rollout, file)];
  const view = ({ version, content, type }: Release, found: Schema['RolloutContent']) => (
    <DiffView
      name={name}
      format={type ?? formatOf(name.name) ?? 'text'}
      before={{ label: publishedLabel(version), content }}
      after={{ label: t.newContent, content: found.content }}
    />
  );
  return (
    <Loaded query={present}>
      {(configuration) => <Loaded query={query}>{(found) => view(configuration ?? NO_RELEASE, found)}</Loaded>}
    </Loaded>
  );
}

/** What a dialog calls the rollout: its file, or their number. */
function useSubject(rollout: Rollout): string {
  const t = useMessages(changeMessages);
  return isSeveral(rollout) ? t.count(fileCount(rollout)) : rollout.name;
}
