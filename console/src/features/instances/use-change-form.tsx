// The fields of a change of instances. They begin with the overrides that the change replaces.

import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { formatTime } from '@/i18n/time';
import { mergePairs } from '@/text/merge-values';
import { formatPairs, parsePairs } from '@/text/pairs';
import { DurationField } from '@/ui/DurationField';
import { Checkbox, choicesOf, TextField } from '@/ui/fields';
import { useForm } from '@/ui/form';
import { MetadataField } from '@/ui/metadata';
import type { Instance } from './instance';
import { instanceMessages } from './messages';

export type Change = keyof typeof instanceMessages.en.actions;
type Body = Schema['InstanceChange'];

/** The value that all have. */
const shared = <T,>(values: T[]) => (new Set(values).size === 1 ? values[0] : undefined);

function useFields(change: Change, instances: Instance[]) {
  const kind = change === 'disable' ? 'disabled' : change;
  const replaced = instances.flatMap(({ overrides }) => overrides.find((override) => override.kind === kind) ?? []);
  const laidOver = (instances.length === 1 && replaced[0]?.metadata) || {};
  const hasEnd = replaced.some(({ until }) => until);
  const usual = change === 'quarantine' ? '10m' : 'open';
  // Who hides further instances chooses one end for all.
  const hidesMore = (change === 'disable' || change === 'quarantine') && replaced.length < instances.length;
  const duration: string = hidesMore || replaced.length === 0 ? usual : hasEnd ? 'kept' : 'open';
  const form = useForm(
    {
      weight: String(shared(instances.map(({ effective }) => effective.weight)) ?? ''),
      pairs: formatPairs(laidOver),
      resets: false,
      duration,
      reason: (replaced.length === instances.length && shared(replaced.map(({ reason }) => reason))) || '',
    },
    { pairs: mergePairs },
  );
  return { ...form, replaced, laidOver, hasEnd, usual };
}

function bodyOf(
  change: Change,
  { values, changes, replaced, laidOver, usual }: ReturnType<typeof useFields>,
): Body | undefined {
  if (change === 'enable') return { action: change };
  if (values.resets) return { action: change === 'weight' ? 'resetWeight' : 'resetMetadata' };
  if (values.duration === '') return undefined;
  const keep: Schema['OverrideTerm'][] = [];
  if (values.duration === 'kept') keep.push('until');
  if (changes.reason === undefined && replaced.some(({ reason }) => reason)) keep.push('reason');
  const duration = values.duration === 'kept' ? usual : values.duration;
  const terms = {
    action: change,
    duration: duration === 'open' ? undefined : duration,
    reason: values.reason.trim() || undefined,
    keep: keep.length > 0 ? keep : undefined,
  };
  if (change === 'weight') return values.weight === '' ? undefined : { ...terms, weight: Number(values.weight) };
  if (change !== 'metadata') return terms;
  const metadata = parsePairs(values.pairs);
  if (typeof metadata === 'number') return undefined;
  const removeKeys = Object.keys(laidOver).filter((key) => !Object.hasOwn(metadata, key));
  return Object.keys(metadata).length + removeKeys.length > 0 ? { ...terms, metadata, removeKeys } : undefined;
}

/** The fields of a change, and its body; none while the input is wrong. */
export function useChangeForm(change: Change, instances: Instance[]) {
  const t = useMessages(instanceMessages);
  const form = useFields(change, instances);
  const { values, bind, replaced, hasEnd } = form;
  const canReset = (change === 'weight' || change === 'metadata') && (replaced.length > 0 || values.resets);
  const end = formatTime(shared(replaced.map(({ until }) => until)));
  const kept = hasEnd || values.duration === 'kept' ? [{ value: 'kept' as const, label: t.keptEnd }] : [];
  const fields = (
    <>
      {canReset && <Checkbox label={t.reset} {...bind('resets')} />}
      {change !== 'enable' && !values.resets && (
        <>
          {change === 'weight' && (
            <TextField label={t.weight} type="number" min={0} max={10_000} step="any" {...bind('weight')} autoFocus />
          )}
          {change === 'metadata' && <MetadataField {...bind('pairs')} />}
          <DurationField label={t.duration} choices={[...kept, ...choicesOf(t.durations)]} {...bind('duration')} />
          {values.duration === 'kept' && <p className="field-hint">{end ? t.endsAt(end) : t.keepsEnds}</p>}
          <TextField
            label={t.reason}
            hint={t.reasonHint}
            {...bind('reason')}
            autoFocus={change === 'disable' || change === 'quarantine'}
          />
        </>
      )}
    </>
  );
  // The fields began with the one override that is replaced, so the user has seen its end.
  const showsEnd = instances.length === 1 && replaced.length === 1;
  return { body: bodyOf(change, form), fields, showsEnd };
}
