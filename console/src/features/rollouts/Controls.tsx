// The buttons of a rollout, and their dialogs.
import { ArrowUpToLine, FileDiff, Pause, Play, Undo2, X } from 'lucide-react';
import { useState } from 'react';
import { call } from '@/api/client';
import { NO_RELEASE, useListedGrayRelease } from '@/features/configuration/data';
import { DiffView } from '@/features/configuration/editor/DiffView';
import { usePublishedLabel } from '@/features/configuration/review/ReviewDialog';
import type { Workbench } from '@/features/configuration/use-workbench';
import { useMessages } from '@/i18n/messages';
import { visible } from '@/text/visible';
import { ActionDialog } from '@/ui/ActionDialog';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { SafeText } from '@/ui/SafeText';
import { Loaded } from '@/ui/states';
import { rolloutMessages } from './messages';
import { isActive, isGray, type Rollout } from './rollout';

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
  return (
    <div className="row">
      {isGray(rollout) && (
        <Button icon={FileDiff} variant="quiet" onPress={() => setChosen('changes')}>
          {t.changes}
        </Button>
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
      {chosen === 'changes' && isGray(rollout) && (
        <Dialog title={<SafeText>{query.name}</SafeText>} namespace={query.namespace} size="full" onClose={close}>
          <Changes bench={bench} />
        </Dialog>
      )}
      {chosen && chosen !== 'changes' && (
        <ActionDialog<unknown>
          title={visible(`${t.actions[chosen]} · ${query.name}`)}
          namespace={query.namespace}
          size={chosen === 'promote' ? 'full' : 'normal'}
          calls={[
            chosen === 'dismiss'
              ? call('DELETE', 'rollout', { query })
              : call('PUT', 'rollout', { query, body: { id: rollout.id, action: chosen } }),
          ]}
          confirm={t.actions[chosen]}
          danger={chosen === 'abort'}
          onClose={close}
        >
          <p>{t.effects[chosen]}</p>
          {chosen === 'promote' && isGray(rollout) && <Changes bench={bench} />}
        </ActionDialog>
      )}
    </div>
  );
}

function Changes({ bench: { name, configuration, format } }: { bench: Workbench }) {
  const t = useMessages(rolloutMessages);
  const publishedLabel = usePublishedLabel();
  const { version, content } = configuration ?? NO_RELEASE;
  return (
    <Loaded query={useListedGrayRelease(name, configuration?.gray[0])}>
      {(gray) =>
        gray && (
          <DiffView
            format={format}
            before={{ label: publishedLabel(version), content }}
            after={{ label: t.newContent, content: gray.content }}
          />
        )
      }
    </Loaded>
  );
}
