// Registers a persistent instance.
import { useState } from 'react';
import { call, type Schema, send } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { parsePairs } from '@/text/pairs';
import { ActionDialog } from '@/ui/ActionDialog';
import { TextField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { MetadataField } from '@/ui/metadata';
import { instanceMessages } from './messages';

export function AddInstanceDialog({ service, onClose }: { service: Schema['Name']; onClose: () => void }) {
  const t = useMessages(instanceMessages);
  const common = useMessages(commonMessages);
  const [ip, setIp] = useState('');
  const [port, setPort] = useState('');
  const [cluster, setCluster] = useState('DEFAULT');
  const [weight, setWeight] = useState('1');
  const [pairs, setPairs] = useState('');
  const metadata = parsePairs(pairs);
  const address = { ip: ip.trim(), port: Number(port), cluster: cluster.trim() || undefined };
  const isComplete = address.ip && port && weight && typeof metadata !== 'number';
  return (
    <ActionDialog
      title={t.add}
      namespace={service.namespace}
      confirm={t.add}
      calls={
        isComplete
          ? [call('POST', 'instance', { query: service, body: { ...address, weight: Number(weight), metadata } })]
          : []
      }
      verify={async () =>
        (await send(call('GET', 'instances', { query: { ...service, ...address } }))).items.length > 0
      }
      done={t.added}
      onClose={onClose}
    >
      <p className="muted">{t.addHint}</p>
      <div className="columns">
        <TextField label={t.ip} mono value={ip} onChange={setIp} autoFocus />
        <TextField label={t.port} type="number" min={0} max={65_535} value={port} onChange={setPort} />
        <TextField label={common.cluster} value={cluster} onChange={setCluster} />
        <TextField label={t.weight} type="number" min={0} max={10_000} step="any" value={weight} onChange={setWeight} />
      </div>
      <MetadataField value={pairs} onChange={setPairs} />
    </ActionDialog>
  );
}
