// Lets the author decide each conflict of a merge.

import { type ReactNode, useState } from 'react';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { choicesOf, Segmented } from '@/ui/fields';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { KeyLabel } from '../keys/KeyLabel';
import { messages } from '../messages';
import type { AttributeChoices, AttributeConflict } from './attributes';
import { useLineReason } from './line-reason';
import type { Choice, MergeOutcome } from './merge-request';

/** The others are decided together. */
const MOST_SHOWN = 50;

interface Props {
  namespace: string;
  outcome: MergeOutcome;
  attributes: AttributeConflict[];
  /** For a merge that is not of a draft with the work of another author. */
  wording?: Pick<typeof messages.en, 'conflictsText' | 'sides' | 'resolutions' | 'backToEditor'>;
  /** The last choice also counts for all further conflicts. */
  onResolved: (choices: Choice[], ofAttributes: AttributeChoices) => void;
  onClose: () => void;
}

export function ConflictDialog({ namespace, outcome, attributes, wording, onResolved, onClose }: Props) {
  const t = { ...useMessages(messages), ...wording };
  const reason = useLineReason(outcome.obstacle);
  const shown = outcome.conflicts.slice(0, MOST_SHOWN);
  const further = outcome.conflictCount - shown.length;
  const count = shown.length + Math.sign(further);
  // Those of the attributes follow those of the content.
  const [choices, setChoices] = useState<(Choice | undefined)[]>(() =>
    Array.from({ length: count + attributes.length }),
  );
  const made = choices.filter((choice) => choice !== undefined);
  const isDecided = made.length === choices.length;
  const choice = (index: number, offered: Choice[], title: string, place?: ReactNode) => (
    <div className="section-header">
      <h3>
        {title}
        {place}
      </h3>
      <Segmented<Choice | ''>
        inline
        label={title}
        choices={choicesOf(t.resolutions).filter(({ value }) => offered.includes(value))}
        value={choices[index] ?? ''}
        onChange={(value) => value && setChoices(choices.map((own, at) => (at === index ? value : own)))}
      />
    </div>
  );
  const footer = (
    <>
      <Button onPress={onClose}>{t.backToEditor}</Button>
      <Button type="submit" variant="primary" disabled={!isDecided}>
        {t.merge}
      </Button>
    </>
  );
  const submit = () =>
    isDecided &&
    onResolved(made.slice(0, count), Object.fromEntries(attributes.map(({ key }, at) => [key, made[count + at]])));
  return (
    <Dialog
      title={t.conflicts(outcome.conflictCount + attributes.length)}
      namespace={namespace}
      size="wide"
      footer={footer}
      onSubmit={submit}
      onClose={onClose}
    >
      <p className="muted">{t.conflictsText}</p>
      {reason && count > 0 && <Banner tone="warning">{t.conflictsByLine(reason)}</Banner>}
      {shown.map((conflict, index) => (
        <div key={index} className="section">
          {choice(
            index,
            conflict.choices,
            t.atLine(conflict.line),
            <>
              {conflict.path && (
                <>
                  {' '}
                  ·{' '}
                  <SafeText mono limit={120}>
                    {conflict.path}
                  </SafeText>
                </>
              )}{' '}
              <KeyLabel label={conflict.label} />
            </>,
          )}
          <Sides conflict={conflict} choice={choices[index]} labels={t.sides} empty={t.noLines} />
        </div>
      ))}
      {further > 0 && choice(shown.length, ['theirs', 'mine'], t.furtherConflicts(further))}
      {attributes.map((conflict, at) => (
        <div key={conflict.key} className="section">
          {choice(count + at, ['theirs', 'mine'], t[conflict.key === 'type' ? 'format' : conflict.key])}
          <Sides conflict={conflict} choice={choices[count + at]} labels={t.sides} empty={t.empty} />
        </div>
      ))}
    </Dialog>
  );
}

interface SidesProps {
  conflict: Record<'base' | 'theirs' | 'mine', string | null | undefined>;
  choice: Choice | undefined;
  labels: typeof messages.en.sides;
  empty: string;
}

function Sides({ conflict, choice, labels, empty }: SidesProps) {
  return (
    <dl className="conflict">
      {(['base', 'theirs', 'mine'] as const).map((side) => (
        <div key={side} data-kept={side !== 'base' && [side, 'both'].includes(choice ?? '')}>
          <dt>{labels[side]}</dt>
          <dd>
            {conflict[side] ? (
              <SafeText mono multiline limit={5_000}>
                {conflict[side]}
              </SafeText>
            ) : (
              <span className="muted">{empty}</span>
            )}
          </dd>
        </div>
      ))}
    </dl>
  );
}
