// Lets the author decide each conflict of a merge.
import { useState } from 'react';
import { useMessages } from '@/i18n/messages';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { choicesOf, Segmented } from '@/ui/fields';
import { SafeText } from '@/ui/SafeText';
import { messages } from '../messages';
import type { Conflict, Resolution } from '../text/merge';

/** The others are decided together. */
const MOST_SHOWN = 50;

interface Props {
  namespace: string;
  conflicts: Conflict[];
  onResolved: (choose: (conflict: Conflict) => Resolution) => void;
  onClose: () => void;
}

export function ConflictDialog({ namespace, conflicts, onResolved, onClose }: Props) {
  const t = useMessages(messages);
  const [choices, setChoices] = useState<ReadonlyMap<Conflict | 'further', Resolution>>(new Map());
  const shown = conflicts.slice(0, MOST_SHOWN);
  const further = conflicts.length - shown.length;
  const isDecided = choices.size === shown.length + Math.sign(further);
  const choice = (key: Conflict | 'further', title: string, path?: string) => (
    <div className="section-header">
      <h3>
        {title}
        {path && (
          <>
            {' '}
            ·{' '}
            <SafeText mono limit={120}>
              {path}
            </SafeText>
          </>
        )}
      </h3>
      <Segmented<Resolution | ''>
        inline
        label={title}
        choices={choicesOf(t.resolutions)}
        value={choices.get(key) ?? ''}
        onChange={(value) => value && setChoices(new Map(choices).set(key, value))}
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
  const submit = () => isDecided && onResolved((conflict) => choices.get(conflict) ?? choices.get('further') ?? 'both');
  return (
    <Dialog
      title={t.conflicts(conflicts.length)}
      namespace={namespace}
      size="wide"
      footer={footer}
      onSubmit={submit}
      onClose={onClose}
    >
      <p className="muted">{t.conflictsText}</p>
      {shown.map((conflict, index) => (
        <div key={index} className="section">
          {choice(conflict, t.atLine(conflict.line), conflict.key)}
          <dl className="conflict">
            {(['base', 'theirs', 'mine'] as const).map((side) => (
              <div key={side} data-kept={side !== 'base' && [side, 'both'].includes(choices.get(conflict) ?? '')}>
                <dt>{t.sides[side]}</dt>
                <dd>
                  {conflict[side].length > 0 ? (
                    <SafeText mono multiline limit={5_000}>
                      {conflict[side].join('\n')}
                    </SafeText>
                  ) : (
                    <span className="muted">{t.noLines}</span>
                  )}
                </dd>
              </div>
            ))}
          </dl>
        </div>
      ))}
      {further > 0 && choice('further', t.furtherConflicts(further))}
    </Dialog>
  );
}
