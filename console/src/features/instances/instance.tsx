// What names an instance, and its state as a badge.
import { Link } from '@tanstack/react-router';
import { Ban, CirclePause } from 'lucide-react';
import type { QueryOf, Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { hostAndPort, ipIn } from '@/text/address';
import { StateBadge, Tag } from '@/ui/Badge';
import { nameKey, nameOf } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { instanceMessages } from './messages';

export type Instance = Schema['InstanceInfo'];
export type InstanceKey = Schema['InstanceKey'];
export type InstanceAddress = Pick<InstanceKey, 'ip' | 'port' | 'cluster'>;

export function keyOf(instance: InstanceKey): InstanceKey {
  return { ...nameOf(instance), ip: instance.ip, port: instance.port, cluster: instance.cluster };
}

/** The value of the parameter `instance`, which opens the drawer. */
export const addressParam = ({ ip, port, cluster }: InstanceAddress) => `${ip}:${port}@${cluster}`;

export function parseAddressParam(text: string | undefined): InstanceAddress | undefined {
  const [, ip, port, cluster] = /^(.+?):(\d{1,5})@(.+)$/s.exec(text ?? '') ?? [];
  return ip && cluster ? { ip, port: Number(port), cluster } : undefined;
}

export const rowKeyOf = (instance: InstanceKey) => nameKey(instance) + addressParam(instance);

/** One field filters by address or network, by a pair of metadata, or by any text. */
export function filterOf(typed: string | undefined): Pick<QueryOf<'instances'>, 'ip' | 'metadata' | 'text'> {
  const text = typed?.trim() || undefined;
  if (text && ipIn(text) === text) return { ip: text };
  return text && /^[^=]+=./.test(text) ? { metadata: [text] } : { text };
}

const BADGES = {
  healthy: { tone: 'good' },
  unhealthy: { tone: 'bad' },
  disabled: { tone: 'warning', icon: CirclePause },
  quarantined: { tone: 'warning', icon: Ban },
  gone: { tone: 'bad' },
  weightless: { tone: 'warning' },
  orphaned: { tone: 'warning' },
} as const;

export function toneOf(state: Schema['InstanceStatus'] | Schema['ExplainedState']) {
  return BADGES[state === 'up' ? 'healthy' : state].tone;
}

export function InstanceState({ state }: { state: Schema['InstanceStatus'] | Schema['ExplainedState'] }) {
  const t = useMessages(instanceMessages);
  const name = state === 'up' ? 'healthy' : state;
  return <StateBadge {...BADGES[name]}>{{ ...t.states, ...t.otherStates }[name]}</StateBadge>;
}

/** Opens the drawer of the instance on the page of its service. With `here`, the filters of that page stay. */
export function InstanceLink({ instance, here }: { instance: InstanceKey & { mirrored?: boolean }; here?: boolean }) {
  const t = useMessages(instanceMessages);
  const search = { ...nameOf(instance), instance: addressParam(instance) };
  return (
    <>
      <Link to="/service" search={(current) => (here ? { ...current, ...search } : search)} resetScroll={!here}>
        <SafeText mono limit={200}>
          {hostAndPort(instance)}
        </SafeText>
      </Link>
      {instance.mirrored && <Tag>{t.mirrored}</Tag>}
    </>
  );
}
