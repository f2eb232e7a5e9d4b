// The keys that differ between two contents. A node reads them, as it does for the command line.
import { useMemo } from 'react';
import { call, type Schema } from '@/api/client';
import { usePreview } from '@/api/preview';
import { useSession } from '@/session/session';
import { type Format, hasKeys, type Name } from '../data';
import { LARGE_CONTENT } from '../text/bytes';

export interface Content {
  content: string;
  format: Format;
}

interface Outcome {
  pending: boolean;
  changes?: Schema['ChangedKeys'];
  /** Why there are no `changes`. Equal contents, and formats without keys, need no reason. */
  obstacle?: Schema['KeyObstacle'] | 'size' | 'failed';
}

export function useChangedKeys({ namespace, group, name }: Name, old: Content | undefined, next: Content): Outcome {
  const { hasEnded } = useSession();
  const { content: after, format: type } = next;
  const { content: before, format } = old ?? next;
  const typeBefore = hasKeys(format) ? format : type;
  const isWanted = hasKeys(type) && before !== after && !hasEnded;
  const isLarge = Math.max(before.length, after.length) > LARGE_CONTENT;
  const hindrance = name.startsWith('cipher-') ? 'encrypted' : isLarge ? 'size' : undefined;
  const { data, error, pending } = usePreview(
    useMemo(() => {
      const input = { query: { namespace, group, name }, body: { before, after, type, typeBefore } };
      return isWanted && !hindrance ? call('POST', 'configuration/changed-keys', input) : undefined;
    }, [isWanted, hindrance, namespace, group, name, before, after, type, typeBefore]),
  );
  if (!isWanted || pending) return { pending };
  const obstacle = hindrance ?? (error ? 'failed' : (data?.obstacleAfter ?? data?.obstacleBefore));
  return obstacle ? { pending, obstacle } : { pending, changes: data };
}
