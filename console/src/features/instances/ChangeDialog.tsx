// Disables, enables or quarantines instances, or overrides their values. Then shows whether the subscribers know it.

import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { Delivery } from '@/features/clients/Delivery';
import { useMessages } from '@/i18n/messages';
import { hostAndPort } from '@/text/address';
import { ActionDialog } from '@/ui/ActionDialog';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { nameOf } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { ifMatchOf } from '@/ui/shown';
import { toast } from '@/ui/toast';
import { type Instance, keyOf } from './instance';
import { instanceMessages } from './messages';
import { Kept, Remaining, useEffectOf } from './Remaining';
import { namespacesOf, readAgain, servicesOf, Targets, useShownInstances } from './targets';
import { type Change, useChangeForm } from './use-change-form';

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

export function ChangeDialog({ change, onDone, onClose, ...props }: Props) {
  const [instances, shown] = useShownInstances(props.instances);
  const t = useMessages(instanceMessages);
  const [result, setResult] = useState<string>();
  const [insists, setInsists] = useState(false);
  const { body, fields, showsEnd } = useChangeForm(change, instances);
  const effect = useEffectOf(instances, change === 'metadata' ? undefined : body);
  const kept = showsEnd ? [] : (effect.data?.kept ?? []);
  const [service, ...others] = servicesOf(instances);
  const only = others.length === 0 ? service && nameOf(service) : undefined;
  const hides = change === 'disable' || change === 'quarantine';
  const what = instances.length === 1 && service ? hostAndPort(service) : t.instances(instances.length);
  const frame = { title: <SafeText>{t.titles[change](what)}</SafeText>, namespace: namespacesOf(instances), onClose };
  if (result && only) {
    return (
      <Dialog
        {...frame}
        footer={
          <Button variant="primary" autoFocus onPress={onClose}>
            {t.done}
          </Button>
        }
      >
        <p>{result}</p>
        <Delivery service={only} />
      </Dialog>
    );
  }
  const named = instances.map((instance) => ({ ...keyOf(instance), ...ifMatchOf(instance) }));
  const shorten = (hides && (showsEnd || insists)) || undefined;
  // The user must have seen whether an instance remains.
  const isUnchecked = effect.pending && (hides ? !effect.data : body?.weight === 0);
  const finish = ([touched]: Schema['TouchedInstances'][]) => {
    const nKept = touched?.kept?.length ?? 0;
    const text = [nKept < instances.length && t.changed(instances.length - nKept), nKept > 0 && t.keptLonger(nKept)]
      .filter(Boolean)
      .join(' ');
    onDone?.();
    if (only) return setResult(text);
    toast(text);
    onClose();
  };
  return (
    <ActionDialog
      {...frame}
      confirm={hides || change === 'enable' ? t.actions[change] : t.save}
      calls={body && !isUnchecked ? [call('PATCH', 'instances', { body: { ...body, shorten, instances: named } })] : []}
      shown={shown}
      verify={async () => body !== undefined && (await readAgain(instances)).every((instance) => shows(instance, body))}
      onDone={finish}
    >
      <Targets instances={instances} />
      <p className="muted">{t.effects[change]}</p>
      <Remaining effect={effect} />
      {fields}
      {kept.length > 0 && <Kept kept={kept} shortens={insists} onChange={setInsists} />}
    </ActionDialog>
  );
}
