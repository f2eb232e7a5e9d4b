// What a dialog shows of the thing that it changes. If that is outdated, the dialog shows the new state and asks again.

import { type ReactNode, useState } from 'react';
import type { ChangeCheck } from '@/api/action';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { commonMessages } from './messages';
import { Facts } from './Page';
import { SafeText } from './SafeText';
import { Banner, reveal } from './states';

/** The `ifMatch` of a thing that must not exist. */
export const ABSENT = 'none';
const MOST_DIFFERENCES = 20;

/** A label, and a value as text. */
export type Fact = [string, string | number | null | undefined];

/** The prop `shown` of an `ActionDialog`. */
export interface Shown extends ChangeCheck {
  isGone?: boolean;
  question: ReactNode;
}

interface Options<T> {
  /** Gives `undefined` when nothing is left to change. */
  read: (former: T) => Promise<T | undefined>;
  facts: (value: T) => Fact[];
  checksFirst?: boolean;
  /** The text of the question, where the thing need not have changed. */
  text?: (value: T) => string | undefined;
}

/** The condition that a thing is as it was read; with `null`, that there is none. */
export function ifMatchOf(thing: Pick<Schema['Switch'], 'etag'> | null): { ifMatch?: string } {
  return { ifMatch: thing ? (thing.etag ?? undefined) : ABSENT };
}

/** Holds `first` still, whatever the page reads meanwhile, until the user is asked again. */
export function useShown<T>(first: T, { read, facts, checksFirst, text }: Options<T>): [T, Shown] {
  const t = useMessages(commonMessages);
  const [state, setState] = useState<{ value: T; former?: T; isGone?: boolean; round: number }>({
    value: first,
    round: 0,
  });
  const { value, former, isGone, round } = state;
  const recheck = async (isRefused: boolean) => {
    const now = await read(value);
    if (now === undefined) setState({ value, isGone: true, round: round + 1 });
    else if (isRefused || differences(facts(value), facts(now)).length > 0)
      setState({ value: now, former: value, round: round + 1 });
    else return false;
    return true;
  };
  const found = former === undefined ? [] : differences(facts(former), facts(value));
  const question = round > 0 && (
    <Question key={round} text={isGone ? t.goneMeanwhile : text?.(value)}>
      {found.length > 0 && <Differences found={found} />}
    </Question>
  );
  return [value, { recheck, checksFirst, isGone, question }];
}

type Difference = [label: string, before: string, now: string];

function differences(before: Fact[], now: Fact[]): Difference[] {
  const texts = (facts: Fact[]) => new Map(facts.map(([label, value]) => [label, String(value ?? '')]));
  const [old, present] = [texts(before), texts(now)];
  return [...new Set([...old.keys(), ...present.keys()])]
    .map((label): Difference => [label, old.get(label) ?? '', present.get(label) ?? ''])
    .filter(([, from, to]) => from !== to);
}

function Differences({ found }: { found: Difference[] }) {
  const fact = ([label, before, now]: Difference): [string, ReactNode] => [
    label,
    <>
      <SafeText limit={500}>{before || '–'}</SafeText> → <SafeText limit={500}>{now || '–'}</SafeText>
    </>,
  ];
  return (
    <>
      <Facts facts={found.slice(0, MOST_DIFFERENCES).map(fact)} />
      {found.length > MOST_DIFFERENCES && <p>+{found.length - MOST_DIFFERENCES}</p>}
    </>
  );
}

/** Give it a new key for each time that it is asked. */
export function Question({ text, children }: { text?: string; children?: ReactNode }) {
  const t = useMessages(commonMessages);
  return (
    <div ref={reveal} role="alert">
      <Banner tone="warning">
        <p>{text ?? t.changedMeanwhile}</p>
        {children}
      </Banner>
    </div>
  );
}
