// Reading rollouts, and their states in words.

import { useQuery } from '@tanstack/react-query';
import { CirclePause, Footprints } from 'lucide-react';
import { call, type Schema, send } from '@/api/client';
import { fetchAll } from '@/api/paged-list';
import { fileIn } from '@/features/changes/files';
import { useMessages } from '@/i18n/messages';
import { StateBadge, type Tone } from '@/ui/Badge';
import { nameOf } from '@/ui/links';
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

/** The last one of a configuration. The list names a set after its first file; the result is about `name`. */
export function rolloutOf(name: Schema['Name'], all: Rollout[] | undefined): Rollout | undefined {
  const rollout = all?.find((each) => fileIn(each, name));
  const file = rollout && fileIn(rollout, name);
  return file && { ...rollout, ...nameOf(file), baseVersion: file.baseVersion, md5: file.md5 ?? '' };
}

export function openRolloutOf(name: Schema['Name'], all: Rollout[] | undefined): Rollout | undefined {
  return rolloutOf(name, all?.filter(isGray));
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

/** Of one file. That of a removal is empty. */
export function useRolloutContent({ id }: Rollout, file: Schema['RolloutFile']) {
  const query = nameOf(file);
  return useQuery({
    queryKey: ['rollout/content', query, id],
    queryFn: ({ signal }) => (file.md5 ? send(call('GET', 'rollout/content', { query }), signal) : { id, content: '' }),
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
