// Disables, enables or quarantines instances, or overrides their values. Then shows whether the subscribers know it.
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { Delivery } from '@/features/clients/Delivery';
import { FallbackRule, Lending } from '@/features/fallbacks/rules';
import { useMessages } from '@/i18n/messages';
import { hostAndPort } from '@/text/address';
import { formatPairs, parsePairs } from '@/text/pairs';
import { ActionDialog } from '@/ui/ActionDialog';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { Checkbox, choicesOf, Segmented, TextField } from '@/ui/fields';
import { nameOf } from '@/ui/links';
import { MetadataField } from '@/ui/metadata';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { toast } from '@/ui/toast';
import { type Instance, keyOf } from './instance';
import { instanceMessages } from './messages';
import { namespaceOf, readAgain, servicesOf, Targets } from './targets';

export type Change = keyof typeof instanceMessages.en.actions;
type Body = Schema['InstanceChange'];

interface Props {
  change: Change;
  instances: Instance[];
  onDone?: () => void;
  onClose: () => void;
}

function shows({ state, effective, overrides }: Instance, { action, weight, metadata, removeKeys }: Body): boolean {
  const overridden = (kind: Schema['OverrideKind']) => overrides.find((override) => override.kind === kind);
  return {
    disable: !effective.enabled,
    enable: effective.enabled && state !== 'quarantined',
    quarantine: state === 'quarantined',
    weight: effective.weight === weight,
    resetWeight: !overridden('weight'),
    metadata:
      Object.entries(metadata ?? {}).every(([key, value]) => effective.metadata[key] === value) &&
      !removeKeys?.some((key) => Object.hasOwn(overridden('metadata')?.metadata ?? {}, key)),
    resetMetadata: !overridden('metadata'),
  }[action];
}

export function ChangeDialog({ change, instances, onDone, onClose }: Props) {
  const t = useMessages(instanceMessages);
  const [isDone, setIsDone] = useState(false);
  const { body, fields } = useChangeForm(change, instances);
  const [service, ...others] = servicesOf(instances);
  const only = others.length === 0 ? service && nameOf(service) : undefined;
  const hides = change === 'disable' || change === 'quarantine';
  const summary = useApi(call('GET', 'services', { query: { ...only } }), { enabled: hides && Boolean(only) }).data
    ?.items[0];
  const healthy = instances.filter(({ state }) => state === 'healthy').length;
  const what = instances.length === 1 && service ? hostAndPort(service) : t.instances(instances.length);
  const frame = { title: <SafeText>{t.titles[change](what)}</SafeText>, namespace: namespaceOf(instances), onClose };
  if (isDone && only) {
    return (
      <Dialog
        {...frame}
        footer={
          <Button variant="primary" autoFocus onPress={onClose}>
            {t.done}
          </Button>
        }
      >
        <p>{t.changed(instances.length)}</p>
        <Delivery service={only} />
      </Dialog>
    );
  }
  const finish = () => {
    onDone?.();
    if (only) return setIsDone(true);
    toast(t.changed(instances.length));
    onClose();
  };
  return (
    <ActionDialog
      {...frame}
      confirm={hides || change === 'enable' ? t.actions[change] : t.save}
      calls={body ? [call('PATCH', 'instances', { body: { ...body, instances: instances.map(keyOf) } })] : []}
      verify={async () => body !== undefined && (await readAgain(instances)).every((instance) => shows(instance, body))}
      onDone={finish}
    >
      <Targets instances={instances} />
      <p className="muted">{t.effects[change]}</p>
      {hides && healthy > 0 && summary && summary.instances.healthy <= healthy && (
        <>
          <Banner tone="warning">{t.leavesNone}</Banner>
          <FallbackRule service={nameOf(summary)} instances={summary.instances.total} />
          <Lending service={nameOf(summary)} instances={summary.instances.total} />
        </>
      )}
      {fields}
    </ActionDialog>
  );
}

/** The fields of a change, and its body; none while the input is wrong. */
export function useChangeForm(change: Change, instances: Instance[]) {
  const t = useMessages(instanceMessages);
  const single = instances.length === 1 ? instances[0] : undefined;
  const laidOver = single?.overrides.find(({ kind }) => kind === 'metadata')?.metadata ?? {};
  const [weight, setWeight] = useState(String(single?.effective.weight ?? 1));
  const [pairs, setPairs] = useState(formatPairs(laidOver));
  const [resets, setResets] = useState(false);
  const [duration, setDuration] = useState<keyof typeof t.durations>(change === 'quarantine' ? '10m' : 'open');
  const [reason, setReason] = useState('');
  const bodyOf = (): Body | undefined => {
    if (change === 'enable') return { action: change };
    if (resets) return { action: change === 'weight' ? 'resetWeight' : 'resetMetadata' };
    const terms = {
      action: change,
      duration: duration === 'open' ? undefined : duration,
      reason: reason.trim() || undefined,
    };
    if (change === 'weight') return weight === '' ? undefined : { ...terms, weight: Number(weight) };
    if (change !== 'metadata') return terms;
    const metadata = parsePairs(pairs);
    if (typeof metadata === 'number') return undefined;
    const removeKeys = Object.keys(laidOver).filter((key) => !Object.hasOwn(metadata, key));
    return Object.keys(metadata).length + removeKeys.length > 0 ? { ...terms, metadata, removeKeys } : undefined;
  };
  const canReset =
    (change === 'weight' || change === 'metadata') &&
    instances.some(({ overrides }) => overrides.some(({ kind }) => kind === change));
  const fields = (
    <>
      {canReset && <Checkbox label={t.reset} value={resets} onChange={setResets} />}
      {change !== 'enable' && !resets && (
        <>
          {change === 'weight' && (
            <TextField
              label={t.weight}
              type="number"
              min={0}
              max={10_000}
              step="any"
              value={weight}
              onChange={setWeight}
              autoFocus
            />
          )}
          {change === 'metadata' && <MetadataField value={pairs} onChange={setPairs} />}
          <Segmented label={t.duration} value={duration} choices={choicesOf(t.durations)} onChange={setDuration} />
          <TextField
            label={t.reason}
            hint={t.reasonHint}
            value={reason}
            onChange={setReason}
            autoFocus={change === 'disable' || change === 'quarantine'}
          />
        </>
      )}
    </>
  );
  return { body: bodyOf(), fields };
}
