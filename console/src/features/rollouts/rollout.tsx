// Reading rollouts, and their states in words.

import { useQuery } from '@tanstack/react-query';
import { CirclePause, Footprints } from 'lucide-react';
import { call, type Schema, send } from '@/api/client';
import { fetchAll } from '@/api/paged-list';
import { useMessages } from '@/i18n/messages';
import { StateBadge, type Tone } from '@/ui/Badge';
import { nameKey, nameOf } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { rolloutMessages } from './messages';

export type Rollout = Schema['Rollout'];

const BADGES = {
  running: { tone: 'info', icon: Footprints },
  paused: { tone: 'warning', icon: CirclePause },
  watching: { tone: 'info' },
  promoted: { tone: 'good' },
  withdrawn: { tone: 'bad' },
  aborted: { tone: 'neutral' },
  superseded: { tone: 'warning' },
} as const;

export const fetchRollouts = (namespace?: string) => fetchAll(call('GET', 'rollouts', { query: { namespace } }));

/** Its content is a gray release. */
export const isGray = (rollout: Rollout | undefined) => rollout?.state === 'running' || rollout?.state === 'paused';

export const isActive = (rollout: Rollout) => isGray(rollout) || rollout.state === 'watching';

export function openRolloutOf(name: Schema['Name'], all: Rollout[] | undefined): Rollout | undefined {
  return all?.find((each) => isGray(each) && nameKey(each) === nameKey(name));
}

export function useRollouts(namespace?: string) {
  return useQuery({
    queryKey: ['rollouts', namespace],
    queryFn: () => fetchRollouts(namespace),
    meta: { live: ({ kind }) => kind.startsWith('rollout') },
    // Counts change without an event.
    refetchInterval: ({ state }) => (state.data?.some(isActive) ? 3_000 : false),
  });
}

export function useRolloutContent(rollout: Rollout) {
  const query = nameOf(rollout);
  return useQuery({
    queryKey: ['rollout/content', query, rollout.id],
    queryFn: ({ signal }) => send(call('GET', 'rollout/content', { query }), signal),
    staleTime: 'static',
  });
}

export function useRolloutAttributes(rollout: Rollout) {
  const query = nameOf(rollout);
  return useQuery({
    queryKey: ['rollout/attributes', query, rollout.id],
    queryFn: ({ signal }) => send(call('GET', 'rollout/attributes', { query }), signal),
    staleTime: 'static',
  });
}

export function toneOf({ state, finding }: Rollout): Tone {
  const hasAlarm = state === 'promoted' && finding && finding.cause !== 'operator';
  return hasAlarm ? 'bad' : BADGES[state].tone;
}

export function RolloutState({ rollout }: { rollout: Rollout }) {
  const t = useMessages(rolloutMessages);
  return (
    <StateBadge {...BADGES[rollout.state]} tone={toneOf(rollout)}>
      {t.states[rollout.state]}
    </StateBadge>
  );
}

export function Cause({ finding: { cause, subject, message } }: { finding: Schema['RolloutFinding'] }) {
  const t = useMessages(rolloutMessages);
  const words = t.causes[cause] ?? message;
  return <SafeText limit={300}>{subject ? t.at(words, subject) : words}</SafeText>;
}
