// Which calls still reach a drained namespace, and so whether its instances may be stopped.
import type { ReactNode } from 'react';
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { useMessages } from '@/i18n/messages';
import { useNamespaceName } from '@/session/namespace';
import { useNeeds } from '@/session/session';
import { StateBadge } from '@/ui/Badge';
import { nameKey, QualifiedName } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Banner, type Loadable, MissingNodes } from '@/ui/states';
import { Table } from '@/ui/Table';
import { siteMessages } from './messages';
import { POLLED } from './polling';

type Calls = Schema['DrainedCalls'];

/** Largest number of services that a sentence names. */
const NAMED_MAX = 5;

export function useDrainedCalls(namespace: string, enabled = true): Loadable<Calls> {
  return useApi(call('GET', 'drain/calls', { query: { namespace } }), { ...POLLED, enabled });
}

/** The answer in one badge. Only operators stop instances, so only they get it. */
export function DrainVerdict({ namespace }: { namespace: string }): ReactNode {
  const t = useMessages(siteMessages);
  const { data, error } = useDrainedCalls(namespace, !useNeeds().operate());
  if (error) return <StateBadge tone="warning">{t.callsUnknown}</StateBadge>;
  if (!data) return null;
  if (data.mayStop) return <StateBadge tone="good">{t.mayStop}</StateBadge>;
  const ruleCount = data.readers.reduce((sum, reader) => sum + reader.ruleCount, data.ruleCount);
  if (data.stayingCount + ruleCount === 0) return <StateBadge tone="warning">{t.callsUnknown}</StateBadge>;
  const rules = [data, ...data.readers].flatMap((site) => site.rules);
  const called = [...data.staying.map(({ service }) => service), ...rules.flatMap(({ services }) => services)];
  const names = [...new Set(called.map(({ name }) => name))];
  return (
    <>
      <StateBadge tone="warning">{t.stillCalled(data.stayingCount, ruleCount)}</StateBadge>{' '}
      <SafeText limit={300}>{names.slice(0, NAMED_MAX).join(', ') + (names.length > NAMED_MAX ? ', …' : '')}</SafeText>
    </>
  );
}

/** All that stands against stopping the instances. */
export function RemainingCalls({ calls }: { calls: Calls }): ReactNode {
  const t = useMessages(siteMessages);
  const common = useMessages(commonMessages);
  const nameOf = useNamespaceName();
  const { staying, stayingCount, readers, olderReaders } = calls;
  const named = ({ rule }: Schema['LendingRule'], namespace = rule.namespace) =>
    [namespace, rule.group ?? '*', rule.service ?? '*'].join('/');
  const rules = [
    ...calls.rules.map((it) => ({ ...it, name: named(it, nameOf(it.rule.namespace)) })),
    ...readers.flatMap(({ rules, address }) =>
      rules.map((it) => ({ ...it, name: t.ruleOfReader(named(it), address) })),
    ),
  ];
  const silent = readers.filter(({ ruleCount }) => ruleCount === 0);
  return (
    <>
      <MissingNodes missing={calls.missing} />
      {olderReaders.length > 0 && (
        <Banner tone="warning">
          <SafeText>{t.olderReaders(olderReaders.map((reader) => reader.address).join(', '))}</SafeText>
        </Banner>
      )}
      {silent.map(({ address }) => (
        <Banner key={address} tone="warning">
          <SafeText>{t.silentReader(address)}</SafeText>
        </Banner>
      ))}
      {rules.map(({ name, services, serviceCount }) => (
        <Banner key={name} tone="warning">
          <SafeText>{t.lendingRule(name, serviceCount, services.map((service) => service.name).join(', '))}</SafeText>
        </Banner>
      ))}
      {staying.length > 0 && (
        <Table
          wrap
          label={t.staying}
          rows={staying}
          rowKey={(row) => nameKey(row.service)}
          footer={stayingCount > staying.length && common.rowCount(staying.length, stayingCount)}
          columns={[
            { header: common.service, cell: (row) => <QualifiedName name={row.service} /> },
            { header: t.reason, cell: (row) => <SafeText>{t.reasons[row.reason](row.clusters.join(', '))}</SafeText> },
          ]}
        />
      )}
    </>
  );
}

/** The same for a namespace that is drained now. */
export function CallsOfDrain({ namespace }: { namespace: string }): ReactNode {
  const { data } = useDrainedCalls(namespace);
  return data && <RemainingCalls calls={data} />;
}
