// Why a merge knows only lines, in words.
import { useMessages } from '@/i18n/messages';
import { keyMessages } from '../keys/messages';
import { messages } from '../messages';
import type { MergeOutcome } from './merge-request';

export function useLineReason(obstacle: MergeOutcome['obstacle']): string | undefined {
  const [t, { obstacles }] = [useMessages(messages), useMessages(keyMessages)];
  return obstacle ? { ...obstacles, ...t.unmerged }[obstacle] : undefined;
}
