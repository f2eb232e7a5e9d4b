// One node, and what operators do with it.
import { Link } from '@tanstack/react-router';
import { useState } from 'react';
import { keyOf, ProblemText } from '@/features/overview/ProblemText';
import { formatNumber, useMessages } from '@/i18n/messages';
import { useNeeds } from '@/session/session';
import { Button } from '@/ui/Button';
import { Drawer } from '@/ui/Dialog';
import { commonMessages } from '@/ui/messages';
import { Facts } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { Time } from '@/ui/Time';
import { clusterMessages } from './messages';
import { type ClusterNode, NodeState } from './NodeTable';
import { DrainDialog, LogLevelDialog, MoveDialog } from './node-dialogs';

export function NodeDrawer({ node, nodes, onClose }: { node: ClusterNode; nodes: ClusterNode[]; onClose: () => void }) {
  const t = useMessages(clusterMessages);
  const common = useMessages(commonMessages);
  const needs = useNeeds().operate();
  const [dialog, setDialog] = useState<'move' | 'drain' | 'logLevel'>();
  const props = { node, onClose: () => setDialog(undefined) };
  const { report } = node;
  return (
    <Drawer title={<SafeText mono>{node.address}</SafeText>} onClose={onClose}>
      {node.trouble && (
        <Banner tone="warning">
          <SafeText>{node.trouble}</SafeText>
        </Banner>
      )}
      {node.problems?.map((problem) => (
        <Banner key={keyOf(problem)} tone="warning">
          <ProblemText problem={problem} />
        </Banner>
      ))}
      <div className="row">
        <Button needs={needs} disabled={!report} onPress={() => setDialog('move')}>
          {t.move}
        </Button>
        <Button needs={needs} onPress={() => setDialog('drain')}>
          {node.drained ? t.endDrain : t.drain}
        </Button>
        <Button needs={needs} disabled={!report} onPress={() => setDialog('logLevel')}>
          {t.logLevel}
        </Button>
        <Link className="button" to="/cluster" search={{ tab: 'settings', node: node.address }}>
          {t.tabs.settings}
        </Link>
      </div>
      <Facts
        facts={[
          [common.state, <NodeState node={node} />],
          [t.version, <SafeText>{report?.version ?? common.unknown}</SafeText>],
          [t.store, report ? t.roles[report.storeRole] : common.unknown],
          [t.connections, node.connections == null ? common.unknown : formatNumber(node.connections)],
          [t.instances, report ? formatNumber(report.instances) : common.unknown],
          [t.started, <Time value={report?.startedAt} exact />],
          !node.asked && [t.lastSeen, <Time value={node.lastSeen} exact />],
        ]}
      />
      {dialog === 'move' && <MoveDialog {...props} nodes={nodes} />}
      {dialog === 'drain' && <DrainDialog {...props} />}
      {dialog === 'logLevel' && <LogLevelDialog {...props} />}
    </Drawer>
  );
}
