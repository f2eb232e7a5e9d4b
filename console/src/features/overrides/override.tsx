// One override: what it does, and the button that ends it.
import { Ban, CircleCheck, CirclePause, Scale, Shield, ShieldAlert, Tags } from 'lucide-react';
import { call, type Schema, send } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { useNeeds } from '@/session/session';
import { hostAndPort } from '@/text/address';
import { formatPairs } from '@/text/pairs';
import { ActionDialog } from '@/ui/ActionDialog';
import { StateBadge } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { commonMessages } from '@/ui/messages';
import { Facts } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Time } from '@/ui/Time';
import { overrideMessages } from './messages';

export type Override = Schema['OverrideInfo'];

const BADGES = {
  disabled: { tone: 'warning', icon: CirclePause },
  enabled: { tone: 'neutral', icon: CircleCheck },
  weight: { tone: 'neutral', icon: Scale },
  metadata: { tone: 'neutral', icon: Tags },
  quarantine: { tone: 'warning', icon: Ban },
  guard: { tone: 'neutral', icon: Shield },
  keptList: { tone: 'warning', icon: ShieldAlert },
} as const;

function keyOf({ namespace, group, name, ip, port, cluster, kind }: Override) {
  return {
    namespace,
    group: group ?? undefined,
    name: name ?? undefined,
    ip: ip ?? undefined,
    port: port ?? undefined,
    cluster: cluster ?? undefined,
    kind,
  };
}

export const overrideKey = (override: Override) => JSON.stringify(keyOf(override));

export function OverrideKind({ override }: { override: Override }) {
  const t = useMessages(overrideMessages);
  const value =
    override.weight ?? override.keepFor ?? (override.metadata && formatPairs(override.metadata).replaceAll('\n', ', '));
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

export function EndOverrideDialog({ override, onClose }: { override: Override; onClose: () => void }) {
  const t = useMessages(overrideMessages);
  const common = useMessages(commonMessages);
  const key = keyOf(override);
  const hasEnded = async () => {
    const query = { namespace: key.namespace, group: key.group, name: key.name, ip: key.ip, kind: [key.kind] };
    const { items } = await send(call('GET', 'overrides', { query }));
    return !items.some((item) => overrideKey(item) === overrideKey(override));
  };
  return (
    <ActionDialog
      title={t.endTitle}
      namespace={override.namespace}
      confirm={override.kind === 'disabled' ? t.enable : t.end}
      calls={[call('DELETE', 'overrides', { query: key })]}
      verify={hasEnded}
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
      <p>{t.effects[override.kind]}</p>
    </ActionDialog>
  );
}
