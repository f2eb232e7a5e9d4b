// What stands above the tabs of a configuration.

import { useNavigate } from '@tanstack/react-router';
import {
  Copy,
  Download,
  Ellipsis,
  FileDiff,
  FlaskConical,
  GitCompareArrows,
  GitPullRequest,
  Pencil,
  ShieldQuestion,
  Trash2,
} from 'lucide-react';
import { proposalMessages } from '@/features/proposals/messages';
import { isGray, RolloutState } from '@/features/rollouts/rollout';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { StateBadge, Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { saveFile } from '@/ui/download';
import { Menu } from '@/ui/Menu';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Time } from '@/ui/Time';
import { DeliveryBadge } from './Delivery';
import { NO_VERSION } from './data';
import { ManagedBadge } from './Managed';
import { messages } from './messages';
import { useConfigurationParams } from './url';
import type { Workbench } from './use-workbench';

interface Props {
  bench: Workbench;
}

export function Badges({ bench: { name, configuration, editing, rollout } }: Props) {
  const t = useMessages(messages);
  return (
    <>
      {rollout && isGray(rollout) && <RolloutState rollout={rollout} />}
      {!isGray(rollout) && Boolean(configuration?.gray.length) && (
        <StateBadge tone="warning" icon={FlaskConical}>
          {t.gray}
        </StateBadge>
      )}
      <ManagedBadge name={name} />
      {editing.draft && (
        <StateBadge tone="info" icon={Pencil}>
          {t.draft}
        </StateBadge>
      )}
    </>
  );
}

export function Summary({ bench: { name, configuration, listeners, publication } }: Props) {
  const t = useMessages(messages);
  return (
    <div className="summary">
      <SafeText mono>{name.group}</SafeText>
      {configuration && configuration.version !== NO_VERSION && (
        <>
          <span>
            {t.version(configuration.version)} · <SafeText limit={120}>{configuration.author ?? t.anonymous}</SafeText>{' '}
            · <Time value={configuration.time} />
          </span>
          {!publication && <DeliveryBadge listeners={listeners} />}
        </>
      )}
    </div>
  );
}

export function AttributeLine({ bench: { configuration } }: Props) {
  const t = useMessages(messages);
  if (!configuration) return null;
  const { description, application, tags } = configuration;
  if (!description && !application && tags.length === 0) return null;
  return (
    <div className="toolbar attribute-line">
      <span className="grow">
        <SafeText>{description}</SafeText>
      </span>
      {application && (
        <span>
          <span className="muted">{t.application}</span> <SafeText>{application}</SafeText>
        </span>
      )}
      {tags.map((tag) => (
        <Tag key={tag}>
          <SafeText>{tag}</SafeText>
        </Tag>
      ))}
    </div>
  );
}

export function Actions({ bench }: Props) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const proposals = useMessages(proposalMessages);
  const navigate = useNavigate();
  const [params] = useConfigurationParams();
  const { mayAdminister } = useSession();
  const { name, configuration, editing, needs } = bench;
  if (editing.draft) {
    return (
      <>
        <Button onPress={bench.askToDiscard}>{t.discard}</Button>
        <Button variant="primary" icon={FileDiff} onPress={bench.review}>
          {t.review}
        </Button>
      </>
    );
  }
  if (!configuration) return null;
  return (
    <>
      <Menu
        icon={Ellipsis}
        label={t.more}
        entries={[
          {
            label: t.download,
            icon: Download,
            onAction: () => saveFile(name.name, new Blob([bench.release?.content ?? ''])),
          },
          { label: t.compare, icon: GitCompareArrows, onAction: () => navigate({ to: '/compare', search: name }) },
          { label: t.clone, icon: Copy, onAction: () => bench.setDialog('clone') },
          mayAdminister && {
            label: t.whoCan,
            icon: ShieldQuestion,
            onAction: () => navigate({ to: '/administration', search: { ...name, tab: 'who-can' } }),
          },
          {
            label: common.remove,
            icon: Trash2,
            danger: true,
            needs: bench.needsToPropose,
            onAction: () => bench.setDialog('remove'),
          },
        ]}
      />
      {needs && bench.canEdit && (
        <Button icon={GitPullRequest} onPress={() => bench.begin()}>
          {proposals.begin}
        </Button>
      )}
      <Button
        variant={params.tab ? undefined : 'primary'}
        icon={Pencil}
        needs={needs}
        disabled={!needs && !bench.canEdit}
        onPress={() => bench.begin()}
      >
        {common.edit}
      </Button>
    </>
  );
}
