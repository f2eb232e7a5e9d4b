// The dialogs that move clients between nodes, and that set the level of a log.

import { useMemo, useState } from 'react';
import { call, type Schema, send } from '@/api/client';
import { usePreview } from '@/api/preview';
import { useMessages } from '@/i18n/messages';
import { ActionDialog } from '@/ui/ActionDialog';
import { Dialog } from '@/ui/Dialog';
import { Segmented, SelectField, TextField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { Facts } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { ifMatchOf, useShown } from '@/ui/shown';
import { ErrorNotice, Skeleton } from '@/ui/states';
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
  const onMoved = useMoved(onClose);
  const frame = { title: `${label} · ${node.address}`, confirm: label, onClose };
  return ends ? (
    <ActionDialog {...frame} calls={[call('DELETE', 'node/drain', { query })]} done={t.done}>
      <p>{t.endDrainHint}</p>
    </ActionDialog>
  ) : (
    <ActionDialog {...frame} calls={[call('PUT', 'node/drain', { query })]} onDone={onMoved}>
      <p>{t.drainHint}</p>
    </ActionDialog>
  );
}

export function LogLevelDialog({ node: { address }, onClose }: Props) {
  const t = useMessages(clusterMessages);
  const title = `${t.logLevel} · ${address}`;
  const { data, error, retry } = usePreview(useMemo(() => readLog(address), [address]));
  if (data) return <LogLevelForm title={title} first={data} onClose={onClose} />;
  return (
    <Dialog title={title} onClose={onClose}>
      {error ? <ErrorNotice error={error} onRetry={retry} /> : <Skeleton />}
    </Dialog>
  );
}

const readLog = (node: string) => call('GET', 'node/log', { query: { node } });

/** In a filter such as `info,rollcall_peer=debug`, the longest name that fits counts. `rollcall_server` is the whole program. */
function levelOf(filter: string, module: string): Schema['LogLevel'] {
  const entries = filter
    .replaceAll('rollcall_server=', 'rollcall=')
    .split(',')
    .map((entry) => entry.trim().split('=').reverse());
  const fitting = entries.filter(([, name = '']) => (module || 'rollcall').startsWith(name));
  const [level] = fitting.toSorted(([, a = ''], [, b = '']) => a.length - b.length).at(-1) ?? [];
  return LEVELS.find((each) => each === level?.toLowerCase()) ?? 'info';
}

function LogLevelForm({ title, first, onClose }: { title: string; first: Schema['LogFilter']; onClose: () => void }) {
  const [t, common] = [useMessages(clusterMessages), useMessages(commonMessages)];
  const [log, shown] = useShown(first, {
    read: ({ node }) => send(readLog(node)),
    facts: ({ filter }) => [[t.logFilter, filter]],
  });
  const [module, setModule] = useState('');
  const [chosen, setLevel] = useState<Schema['LogLevel']>();
  const body = { level: chosen ?? levelOf(log.filter, module.trim()), module: module.trim() || undefined };
  return (
    <ActionDialog
      title={title}
      confirm={common.save}
      calls={[call('PUT', 'node/log', { query: { node: log.node, ...ifMatchOf(log) }, body })]}
      shown={shown}
      done={t.done}
      onClose={onClose}
    >
      <Facts facts={[[t.logFilter, <SafeText mono>{log.filter}</SafeText>]]} />
      <Segmented
        label={t.logLevel}
        value={body.level}
        choices={LEVELS.map((value) => ({ value, label: value }))}
        onChange={setLevel}
      />
      <TextField label={t.module} hint={t.moduleHint} mono value={module} onChange={setModule} />
    </ActionDialog>
  );
}
