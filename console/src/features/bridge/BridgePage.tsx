// The move from a running Nacos: how far it is, and whether Nacos can be switched off.

import { useQuery } from '@tanstack/react-query';
import { useNavigate, useSearch } from '@tanstack/react-router';
import { ArrowLeftRight, RefreshCw } from 'lucide-react';
import { useRef, useState } from 'react';
import { call, open, type Schema } from '@/api/client';
import { cacheOptions, useApi } from '@/api/query';
import { oneOf } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { StateBadge } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { Snippet } from '@/ui/copy';
import { Page } from '@/ui/Page';
import { Banner, Empty, Loaded } from '@/ui/states';
import { Tabs } from '@/ui/Tabs';
import { Time } from '@/ui/Time';
import { Findings } from './Findings';
import { FinishDialog } from './FinishDialog';
import { messages } from './messages';
import { Applications, NacosNodes, Services } from './tables';
import './bridge.css';

type Status = Schema['BridgeStatus'];

const TABS = { applications: Applications, findings: Findings, services: Services, nodes: NacosNodes };
const IDS = Object.keys(TABS) as (keyof typeof TABS)[];
const TONES = { yes: 'good', no: 'info', unknown: 'warning' } as const;
const POLLED = { live: false, pollMs: 10_000 };
const COMMANDS = ['migrate check', 'migrate import --for-bridge', 'bridge start']
  .map((command) => `rollcall ${command} http://nacos:8848/nacos --user nacos --password-file FILE`)
  .join('\n');

export function BridgePage() {
  const t = useMessages(messages);
  const state = useApi(call('GET', 'bridge'), POLLED);
  if (state.data?.bridge) return <RunningBridge bridge={state.data.bridge} />;
  return (
    <Page title={t.title}>
      <Loaded query={state}>
        {() => (
          <Empty icon={ArrowLeftRight} title={t.none}>
            {t.noneText}
            <Snippet title={t.commands}>{COMMANDS}</Snippet>
          </Empty>
        )}
      </Loaded>
    </Page>
  );
}

/** A node keeps a status for a while, and `check` asks Nacos anew. That can take minutes, so it has no timeout. */
function useStatus({ startedAt }: Schema['Bridge'], enabled: boolean) {
  const wantsFresh = useRef(false);
  const query = useQuery({
    queryKey: ['bridge/status', startedAt],
    queryFn: async ({ signal }): Promise<Status> => {
      const fresh = wantsFresh.current;
      wantsFresh.current = false;
      return (await open(call('GET', 'bridge/status', { query: { fresh } }), signal)).json();
    },
    ...cacheOptions({ ...POLLED, enabled }),
  });
  const [isChecking, setIsChecking] = useState(false);
  const check = async () => {
    wantsFresh.current = true;
    setIsChecking(true);
    await query.refetch();
    setIsChecking(false);
  };
  return { query, check, isChecking };
}

function RunningBridge({ bridge }: { bridge: Schema['Bridge'] }) {
  const t = useMessages(messages);
  const [finishing, setFinishing] = useState(false);
  // A bridge that has ended has no status.
  const { query, check, isChecking } = useStatus(bridge, !finishing);
  const navigate = useNavigate();
  const tab = oneOf(useSearch({ from: '/bridge' }).tab, IDS) ?? 'applications';
  const Content = TABS[tab];
  const known = query.data;
  const isReady = known?.verdict === 'yes';
  return (
    <Page
      title={t.title}
      badges={
        known && (
          <StateBadge tone={known.inSync ? 'good' : 'warning'}>{known.inSync ? t.inSync : t.notInSync}</StateBadge>
        )
      }
      description={
        <>
          {t.started} <Time value={bridge.startedAt} />
          {known && (
            <>
              {' '}
              · {t.checked} <Time value={known.checkedAt} />
            </>
          )}
        </>
      }
      actions={
        <>
          <Button icon={RefreshCw} pending={isChecking || query.isPending} onPress={check}>
            {t.check}
          </Button>
          <Button variant={isReady ? 'primary' : undefined} onPress={() => setFinishing(true)}>
            {t.finish}
          </Button>
        </>
      }
    >
      {query.isPending && <p className="muted">{t.asking}</p>}
      <Loaded query={query}>
        {(status) => (
          <>
            <Verdict status={status} />
            <Tabs
              label={t.title}
              tabs={IDS.map((id) => ({ id, label: t.tabs[id], count: status[id].length }))}
              value={tab}
              onChange={(id) => navigate({ to: '/bridge', search: { tab: id } })}
            >
              <Content status={status} />
            </Tabs>
          </>
        )}
      </Loaded>
      {finishing && <FinishDialog isReady={isReady} onClose={() => setFinishing(false)} />}
    </Page>
  );
}

function Verdict({ status: { verdict, findings } }: { status: Status }) {
  const t = useMessages(messages);
  const reasons = findings.filter(({ blocks }) => blocks).map(({ kind }) => t.findings[kind][0]);
  return (
    <Banner tone={TONES[verdict]}>
      <strong>
        {t.question} {t.verdicts[verdict]}
      </strong>{' '}
      {reasons.join(' · ')}
      <p className="muted">{t.unseen}</p>
    </Banner>
  );
}
