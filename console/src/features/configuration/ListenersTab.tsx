// The clients that listen to a configuration, and whether each has fetched it.
import { FlaskConical, Radio } from 'lucide-react';
import { call, type Schema } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { oneOf } from '@/app/url-state';
import { formatNumber, useMessages } from '@/i18n/messages';
import { StateBadge, Tag, type Tone } from '@/ui/Badge';
import { Segmented } from '@/ui/fields';
import { ListTable } from '@/ui/ListTable';
import { AddressLink } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Empty, NoMatch } from '@/ui/states';
import { eventsOf } from './data';
import { messages } from './messages';
import { useConfigurationParams } from './url';
import type { Workbench } from './use-workbench';

const TONES: Record<Schema['ListenerState'], Tone> = {
  current: 'good',
  gray: 'info',
  told: 'info',
  behind: 'warning',
  secretsDenied: 'bad',
};
const STATES = Object.keys(TONES) as Schema['ListenerState'][];

export function ListenersTab({ bench: { name } }: { bench: Workbench }) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const [params, setParams] = useConfigurationParams();
  const state = oneOf(params.state, STATES);
  const list = usePagedList(call('GET', 'configuration/listeners', { query: { ...name, state } }), {
    live: eventsOf(name),
    pollMs: 2_000,
  });
  const counts = list.pages[0]?.counts;
  const offered = STATES.filter((value) => value !== 'secretsDenied' || value === state || counts?.secretsDenied);
  const choices = offered.map((value) => ({
    value,
    label: `${t.listenerStates[value]}${counts ? ` ${formatNumber(counts[value] ?? 0)}` : ''}`,
  }));
  return (
    <>
      <Toolbar>
        <Segmented
          inline
          label={common.state}
          choices={[{ value: '', label: common.all }, ...choices]}
          value={state ?? ''}
          onChange={(next) => setParams({ state: next })}
        />
        <span className="grow" />
        <small className="muted">{t.fetchedNotApplied}</small>
      </Toolbar>
      <ListTable
        label={t.tabs.listeners}
        list={list}
        rowKey={(row) => `${row.node} ${row.id}`}
        empty={
          state ? (
            <NoMatch onReset={() => setParams({ state: undefined })} />
          ) : (
            <Empty icon={Radio} title={t.nobodyListens}>
              {t.nobodyListensText}
            </Empty>
          )
        }
        columns={[
          {
            header: t.address,
            wrap: true,
            sortBy: (row) => row.ip,
            width: 140,
            cell: (row) => <AddressLink ip={row.ip} />,
          },
          {
            header: common.state,
            width: 150,
            cell: (row) => (
              <StateBadge tone={TONES[row.state]} icon={row.state === 'gray' ? FlaskConical : undefined}>
                {t.listenerStates[row.state]}
              </StateBadge>
            ),
          },
          {
            header: t.client,
            wrap: true,
            sortBy: (row) => row.application,
            secondary: true,
            cell: (row) => (
              <>
                <SafeText>{row.application}</SafeText>{' '}
                {row.tag && (
                  <Tag>
                    <SafeText>{row.tag}</SafeText>
                  </Tag>
                )}
              </>
            ),
          },
          {
            header: t.sdk,
            width: 200,
            sortBy: (row) => row.sdk,
            secondary: true,
            cell: (row) => <SafeText>{row.sdk}</SafeText>,
          },
          { header: t.protocol, width: 110, secondary: true, cell: (row) => t.protocols[row.protocol] },
          {
            header: 'MD5',
            width: 100,
            secondary: true,
            cell: (row) => (
              <span title={row.md5 ?? undefined}>
                <SafeText mono>{row.md5?.slice(0, 8)}</SafeText>
              </span>
            ),
          },
          { header: t.node, width: 150, secondary: true, cell: (row) => <SafeText mono>{row.node}</SafeText> },
        ]}
      />
    </>
  );
}
