// The page of one configuration. It opens read-only.

import { Link, Navigate } from '@tanstack/react-router';
import { oneOf } from '@/app/url-state';
import { ProposalsTab } from '@/features/proposals/ProposalsTab';
import { rolloutMessages } from '@/features/rollouts/messages';
import { RolloutTab } from '@/features/rollouts/RolloutTab';
import { isGray } from '@/features/rollouts/rollout';
import { useMessages } from '@/i18n/messages';
import { DEFAULT_GROUP, useNamespace } from '@/session/namespace';
import { nameKey } from '@/ui/links';
import { Page } from '@/ui/Page';
import { useShortcut } from '@/ui/shortcut';
import { Empty, Loaded } from '@/ui/states';
import { Tabs } from '@/ui/Tabs';
import { DeliveryBanner, totalOf } from './Delivery';
import type { Name } from './data';
import { DraftNotices } from './draft/DraftNotices';
import { LeaveGuard } from './draft/LeaveGuard';
import { GrayTab } from './GrayTab';
import { Actions, Badges, Summary } from './Header';
import { ListenersTab } from './ListenersTab';
import { messages } from './messages';
import { TextTab } from './TextTab';
import { useConfigurationParams } from './url';
import { useWorkbench, type Workbench } from './use-workbench';
import { VersionsTab } from './VersionsTab';
import { WorkbenchDialogs } from './WorkbenchDialogs';
import './configuration.css';

const TABS = {
  text: TextTab,
  versions: VersionsTab,
  listeners: ListenersTab,
  gray: OwnGrayTab,
  rollout: RolloutTab,
  proposals: ProposalsTab,
};
const IDS = Object.keys(TABS) as (keyof typeof TABS)[];

/** The gray release of a rollout is ended by that rollout's buttons. */
function OwnGrayTab({ bench }: { bench: Workbench }) {
  const t = useMessages(rolloutMessages);
  if (!isGray(bench.rollout)) return <GrayTab bench={bench} />;
  return (
    <Empty title={t.ownsGray}>
      <Link to="/configuration" search={{ ...bench.name, tab: 'rollout' }}>
        {t.show}
      </Link>
    </Empty>
  );
}

export function ConfigurationPage() {
  const [{ group = DEFAULT_GROUP, name, gray }] = useConfigurationParams();
  const namespace = useNamespace();
  if (!name) return <Navigate to="/configurations" replace />;
  const full = { namespace, group, name };
  return <OpenConfiguration key={`${nameKey(full)} ${gray}`} name={full} gray={gray} />;
}

function OpenConfiguration({ name, gray }: { name: Name; gray: string | undefined }) {
  const t = useMessages(messages);
  const [params, setParams] = useConfigurationParams();
  const bench = useWorkbench(name, gray);
  const { editing, listeners, publication } = bench;
  useShortcut('e', () => bench.begin(), !editing.draft);
  useShortcut('mod+s', bench.review);
  const tab = oneOf(params.tab, IDS) ?? 'text';
  const Content = TABS[tab];
  const counts = {
    text: undefined,
    versions: undefined,
    listeners: listeners && totalOf(listeners),
    gray: (!isGray(bench.rollout) && bench.configuration?.gray.length) || undefined,
    rollout: undefined,
    proposals: bench.proposals.data?.length || undefined,
  };
  // Without logins there is no second user.
  const shown = IDS.filter((id) => id !== 'proposals' || id === tab || counts[id] || bench.requirements?.mayPropose);
  return (
    <Page
      title={name.name}
      namespace={name.namespace}
      parent={<Link to="/configurations">{t.configurations}</Link>}
      badges={<Badges bench={bench} />}
      description={<Summary bench={bench} />}
      actions={<Actions bench={bench} />}
    >
      <Loaded query={bench.query}>
        {() => (
          <>
            {publication && (
              <DeliveryBanner
                publication={publication}
                listeners={listeners}
                onClose={() => bench.setPublication(undefined)}
              />
            )}
            <DraftNotices
              name={name}
              format={bench.format}
              editing={editing}
              merge={bench.merge}
              onDiscard={bench.askToDiscard}
            />
            <Tabs
              label={name.name}
              tabs={shown.map((id) => ({ id, label: t.tabs[id], count: counts[id] }))}
              value={tab}
              onChange={(id) =>
                setParams(
                  { tab: id === 'text' ? undefined : id, ...(id === 'proposals' && { gray: undefined }) },
                  'push',
                )
              }
            >
              <Content bench={bench} />
            </Tabs>
          </>
        )}
      </Loaded>
      <WorkbenchDialogs bench={bench} />
      <LeaveGuard editing={editing} namespace={name.namespace} />
    </Page>
  );
}
