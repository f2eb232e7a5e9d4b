// The steps of a rollout side by side, with the time that is left in the present one.
import { CircleDashed } from 'lucide-react';
import type { Schema } from '@/api/client';
import { language, useMessages } from '@/i18n/messages';
import { formatDuration } from '@/i18n/time';
import { StateBadge } from '@/ui/Badge';
import { Time } from '@/ui/Time';
import { rolloutMessages } from './messages';
import { secondsOf } from './plan';
import { isActive, RolloutState, toneOf } from './rollout';

export function Steps({ rollout }: { rollout: Schema['RolloutStatus'] }) {
  const t = useMessages(rolloutMessages);
  const stage = (number: number, hasBegun: boolean) => {
    if (number === rollout.step) return <RolloutState rollout={rollout} />;
    if (hasBegun) return <StateBadge tone="good">{t.stages.passed}</StateBadge>;
    const later = isActive(rollout) ? 'coming' : 'unreached';
    return (
      <StateBadge tone="neutral" icon={CircleDashed}>
        {t.stages[number < rollout.step ? 'skipped' : later]}
      </StateBadge>
    );
  };
  const { timeLeft, plan } = rollout;
  return (
    <ol className={`rollout-steps tone-${toneOf(rollout)}`} aria-label={t.plan.steps}>
      {rollout.steps.map(({ size, added, beganAt }, index) => (
        <li key={index} aria-current={index + 1 === rollout.step ? 'step' : undefined}>
          <div className="row">
            <strong className="grow">
              {/^\d+$/.test(size)
                ? t.listeners(Number(size))
                : ({ all: t.everybody, each: t.eachApplication }[size] ?? size)}
            </strong>
            {added > 0 && <small className="muted">{t.added(added)}</small>}
          </div>
          {stage(index + 1, Boolean(beganAt))}
          {index + 1 === rollout.step && timeLeft && plan.wait ? (
            <label>
              <small>{t.left(formatDuration(Math.ceil(secondsOf(timeLeft)), language.get()))}</small>
              <progress value={1 - secondsOf(timeLeft) / secondsOf(plan.wait)} />
            </label>
          ) : (
            beganAt && (
              <small className="muted">
                <Time value={beganAt} />
              </small>
            )
          )}
        </li>
      ))}
    </ol>
  );
}
