// A node merges two edits by keys. Where it cannot be asked, the console merges their lines.
import { call, type Schema, send } from '@/api/client';
import type { Name } from '../data';
import { LARGE_CONTENT, plainText } from '../text/bytes';
import { conflictsOf, merge, resolve } from '../text/merge';

export type Choice = Schema['MergeChoice'];
export type Edits = Omit<Schema['MergeBody'], 'choices'>;

export interface MergeOutcome extends Omit<Schema['MergeResult'], 'obstacle' | 'unexpected'> {
  /** Why only lines were merged. */
  obstacle?: Schema['MergeResult']['obstacle'] | 'size' | 'failed';
  unexpected?: Schema['ChangedKeys'];
}

/** `choices` are those for the conflicts of `asked`. If the way of merging has changed since, its conflicts come instead. */
export async function mergeEdits(
  { namespace, group, name }: Name,
  edits: Edits,
  asked?: MergeOutcome,
  choices: Choice[] = [],
): Promise<MergeOutcome> {
  if (asked?.obstacle === 'size' || asked?.obstacle === 'failed') return byLines(edits, asked.obstacle, choices);
  if ([edits.base, edits.mine, edits.theirs].some(({ length }) => length > LARGE_CONTENT))
    return byLines(edits, 'size', []);
  const request = call('POST', 'configuration/merge', {
    query: { namespace, group, name },
    body: { ...edits, choices },
  });
  const result = await send(request).catch(() => byLines(edits, 'failed', []));
  const isSame = !asked || JSON.stringify(result.conflicts) === JSON.stringify(asked.conflicts);
  return isSame || result.conflictCount === 0 ? result : { ...result, content: null };
}

function byLines({ base, mine, theirs }: Edits, obstacle: 'size' | 'failed', choices: Choice[]): MergeOutcome {
  const parts = merge(base, mine, theirs);
  const conflicts = conflictsOf(parts);
  let index = 0;
  const next = () => choices[index++] ?? choices.at(-1) ?? 'mine';
  return {
    obstacle,
    content: conflicts.length === 0 || choices.length > 0 ? plainText(resolve(parts, theirs, next)) : null,
    conflictCount: conflicts.length,
    conflicts: conflicts.map((conflict) => ({
      path: null,
      label: null,
      line: conflict.line,
      base: conflict.base.join('\n'),
      mine: conflict.mine.join('\n'),
      theirs: conflict.theirs.join('\n'),
      choices: ['theirs', 'mine', 'both'],
    })),
  };
}
