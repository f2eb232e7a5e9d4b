// The page of one configuration. It opens read-only.
import { Link, Navigate } from '@tanstack/react-router';
import { oneOf } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { DEFAULT_GROUP, useNamespace } from '@/session/namespace';
import { nameKey } from '@/ui/links';
import { Page } from '@/ui/Page';
import { useShortcut } from '@/ui/shortcut';
import { Loaded } from '@/ui/states';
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
import { useWorkbench } from './use-workbench';
import { VersionsTab } from './VersionsTab';
import { WorkbenchDialogs } from './WorkbenchDialogs';
import './configuration.css';

const TABS = { text: TextTab, versions: VersionsTab, listeners: ListenersTab, gray: GrayTab };
const IDS = Object.keys(TABS) as (keyof typeof TABS)[];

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
    gray: bench.configuration?.gray.length || undefined,
  };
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
              tabs={IDS.map((id) => ({ id, label: t.tabs[id], count: counts[id] }))}
              value={tab}
              onChange={(id) => setParams({ tab: id === 'text' ? undefined : id }, 'push')}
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
