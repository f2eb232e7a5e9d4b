// Registers a persistent instance. One that has the address already is shown first, and keeps what the user has not typed.

import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { fetchAll } from '@/api/paged-list';
import { useMessages } from '@/i18n/messages';
import { mergePairs } from '@/text/merge-values';
import { formatPairs, pairsLine, parsePairs } from '@/text/pairs';
import { ActionDialog } from '@/ui/ActionDialog';
import { TextField } from '@/ui/fields';
import { useForm } from '@/ui/form';
import { nameOf } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { MetadataField } from '@/ui/metadata';
import { ifMatchOf, useShown } from '@/ui/shown';
import { Banner } from '@/ui/states';
import type { Instance } from './instance';
import { instanceMessages } from './messages';

interface Props {
  service: Schema['Name'];
  /** The instance to edit. */
  instance?: Instance;
  onClose: () => void;
}

export function AddInstanceDialog({ service, instance: edited, onClose }: Props) {
  const t = useMessages(instanceMessages);
  const common = useMessages(commonMessages);
  const [ip, setIp] = useState(edited?.ip ?? '');
  const [port, setPort] = useState(String(edited?.port ?? ''));
  const address = { ip: ip.trim(), port: Number(port) };
  const typed = `${address.ip} ${address.port}`;
  const read = async () => {
    const all = await fetchAll(call('GET', 'instances', { query: { ...nameOf(service), ...address } }));
    return all.find(({ persistent }) => persistent) ?? all[0] ?? null;
  };
  const [found, shown] = useShown<{ typed: string; instance: Instance | null }>(
    { typed, instance: edited ?? null },
    {
      read: async () => ({ typed, instance: await read() }),
      facts: ({ instance }) => [
        [common.cluster, instance?.cluster],
        [t.weight, instance?.registered.weight],
        [common.metadata, instance && pairsLine(instance.registered.metadata)],
      ],
      text: ({ instance }) => (instance ? common.existsAlready : undefined),
    },
  );
  const present = found.typed === typed ? found.instance : null;
  const { values, bind } = useForm(
    {
      cluster: present?.cluster ?? 'DEFAULT',
      weight: String(present?.registered.weight ?? 1),
      pairs: formatPairs(present?.registered.metadata ?? {}),
    },
    { pairs: mergePairs },
  );
  const metadata = parsePairs(values.pairs);
  const body = address.ip &&
    port &&
    values.weight &&
    typeof metadata !== 'number' && {
      ...address,
      cluster: values.cluster.trim() || undefined,
      weight: Number(values.weight),
      enabled: present?.registered.enabled,
      metadata,
    };
  return (
    <ActionDialog
      title={edited ? common.edit : t.add}
      namespace={service.namespace}
      confirm={present ? common.save : t.add}
      calls={body ? [call('POST', 'instance', { query: { ...nameOf(service), ...ifMatchOf(present) }, body })] : []}
      verify={async () => (await read())?.etag !== present?.etag}
      shown={{ ...shown, question: found.typed === typed && shown.question }}
      done={edited ? t.changed(1) : t.added}
      onClose={onClose}
    >
      <p className="muted">{t.addHint}</p>
      <div className="columns">
        <TextField label={t.ip} mono value={ip} onChange={setIp} autoFocus />
        <TextField label={t.port} type="number" min={0} max={65_535} value={port} onChange={setPort} />
        <TextField label={common.cluster} {...bind('cluster')} />
        <TextField label={t.weight} type="number" min={0} max={10_000} step="any" {...bind('weight')} />
      </div>
      <MetadataField {...bind('pairs')} />
      {present && present.effective.weight !== present.registered.weight && (
        <Banner tone="warning">{t.weightIsOverridden(present.effective.weight)}</Banner>
      )}
    </ActionDialog>
  );
}
