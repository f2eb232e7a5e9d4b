// The dialogs that move clients between nodes, and that set the level of a log.
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { ActionDialog } from '@/ui/ActionDialog';
import { Segmented, SelectField, TextField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { Facts } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { toast } from '@/ui/toast';
import { clusterMessages } from './messages';
import type { ClusterNode } from './NodeTable';

const LEVELS = ['off', 'error', 'warn', 'info', 'debug', 'trace'] as const;

interface Props {
  node: ClusterNode;
  onClose: () => void;
}

/** Says how many clients were asked to move, and closes the dialog. */
function useMoved(onClose: () => void) {
  const t = useMessages(clusterMessages);
  const common = useMessages(commonMessages);
  return ([moved]: Schema['MovedClients'][]) => {
    const missing = moved?.missing.map(({ node }) => node).join(', ');
    if (moved)
      toast(`${t.moved(moved.clients)} ${missing ? common.missingNodes(missing) : ''}`, missing ? 'warning' : 'good');
    onClose();
  };
}

export function EvenOutDialog({ onClose }: Pick<Props, 'onClose'>) {
  const t = useMessages(clusterMessages);
  return (
    <ActionDialog
      title={t.evenOut}
      confirm={t.evenOut}
      calls={[call('POST', 'nodes/even-out')]}
      onDone={useMoved(onClose)}
      onClose={onClose}
    >
      <p>{t.evenOutHint}</p>
    </ActionDialog>
  );
}

export function MoveDialog({ node, nodes, onClose }: Props & { nodes: ClusterNode[] }) {
  const t = useMessages(clusterMessages);
  const [keep, setKeep] = useState(String(Math.max(1, Math.floor((node.connections ?? 0) / 2))));
  const [to, setTo] = useState('');
  const others = nodes
    .filter((other) => other.ready && other.address !== node.address)
    .map(({ address }) => ({ value: address, label: address }));
  const move = call('POST', 'node/move', {
    query: { node: node.address },
    body: { keep: Number(keep), to: to || undefined },
  });
  return (
    <ActionDialog
      title={`${t.move} · ${node.address}`}
      confirm={t.move}
      calls={[move]}
      onDone={useMoved(onClose)}
      onClose={onClose}
    >
      <TextField label={t.keep} type="number" min={1} required value={keep} onChange={setKeep} autoFocus />
      <SelectField
        label={t.moveTo}
        value={to}
        choices={[{ value: '', label: t.anyNode }, ...others]}
        onChange={setTo}
      />
    </ActionDialog>
  );
}

export function DrainDialog({ node, onClose }: Props) {
  const t = useMessages(clusterMessages);
  const [ends] = useState(node.drained);
  const query = { node: node.address };
  const label = ends ? t.endDrain : t.drain;
  const request = ends ? call('DELETE', 'node/drain', { query }) : call('PUT', 'node/drain', { query });
  return (
    <ActionDialog<unknown>
      title={`${label} · ${node.address}`}
      confirm={label}
      calls={[request]}
      done={t.done}
      onClose={onClose}
    >
      <p>{ends ? t.endDrainHint : t.drainHint}</p>
    </ActionDialog>
  );
}

export function LogLevelDialog({ node, onClose }: Props) {
  const t = useMessages(clusterMessages);
  const common = useMessages(commonMessages);
  const query = { node: node.address };
  const current = useApi(call('GET', 'node/log', { query }), { live: false, enabled: useSession().may.operate }).data
    ?.filter;
  const [level, setLevel] = useState<Schema['LogLevel']>('info');
  const [module, setModule] = useState('');
  const set = call('PUT', 'node/log', { query, body: { level, module: module.trim() || undefined } });
  return (
    <ActionDialog
      title={`${t.logLevel} · ${node.address}`}
      confirm={common.save}
      calls={[set]}
      done={t.done}
      onClose={onClose}
    >
      <Facts facts={[[t.logFilter, <SafeText mono>{current ?? common.unknown}</SafeText>]]} />
      <Segmented
        label={t.logLevel}
        value={level}
        choices={LEVELS.map((value) => ({ value, label: value }))}
        onChange={setLevel}
      />
      <TextField label={t.module} hint={t.moduleHint} mono value={module} onChange={setModule} />
    </ActionDialog>
  );
}
