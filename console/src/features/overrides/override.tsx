// One override: what it does, and the button that ends it.

import { Ban, CircleCheck, CirclePause, Scale, Shield, ShieldAlert, Tags } from 'lucide-react';
import { call } from '@/api/client';
import { fetchAll } from '@/api/paged-list';
import { useMessages } from '@/i18n/messages';
import { formatTime } from '@/i18n/time';
import { useNeeds } from '@/session/session';
import { hostAndPort } from '@/text/address';
import { pairsLine } from '@/text/pairs';
import { ActionDialog } from '@/ui/ActionDialog';
import { StateBadge } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { commonMessages } from '@/ui/messages';
import { Facts } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { ifMatchOf, useShown } from '@/ui/shown';
import { Time } from '@/ui/Time';
import { EndEffect } from './EndEffect';
import { overrideMessages } from './messages';
import { keyOf, type Override, overrideKey } from './override-key';

const BADGES = {
  disabled: { tone: 'warning', icon: CirclePause },
  enabled: { tone: 'neutral', icon: CircleCheck },
  weight: { tone: 'neutral', icon: Scale },
  metadata: { tone: 'neutral', icon: Tags },
  quarantine: { tone: 'warning', icon: Ban },
  guard: { tone: 'neutral', icon: Shield },
  keptList: { tone: 'warning', icon: ShieldAlert },
} as const;

const textOf = (override: Override) =>
  override.weight ?? override.keepFor ?? (override.metadata && pairsLine(override.metadata));

/** All that an override says, in one line. */
export function useOverrideText(): (override: Override) => string {
  const t = useMessages(overrideMessages);
  return (override) =>
    [
      `${t.kinds[override.kind]} ${textOf(override) ?? ''}`.trim(),
      override.until && `${t.until} ${formatTime(override.until)}`,
      override.reason,
      override.by,
    ]
      .filter(Boolean)
      .join(' · ');
}

export function OverrideKind({ override }: { override: Override }) {
  const t = useMessages(overrideMessages);
  const value = textOf(override);
  return (
    <StateBadge {...BADGES[override.kind]}>
      {t.kinds[override.kind]} {value != null && <SafeText limit={200}>{String(value)}</SafeText>}
    </StateBadge>
  );
}

export function Until({ override }: { override: Override }) {
  const t = useMessages(overrideMessages);
  return override.until ? <Time value={override.until} /> : <span className="muted">{t.never}</span>;
}

export function EndButton({ override, onPress }: { override: Override; onPress: () => void }) {
  const t = useMessages(overrideMessages);
  const needs = useNeeds();
  const isForOperators = ['quarantine', 'guard', 'keptList'].includes(override.kind);
  return (
    <Button
      small
      needs={isForOperators ? needs.operate() : needs.write(override.may, override.namespace)}
      onPress={onPress}
    >
      {override.kind === 'disabled' ? t.enable : t.end}
    </Button>
  );
}

export function EndOverrideDialog({ override: first, onClose }: { override: Override; onClose: () => void }) {
  const t = useMessages(overrideMessages);
  const common = useMessages(commonMessages);
  const text = useOverrideText();
  const key = keyOf(first);
  const selector = { namespace: key.namespace, group: key.group, name: key.name };
  const read = async () => {
    const query = { ...selector, ip: key.ip, kind: [key.kind] };
    return (await fetchAll(call('GET', 'overrides', { query }))).find(
      (item) => overrideKey(item) === overrideKey(first),
    );
  };
  const [override, shown] = useShown(first, { read, facts: (each) => [[t.what, text(each)]] });
  return (
    <ActionDialog
      title={t.endTitle}
      namespace={override.namespace}
      confirm={override.kind === 'disabled' ? t.enable : t.end}
      calls={[call('DELETE', 'overrides', { query: { ...key, ...ifMatchOf(override) } })]}
      verify={async () => !(await read())}
      shown={shown}
      done={t.ended}
      onClose={onClose}
    >
      <Facts
        facts={[
          [t.what, <OverrideKind override={override} />],
          [common.service, <SafeText>{override.name ?? t.allServices}</SafeText>],
          key.ip !== undefined && [
            common.address,
            <SafeText mono>{hostAndPort({ ip: key.ip, port: key.port })}</SafeText>,
          ],
          [t.who, <SafeText>{override.by ?? common.unknown}</SafeText>],
          Boolean(override.reason) && [t.why, <SafeText>{override.reason}</SafeText>],
          [t.since, <Time value={override.since} />],
        ]}
      />
      {override.kind === 'disabled' || override.kind === 'quarantine' ? (
        <EndEffect ending={[override]} query={{ ...selector, ip: key.ip ?? '' }} />
      ) : (
        <p>{t.effects[override.kind]}</p>
      )}
    </ActionDialog>
  );
}
