// The members of the cluster, and what is wrong with them.
import { Link } from '@tanstack/react-router';
import type { Schema } from '@/api/client';
import type { PagedList } from '@/api/paged-list';
import { formatNumber, useMessages } from '@/i18n/messages';
import { StateBadge, Tag } from '@/ui/Badge';
import { ListTable } from '@/ui/ListTable';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { Time } from '@/ui/Time';
import { clusterMessages } from './messages';

export type ClusterNode = Schema['ClusterNode'];

const TONES = { starting: 'neutral', up: 'good', suspicious: 'warning', down: 'bad', isolated: 'bad' } as const;

export function NodeState({ node }: { node: ClusterNode }) {
  const t = useMessages(clusterMessages);
  return (
    <>
      <StateBadge tone={TONES[node.state]}>{t.states[node.state]}</StateBadge> {node.drained && <Tag>{t.drained}</Tag>}
    </>
  );
}

export function NodeTable({ list }: { list: PagedList<ClusterNode> }) {
  const t = useMessages(clusterMessages);
  const common = useMessages(commonMessages);
  const unknown = <span className="muted">{common.unknown}</span>;
  const count = (value: number | null | undefined) => (value == null ? unknown : formatNumber(value));
  const versions = new Set(list.data?.flatMap(({ report }) => report?.version ?? []));
  const address = (node: ClusterNode) => (
    <>
      <Link to="/cluster" search={{ node: node.address }}>
        <SafeText mono>{node.address}</SafeText>
      </Link>{' '}
      {node.asked && <Tag>{t.asked}</Tag>}
    </>
  );
  return (
    <>
      {versions.size > 1 && <Banner tone="info">{t.mixedVersions}</Banner>}
      <ListTable
        label={t.tabs.nodes}
        list={list}
        rowKey={(node) => node.address}
        empty={null}
        columns={[
          { header: common.node, width: 230, cell: address },
          { header: common.state, width: 130, cell: (node) => <NodeState node={node} /> },
          {
            header: t.store,
            width: 100,
            secondary: true,
            cell: ({ report }) => (report ? t.roles[report.storeRole] : unknown),
          },
          {
            header: t.version,
            secondary: true,
            cell: ({ report }) =>
              report ? (
                <span className="muted">
                  <SafeText>{report.version}</SafeText>
                </span>
              ) : (
                unknown
              ),
          },
          { header: t.connections, width: 110, align: 'end', secondary: true, cell: (node) => count(node.connections) },
          {
            header: t.instances,
            width: 100,
            align: 'end',
            secondary: true,
            cell: ({ report }) => count(report?.instances),
          },
          {
            header: t.started,
            width: 110,
            align: 'end',
            secondary: true,
            cell: ({ report }) => (
              <span className="muted">
                <Time value={report?.startedAt} />
              </span>
            ),
          },
        ]}
      />
    </>
  );
}
