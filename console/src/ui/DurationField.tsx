// A duration: one of a few usual ones, or any other.

import { useState } from 'react';
import { useMessages } from '@/i18n/messages';
import { type Choice, choicesOf, Segmented, SelectField, TextField } from './fields';
import { commonMessages } from './messages';
import { reveal } from './states';

const OTHER = 'other';

interface Props {
  label: string;
  choices: Choice<string>[];
  /** That of a choice, or a duration of the API such as `90s`. Empty while the input is incomplete. */
  value: string;
  onChange: (value: string) => void;
}

export function DurationField({ label, choices, value, onChange }: Props) {
  const t = useMessages(commonMessages);
  const [other, setOther] = useState<{ amount: string; unit: keyof typeof t.units }>();
  const type = (next: NonNullable<typeof other>) => {
    setOther(next);
    onChange(/^[1-9]\d*$/.test(next.amount) ? next.amount + next.unit : '');
  };
  const choose = (choice: string) => {
    if (choice === OTHER) return type({ amount: '', unit: 'm' });
    setOther(undefined);
    onChange(choice);
  };
  return (
    <>
      <Segmented
        label={label}
        choices={[...choices, { value: OTHER, label: t.otherDuration }]}
        value={other ? OTHER : value}
        onChange={choose}
      />
      {other && (
        <div className="columns" ref={reveal}>
          <TextField
            label={t.amount}
            type="number"
            min={1}
            value={other.amount}
            onChange={(amount) => type({ ...other, amount })}
          />
          <SelectField
            label={t.unit}
            choices={choicesOf(t.units)}
            value={other.unit}
            onChange={(unit) => type({ ...other, unit })}
          />
        </div>
      )}
    </>
  );
}
