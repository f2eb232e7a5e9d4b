// In a review: whom a change reaches, by application.

import { useQuery } from '@tanstack/react-query';
import { Radio } from 'lucide-react';
import { call } from '@/api/client';
import { fetchAll, MAX_ROWS } from '@/api/paged-list';
import { openRolloutOf, useRollouts } from '@/features/rollouts/rollout';
import { formatNumber, useMessages } from '@/i18n/messages';
import { StateBadge } from '@/ui/Badge';
import { SafeText } from '@/ui/SafeText';
import { totalOf, useListenerCounts } from '../Delivery';
import { type Name, useConfiguration } from '../data';
import { messages } from '../messages';
import { type Concerned, isReached, staying } from './audience';

const MOST_NAMED = 6;
const POLL_MS = 15_000;

export function Reach({ name, concerned, isUnread }: { name: Name; concerned: Concerned; isUnread?: boolean }) {
  const t = useMessages(messages);
  const counts = useListenerCounts(name);
  const rollouts = useRollouts(name.namespace).data;
  // What opens a review has usually read the configuration.
  const gray = useConfiguration(name, Boolean(isUnread)).data?.gray ?? [];
  const present = staying(concerned, gray, Boolean(openRolloutOf(name, rollouts)));
  const { data: listeners } = useQuery({
    queryKey: ['configuration/listeners', name, 'all'],
    queryFn: () => fetchAll(call('GET', 'configuration/listeners', { query: name })),
    refetchInterval: POLL_MS,
  });
  if (!counts || !listeners || !rollouts) {
    return (
      <StateBadge tone="neutral" icon={Radio}>
        {t.listenersUnknown}
      </StateBadge>
    );
  }
  const reached = listeners.filter((listener) => isReached(listener, concerned, present));
  const byApplication = new Map<string, number>();
  for (const { application, ip } of reached)
    byApplication.set(application || ip, (byApplication.get(application || ip) ?? 0) + 1);
  const named = [...byApplication]
    .sort((a, b) => b[1] - a[1])
    .map(([application, count]) => (count > 1 ? `${application} ×${formatNumber(count)}` : application));
  const isCut = listeners.length >= MAX_ROWS;
  const silent = isCut ? [] : (concerned.gray?.[0]?.ips.filter((ip) => !listeners.some((one) => one.ip === ip)) ?? []);
  const missing = counts.missing.map((member) => member.node).join(', ');
  const denied = reached.filter(({ state }) => state === 'secretsDenied').length;
  const parts = [
    isCut
      ? t.reachesAtLeast(reached.length, totalOf(counts))
      : listeners.length > 0
        ? t.reaches(reached.length, listeners.length)
        : t.listenerCount(0),
    named.slice(0, MOST_NAMED).join(', ') +
      (named.length > MOST_NAMED ? t.otherApplications(named.length - MOST_NAMED) : ''),
    denied > 0 && t.secretsDenied(denied),
    silent.length > 0 && t.nobodyAt(silent.join(', ')),
    missing && t.without(missing),
  ];
  return (
    <StateBadge tone={missing || denied > 0 || silent.length > 0 ? 'warning' : 'neutral'} icon={Radio}>
      <SafeText>{parts.filter(Boolean).join(' · ')}</SafeText>
    </StateBadge>
  );
}
