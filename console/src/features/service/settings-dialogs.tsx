// The dialogs that change the settings of a service.
import { useNavigate } from '@tanstack/react-router';
import { useState } from 'react';
import { call, type Schema, send } from '@/api/client';
import { SubscriberTable, useSubscribers } from '@/features/clients/SubscriberTable';
import { instanceMessages } from '@/features/instances/messages';
import { useMessages } from '@/i18n/messages';
import { formatPairs, parsePairs } from '@/text/pairs';
import { ActionDialog } from '@/ui/ActionDialog';
import { choicesOf, Segmented, TextField } from '@/ui/fields';
import { nameOf } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { MetadataField } from '@/ui/metadata';
import { SafeText } from '@/ui/SafeText';
import { serviceMessages } from './messages';

interface Props {
  service: Schema['ServiceDetail'];
  onClose: () => void;
}

function useFrame({ service, onClose }: Props, title: string) {
  const t = useMessages(serviceMessages);
  const common = useMessages(commonMessages);
  return {
    title: <SafeText>{`${title} · ${service.name}`}</SafeText>,
    namespace: service.namespace,
    confirm: common.save,
    done: t.saved,
    onClose,
  };
}

export function EditDialog(props: Props) {
  const t = useMessages(serviceMessages);
  const query = nameOf(props.service);
  const [threshold, setThreshold] = useState(String(props.service.protectThreshold ?? 0));
  const [pairs, setPairs] = useState(formatPairs(props.service.metadata));
  const metadata = parsePairs(pairs);
  const body = typeof metadata !== 'number' && { protectThreshold: Number(threshold), metadata };
  return (
    <ActionDialog {...useFrame(props, t.editTitle)} calls={body ? [call('PATCH', 'service', { query, body })] : []}>
      <TextField
        label={t.threshold}
        hint={t.thresholdHint}
        type="number"
        min={0}
        max={1}
        step="any"
        value={threshold}
        onChange={setThreshold}
        autoFocus
      />
      <MetadataField value={pairs} onChange={setPairs} />
    </ActionDialog>
  );
}

export function CheckDialog({ cluster, ...props }: Props & { cluster: Schema['ServiceCluster'] }) {
  const t = useMessages(serviceMessages);
  const [kind, setKind] = useState(cluster.check.kind);
  const [port, setPort] = useState(String(cluster.check.port ?? ''));
  const [path, setPath] = useState(cluster.check.path ?? '');
  const [headers, setHeaders] = useState(cluster.check.headers ?? '');
  const [status, setStatus] = useState(String(cluster.check.expectedStatus ?? 200));
  const http = kind === 'http' && { path, headers, expectedStatus: Number(status) };
  const body = { kind, port: port && kind !== 'none' ? Number(port) : undefined, ...http };
  const query = { ...nameOf(props.service), cluster: cluster.name };
  return (
    <ActionDialog {...useFrame(props, t.checks)} calls={[call('PUT', 'service/check', { query, body })]}>
      <Segmented label={t.check} value={kind} choices={choicesOf(t.checkKinds)} onChange={setKind} />
      {kind !== 'none' && (
        <TextField
          label={t.checkPort}
          hint={t.checkPortHint}
          type="number"
          min={1}
          max={65_535}
          value={port}
          onChange={setPort}
        />
      )}
      {http && (
        <>
          <TextField label={t.path} mono placeholder="/health" value={path} onChange={setPath} />
          <TextField label={t.headers} mono placeholder="name:value|name:value" value={headers} onChange={setHeaders} />
          <TextField label={t.status} type="number" min={100} max={599} required value={status} onChange={setStatus} />
        </>
      )}
    </ActionDialog>
  );
}

export function GuardDialog(props: Props) {
  const t = useMessages(serviceMessages);
  const instance = useMessages(instanceMessages);
  const [seconds, setSeconds] = useState('30');
  const [reason, setReason] = useState('');
  const body = { keepFor: `${seconds}s`, reason: reason.trim() || undefined };
  return (
    <ActionDialog
      {...useFrame(props, t.setGuard)}
      calls={[call('PUT', 'guard', { query: nameOf(props.service), body })]}
    >
      <TextField
        label={t.keepFor}
        hint={t.keepForHint}
        type="number"
        min={0}
        max={60}
        required
        value={seconds}
        onChange={setSeconds}
        autoFocus
      />
      <TextField label={instance.reason} hint={instance.reasonHint} value={reason} onChange={setReason} />
    </ActionDialog>
  );
}

export function RemoveServiceDialog(props: Props) {
  const t = useMessages(serviceMessages);
  const common = useMessages(commonMessages);
  const navigate = useNavigate();
  const query = nameOf(props.service);
  return (
    <ActionDialog
      {...useFrame(props, t.removeTitle)}
      danger
      confirm={common.remove}
      calls={props.service.instances.total === 0 ? [call('DELETE', 'service', { query })] : []}
      verify={async () => (await send(call('GET', 'services', { query }))).items.length === 0}
      done={t.removed}
      onDone={() => navigate({ to: '/services' })}
    >
      <p>{t.removeHint}</p>
      <SubscriberTable list={useSubscribers(query)} by="client" compact />
    </ActionDialog>
  );
}
