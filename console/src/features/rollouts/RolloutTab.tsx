// The live view of the last rollout of a configuration.

import { useQuery } from '@tanstack/react-query';
import { Footprints } from 'lucide-react';
import { call, type Schema, send } from '@/api/client';
import { messages } from '@/features/configuration/messages';
import type { Workbench } from '@/features/configuration/use-workbench';
import { useMessages } from '@/i18n/messages';
import { StateBadge } from '@/ui/Badge';
import { AddressLink } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Banner, Empty, Loaded } from '@/ui/states';
import { Table } from '@/ui/Table';
import { Time } from '@/ui/Time';
import { Controls } from './Controls';
import { rolloutMessages } from './messages';
import { PlanSummary } from './PlanFields';
import { Cause, isActive, isGray, type Rollout, toneOf } from './rollout';
import { Steps } from './Steps';

type Status = Schema['RolloutStatus'];

const ADDRESS_TONES = {
  failing: 'bad',
  absent: 'warning',
  behind: 'warning',
  noSignal: 'neutral',
  healthy: 'good',
} as const;

export function RolloutTab({ bench }: { bench: Workbench }) {
  const t = useMessages(rolloutMessages);
  if (bench.rollout) return <LiveView key={bench.rollout.id} bench={bench} listed={bench.rollout} />;
  return (
    <Loaded query={bench.rollouts}>
      {() => (
        <Empty icon={Footprints} title={t.none}>
          {t.noneText}
        </Empty>
      )}
    </Loaded>
  );
}

function LiveView({ bench, listed }: { bench: Workbench; listed: Rollout }) {
  const t = useMessages(rolloutMessages);
  const { anonymous } = useMessages(messages);
  const query = useQuery({
    queryKey: ['rollout', bench.name, listed.id],
    queryFn: ({ signal }) => send(call('GET', 'rollout', { query: bench.name }), signal),
    refetchInterval: ({ state }) => (isActive(state.data ?? listed) ? 1_000 : false),
    staleTime: ({ state }) => (state.data && !isActive(state.data) ? 'static' : 0),
  });
  return (
    <Loaded query={query}>
      {(rollout) => (
        <>
          <div className="page-header">
            <div className="page-heading">
              <h2>
                <SafeText>{rollout.note ?? t.rollout}</SafeText>
              </h2>
              <div className="summary muted">
                <span>
                  <SafeText limit={120}>{rollout.author ?? anonymous}</SafeText> · <Time value={rollout.startedAt} />
                </span>
                <PlanSummary plan={rollout.plan} />
              </div>
            </div>
            <Controls bench={bench} rollout={rollout} />
          </div>
          <Banner tone={toneOf(rollout)}>
            {rollout.finding && (
              <p>
                <strong>
                  <Cause finding={rollout.finding} />
                </strong>{' '}
                · <Time value={rollout.finding.time} exact />
              </p>
            )}
            {t.outcomes[rollout.state]}
          </Banner>
          <Steps rollout={rollout} />
          {rollout.hold && (
            <Banner tone="warning">
              <Cause finding={rollout.hold} />
            </Banner>
          )}
          <Addresses rollout={rollout} />
        </>
      )}
    </Loaded>
  );
}

function Addresses({ rollout }: { rollout: Status }) {
  const t = useMessages(rolloutMessages);
  const common = useMessages(commonMessages);
  const { addresses, chosen, listeners, fetched } = rollout;
  const isForAll = rollout.state === 'watching' || rollout.state === 'promoted';
  if (addresses.length === 0) return null;
  return (
    <>
      <h2>
        {isForAll ? t.chosen : t.reached(chosen, Math.max(chosen, listeners))}
        {isGray(rollout) && ` · ${t.fetched(fetched)}`}
      </h2>
      <Table
        label={t.chosen}
        rows={addresses}
        rowKey={(row) => row.ip}
        footer={chosen > addresses.length && common.rowCount(addresses.length, chosen)}
        columns={[
          { header: common.address, sortBy: (row) => row.ip, cell: (row) => <AddressLink ip={row.ip} /> },
          isActive(rollout) && {
            header: t.application,
            secondary: true,
            cell: (row) => <SafeText>{row.application}</SafeText>,
          },
          { header: t.step, width: 100, cell: (row) => row.step },
          {
            header: common.state,
            width: 200,
            cell: ({ state }) =>
              state ? (
                <StateBadge tone={ADDRESS_TONES[state]}>{t.addressStates[state]}</StateBadge>
              ) : (
                <span className="muted">{isGray(rollout) ? common.unknown : t.notWatched}</span>
              ),
          },
        ]}
      />
    </>
  );
}
