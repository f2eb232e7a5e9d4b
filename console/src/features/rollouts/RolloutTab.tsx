// The live view of the last rollout of a configuration.

import { useQuery } from '@tanstack/react-query';
import { Footprints } from 'lucide-react';
import { call, type Schema, send } from '@/api/client';
import { FileNames } from '@/features/changes/FileList';
import { changeMessages } from '@/features/changes/messages';
import { NO_VERSION } from '@/features/configuration/data';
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
import { KeptKeys, ReachedApplications } from './Applications';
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
  const { together } = useMessages(changeMessages);
  const query = useQuery({
    queryKey: ['rollout', bench.name, listed.id],
    queryFn: ({ signal }) => send(call('GET', 'rollout', { query: bench.name }), signal),
    refetchInterval: ({ state }) => (isActive(state.data ?? listed) ? 1_000 : false),
    staleTime: ({ state }) => (state.data && !isActive(state.data) ? 'static' : 0),
  });
  const seen = query.data ?? listed;
  const isTakenBack = seen.heldBack || seen.state === 'withdrawn' || seen.state === 'aborted';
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
          <FileNames set={rollout} lead={together} tab="text" />
          <Banner tone={toneOf(rollout)}>
            {rollout.finding && (
              <p>
                <strong>
                  <Cause finding={rollout.finding} />
                </strong>{' '}
                · <Time value={rollout.finding.time} exact />
              </p>
            )}
            {isTakenBack && rollout.baseVersion === NO_VERSION && `${t.absentAgain} `}
            {rollout.heldBack ? t.heldBack : t.outcomes[rollout.state]}
          </Banner>
          {isTakenBack && <KeptKeys isNew={rollout.baseVersion === NO_VERSION} added={rollout.addedKeys} />}
          <Steps rollout={rollout} />
          {rollout.hold && (
            <Banner tone="warning">
              <Cause finding={rollout.hold} />
            </Banner>
          )}
          <Tolerated rollout={rollout} />
          <ReachedApplications applications={rollout.applications} />
          <Addresses rollout={rollout} />
        </>
      )}
    </Loaded>
  );
}

function Tolerated({ rollout: { tolerated, toleratedCount } }: { rollout: Status }) {
  const t = useMessages(rolloutMessages);
  if (toleratedCount === 0) return null;
  return (
    <details>
      <summary>{t.tolerated(toleratedCount)}</summary>
      {tolerated.map((finding) => (
        <p key={`${finding.subject} ${finding.time}`}>
          <Cause finding={finding} /> · <Time value={finding.time} exact />
        </p>
      ))}
    </details>
  );
}

function Addresses({ rollout }: { rollout: Status }) {
  const t = useMessages(rolloutMessages);
  const common = useMessages(commonMessages);
  const { addresses, chosen, listeners, fetched } = rollout;
  const isForAll = rollout.state === 'watching' || rollout.state === 'promoted';
  if (addresses.length === 0) return null;
  const shown = addresses.reduce((sum, row) => sum + row.listeners, 0);
  const isServed = isGray(rollout) && !rollout.heldBack;
  return (
    <>
      <h2>
        {isForAll ? t.chosen : t.reached(chosen, Math.max(chosen, listeners))}
        {isServed && ` · ${t.fetched(fetched)}`}
      </h2>
      <Table
        label={t.chosen}
        rows={addresses.map((row, index) => ({ ...row, key: `${row.ip} ${index}` }))}
        rowKey={(row) => row.key}
        footer={chosen > shown && common.rowCount(shown, chosen)}
        columns={[
          { header: common.address, sortBy: (row) => row.ip, cell: (row) => <AddressLink ip={row.ip} /> },
          addresses.some((row) => row.connection || row.listeners > 1) && {
            header: t.unit,
            secondary: true,
            cell: (row) => (row.connection ? t.oneConnection : t.listeners(row.listeners)),
          },
          addresses.some((row) => row.application) && {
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
                <span className="muted">{isServed && fetched === 0 ? common.unknown : t.notWatched}</span>
              ),
          },
        ]}
      />
    </>
  );
}
