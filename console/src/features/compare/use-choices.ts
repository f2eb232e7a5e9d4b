// What can be taken over, key by key or line by line, and the content that comes of the user's choice.

import { useMemo, useState } from 'react';
import { call, type Schema } from '@/api/client';
import { usePreview } from '@/api/preview';
import type { Format, Name } from '@/features/configuration/data';
import { useChangedKeys } from '@/features/configuration/keys/use-changed-keys';
import { withBytesOf } from '@/features/configuration/text/bytes';
import { changesFrom, takeOver } from '@/features/configuration/text/take-over';
import { useMessages } from '@/i18n/messages';
import { messages } from './messages';

export interface Choice {
  id: string;
  label: string;
  place?: Schema['DifferenceLabel'];
  before: string | null | undefined;
  after: string | null | undefined;
}

export type Unit = 'key' | 'line';

const NOTHING: ReadonlySet<string> = new Set();
const PAUSE_MS = 100;

/** Nothing is chosen at first. Keys need a `type` that both contents have. */
export function useChoices(name: Name, type: Format | undefined, source: string, target: string) {
  const t = useMessages(messages);
  const [wantedUnit, setUnit] = useState<Unit>('key');
  const [chosen, setChosen] = useState(NOTHING);
  const { namespace, group, name: dataId } = name;
  const request = useMemo(
    () =>
      type && wantedUnit === 'key' && chosen.size > 0
        ? call('POST', 'configuration/take-over', {
            query: { namespace, group, name: dataId },
            body: { content: target, source, type, keys: [...chosen] },
          })
        : undefined,
    [namespace, group, dataId, type, wantedUnit, source, target, chosen],
  );
  const byKey = usePreview(request, PAUSE_MS);
  const format = type ?? 'text';
  const { changes, obstacle, pending } = useChangedKeys(name, { content: target, format }, { content: source, format });
  const hasNoKeys = !pending && !changes?.keyCount;
  const unit = hasNoKeys ? 'line' : wantedUnit;
  // A selector names an item or a document by its position, which another version may give to another one.
  const [chosenIn, setChosenIn] = useState(target);
  if (chosenIn !== target) {
    setChosenIn(target);
    if (unit === 'key') setChosen(new Set([...chosen].filter((selector) => !/^#|\[/.test(selector))));
  }
  if (unit !== wantedUnit) {
    setUnit(unit);
    setChosen(NOTHING);
  }
  const lines = useMemo(() => (unit === 'line' ? changesFrom(source, target) : []), [unit, source, target]);
  const keyContent = byKey.pending ? undefined : byKey.data?.content;
  const content = useMemo(() => {
    if (unit === 'line')
      return takeOver(
        source,
        target,
        lines.filter(({ id }) => chosen.has(id)),
      );
    return keyContent == null || chosen.size === 0 ? target : withBytesOf(target, keyContent);
  }, [unit, source, target, lines, chosen, keyContent]);
  const choices: Choice[] =
    unit === 'line'
      ? lines.map(({ id, fromA, before, after }) => ({ id, label: t.line(fromA + 1), before, after }))
      : (changes?.keys.map(({ selector, path, before, after, ...place }) => ({
          id: selector,
          label: path,
          place,
          before,
          after,
        })) ?? []);
  return {
    unit,
    setUnit(next: Unit) {
      setUnit(next);
      setChosen(NOTHING);
    },
    mayChooseUnit: !hasNoKeys,
    obstacle,
    choices,
    /** Keys that differ beyond those that the node lists. */
    unlisted: unit === 'key' ? (changes?.keyCount ?? 0) - choices.length : 0,
    chosen,
    setChosen,
    content,
    /** The chosen keys cannot change without others. */
    isEntangled: chosen.size > 0 && keyContent === null,
    error: byKey.error,
    retry: byKey.retry,
  };
}
