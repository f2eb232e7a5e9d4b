// The applications, services and nodes on both sides of the bridge.
import { ArrowRight } from 'lucide-react';
import type { Schema } from '@/api/client';
import { formatNumber, useMessages } from '@/i18n/messages';
import { StateBadge } from '@/ui/Badge';
import { nameKey, ServiceLink } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { NameList } from '@/ui/NameList';
import { SafeText } from '@/ui/SafeText';
import { Empty } from '@/ui/states';
import { type Column, Table } from '@/ui/Table';
import { Time } from '@/ui/Time';
import { messages } from './messages';

type Application = Schema['BridgeApplication'];
type Service = Schema['BridgeService'];

interface Props {
  status: Schema['BridgeStatus'];
}

const SHOWN_ADDRESSES = 6;
const STAGES = {
  waiting: { tone: 'neutral' },
  moving: { tone: 'info', icon: ArrowRight },
  moved: { tone: 'good' },
} as const;

const stageOf = ({ atNacos, atRollcall }: Application) =>
  atNacos === 0 ? 'moved' : atRollcall > 0 ? 'moving' : 'waiting';
const shareOf = ({ atNacos, atRollcall }: Application) => atRollcall / Math.max(1, atNacos + atRollcall);

export function Applications({ status: { applications } }: Props) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const moved = applications.filter((row) => stageOf(row) === 'moved').length;
  const progress = (row: Application) => (
    <span className="move-progress">
      <progress aria-label={t.progress} value={shareOf(row)} />
      {t.share(row.atRollcall, row.atRollcall + row.atNacos)}
    </span>
  );
  const addresses = (row: Application) => (
    <>
      <SafeText mono>{row.addresses.slice(0, SHOWN_ADDRESSES).join(', ')}</SafeText>
      {row.atNacos > SHOWN_ADDRESSES && <span className="muted"> {t.andMore(row.atNacos - SHOWN_ADDRESSES)}</span>}
    </>
  );
  return (
    <NameList
      label={t.tabs.applications}
      query={applications}
      rowKey={(row) => row.name}
      textsOf={(row) => [row.name, ...row.addresses]}
      actions={<strong>{t.moved(moved, applications.length)}</strong>}
      empty={<Empty title={t.noApplications} />}
      columns={[
        {
          header: t.application,
          wrap: true,
          sortBy: (row) => row.name,
          cell: (row) =>
            row.name ? (
              <SafeText isName limit={200}>
                {row.name}
              </SafeText>
            ) : (
              <span className="muted">{t.unnamed}</span>
            ),
        },
        {
          header: common.state,
          width: 130,
          cell: (row) => <StateBadge {...STAGES[stageOf(row)]}>{t.stages[stageOf(row)]}</StateBadge>,
        },
        { header: t.progress, width: 230, sortBy: shareOf, cell: progress },
        { header: t.stillAtNacos, wrap: true, secondary: true, cell: addresses },
      ]}
    />
  );
}

export function Services({ status: { services } }: Props) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const count = (key: keyof typeof t.counts): Column<Service> => ({
    header: t.counts[key],
    width: 120,
    align: 'end',
    secondary: true,
    sortBy: (row) => row[key],
    cell: (row) => formatNumber(row[key]),
  });
  return (
    <NameList
      label={t.tabs.services}
      query={services}
      rowKey={nameKey}
      textsOf={(row) => [row.name, row.group, row.namespace]}
      empty={<Empty title={t.noServices} />}
      columns={[
        { header: common.service, wrap: true, cell: (row) => <ServiceLink name={row} /> },
        {
          header: common.state,
          width: 110,
          sortBy: (row) => Number(row.equal),
          cell: (row) => (
            <StateBadge tone={row.equal ? 'good' : 'warning'}>{row.equal ? t.equal : t.differs}</StateBadge>
          ),
        },
        ...(['native', 'mirrored', 'exported', 'refused'] as const).map(count),
        { header: t.listed, width: 110, secondary: true, cell: (row) => <Time value={row.listedAt} /> },
      ]}
    />
  );
}

export function NacosNodes({ status: { nodes } }: Props) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  return (
    <Table
      wrap
      label={t.tabs.nodes}
      rows={nodes}
      rowKey={(row) => row.url}
      columns={[
        { header: common.node, cell: (row) => <SafeText mono>{row.url}</SafeText> },
        {
          header: t.version,
          width: 140,
          secondary: true,
          cell: (row) => <SafeText>{row.version ?? common.unknown}</SafeText>,
        },
        {
          header: common.state,
          cell: ({ error }) => (
            <StateBadge tone={error ? 'bad' : 'good'}>
              <SafeText>{error ?? t.answers}</SafeText>
            </StateBadge>
          ),
        },
      ]}
    />
  );
}
