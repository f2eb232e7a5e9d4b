// The nodes and their store, sites, repairs, switches and settings.
import { useSearch } from '@tanstack/react-router';
import { ListChecks, Scale } from 'lucide-react';
import { useState } from 'react';
import { call } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { keyIn, useSetParams } from '@/app/url-state';
import { ClusterProblems } from '@/features/overview/Problems';
import { SitesTab } from '@/features/sites/SitesTab';
import { useMessages } from '@/i18n/messages';
import { ofMembers } from '@/live/relevance';
import { useNeeds, useSession } from '@/session/session';
import { Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { choicesOf } from '@/ui/fields';
import { Page } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Tabs } from '@/ui/Tabs';
import { AgreementDialog } from './AgreementDialog';
import { clusterMessages } from './messages';
import { NodeDrawer } from './NodeDrawer';
import { NodeSettings, Switches } from './NodeSettings';
import { NodeTable } from './NodeTable';
import { EvenOutDialog } from './node-dialogs';
import { Repairs } from './Repairs';
import { Store } from './Store';

export function ClusterPage() {
  const t = useMessages(clusterMessages);
  const session = useSession();
  const needs = useNeeds();
  const search = useSearch({ from: '/cluster' });
  const setParams = useSetParams<typeof search>();
  const tab = keyIn(search.tab, t.tabs) ?? 'nodes';
  const nodes = usePagedList(call('GET', 'nodes'), { live: ofMembers, pollMs: 3_000 });
  const [dialog, setDialog] = useState<'agreement' | 'evenOut'>();
  const close = () => setDialog(undefined);
  const opened = tab === 'nodes' && nodes.data?.find(({ address }) => address === search.node);
  const actions = nodes.data && (
    <>
      <Button icon={ListChecks} onPress={() => setDialog('agreement')}>
        {t.checkAgreement}
      </Button>
      <Button icon={Scale} needs={needs.operate()} onPress={() => setDialog('evenOut')}>
        {t.evenOut}
      </Button>
    </>
  );
  return (
    <Page
      title={t.title}
      badges={
        <Tag>
          <SafeText>{session.cluster}</SafeText>
        </Tag>
      }
      actions={actions}
    >
      <Tabs
        label={t.title}
        tabs={choicesOf(t.tabs).map(({ value, label }) => ({ id: value, label }))}
        value={tab}
        onChange={(tab) => setParams({ tab, node: undefined, show: undefined, text: undefined }, 'push')}
      >
        {tab === 'nodes' && <ClusterProblems />}
        {tab === 'nodes' && <NodeTable list={nodes} />}
        {tab === 'nodes' && nodes.data && (
          <Store node={nodes.data.find(({ leader, report }) => leader && report)?.address} />
        )}
        {tab === 'sites' && <SitesTab />}
        {tab === 'repairs' && <Repairs />}
        {tab === 'switches' && <Switches />}
        {tab === 'settings' && <NodeSettings nodes={nodes.data ?? []} />}
      </Tabs>
      {opened && <NodeDrawer node={opened} nodes={nodes.data ?? []} onClose={() => setParams({ node: undefined })} />}
      {dialog === 'agreement' && <AgreementDialog onClose={close} />}
      {dialog === 'evenOut' && <EvenOutDialog onClose={close} />}
    </Page>
  );
}
