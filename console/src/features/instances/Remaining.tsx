// What a change leaves, as the node counts it in a dry run: the usable instances, and the overrides that last longer.

import { useMemo } from 'react';
import { call, type Schema } from '@/api/client';
import { type Preview, usePreview } from '@/api/preview';
import { FallbackRule, Lending } from '@/features/fallbacks/rules';
import { useOverrideText } from '@/features/overrides/override';
import { useMessages } from '@/i18n/messages';
import { hostAndPort } from '@/text/address';
import { Checkbox } from '@/ui/fields';
import { nameKey, QualifiedName } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { type Instance, keyOf } from './instance';
import { instanceMessages } from './messages';

const MOST_NAMED = 20;

type Body = Schema['InstanceChange'];
type Effect = Preview<Schema['TouchedInstances']>;

/** The dry run of a change. Its reason does not count, so typing one asks nothing again. */
export function useEffectOf(instances: Instance[], body: Body | undefined): Effect {
  const terms = body && JSON.stringify({ ...body, reason: undefined, shorten: undefined });
  const request = useMemo(() => {
    if (!terms) return undefined;
    const change: Body = JSON.parse(terms);
    return call('PATCH', 'instances', { body: { ...change, instances: instances.map(keyOf), dryRun: true } });
  }, [instances, terms]);
  return usePreview(request);
}

export function Remaining({ effect: { data, error } }: { effect: Effect }) {
  const t = useMessages(instanceMessages);
  if (error) return <Banner tone="warning">{t.notChecked}</Banner>;
  const all = data?.remaining ?? [];
  const emptied = all.filter(({ before, usable }) => before > 0 && usable === 0);
  const only = all.length === 1 ? all[0] : undefined;
  if (emptied.length === 0)
    return all.length > 0 && <p>{t.leaves(Math.min(...all.map((it) => it.usable)), all.length)}</p>;
  if (only) {
    return (
      <>
        <Banner tone="warning">{t.leavesNone}</Banner>
        <FallbackRule service={only.service} instances={only.before} />
        <Lending service={only.service} instances={only.before} />
      </>
    );
  }
  return (
    <Banner tone="warning">
      <p>{t.leavesNoneOf}</p>
      {emptied.slice(0, MOST_NAMED).map(({ service }) => (
        <p key={nameKey(service)}>
          <QualifiedName name={service} />
        </p>
      ))}
      {emptied.length > MOST_NAMED && <p>+{emptied.length - MOST_NAMED}</p>}
    </Banner>
  );
}

interface KeptProps {
  kept: Schema['OverrideInfo'][];
  shortens: boolean;
  onChange: (shortens: boolean) => void;
}

/** The overrides that last longer than the change. They stay, unless the user insists. */
export function Kept({ kept, shortens, onChange }: KeptProps) {
  const t = useMessages(instanceMessages);
  const text = useOverrideText();
  const lines = kept.map((it) => `${it.name} · ${hostAndPort({ ip: it.ip ?? '', port: it.port ?? 0 })} · ${text(it)}`);
  return (
    <Banner tone="warning">
      <p>{t.lastLonger}</p>
      {[...new Set(lines.slice(0, MOST_NAMED))].map((line) => (
        <p key={line}>
          <SafeText>{line}</SafeText>
        </p>
      ))}
      {lines.length > MOST_NAMED && <p>+{lines.length - MOST_NAMED}</p>}
      <Checkbox label={t.shorten} value={shortens} onChange={onChange} />
    </Banner>
  );
}
