// Why an instance is in its state, and since when.

import type { ReactNode } from 'react';
import type { Schema } from '@/api/client';
import { authorOf } from '@/features/timeline/EventSentence';
import { timelineMessages } from '@/features/timeline/messages';
import { useMessages } from '@/i18n/messages';
import { ConfigurationLink, nameKey } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { Time } from '@/ui/Time';
import { InstanceState, toneOf } from './instance';
import { instanceMessages } from './messages';
import { whyMessages } from './why-messages';
import './instances.css';

/** A failing health check can see something else without an event. */
export const CHECK_POLL_MS = 15_000;

export function Why({ explanation, children }: { explanation: Schema['InstanceExplanation']; children?: ReactNode }) {
  const t = useMessages(instanceMessages);
  const timeline = useMessages(timelineMessages);
  const why = useMessages(whyMessages);
  const { state, cause, check, called, since, until, reason, by, fetched = [] } = explanation;
  // An instance that responds does listen.
  const advice = check?.type === 'status' ? 'checkClient' : explanation.advice;
  const author = cause !== 'registered' && authorOf(by);
  return (
    <div className={`why tone-${toneOf(state)}`}>
      <div className="why-state">
        <InstanceState state={state} />
        {children}
      </div>
      <p>
        {cause === 'operator' && author ? <SafeText>{t.askedBy(author)}</SafeText> : timeline.explanations[cause]}{' '}
        {check && (check.type === 'status' ? why.checkStatus(check.status) : why.checkFailures[check.type])}{' '}
        {reason && <SafeText>{`“${reason}”`}</SafeText>}{' '}
        {called && state !== 'up' && state !== 'orphaned' && why.calledAnyway}
      </p>
      {fetched.map((change) => (
        <p key={`${nameKey(change)} ${change.version} ${change.time}`}>
          <strong>{why.fetched}</strong> <ConfigurationLink name={change} tab={change.gray ? undefined : 'versions'} />{' '}
          · {change.gray ? why.grayRelease : why.version(change.version)} · <Time value={change.time} exact />
        </p>
      ))}
      {advice && (
        <p>
          <strong>{why.whatToDo}</strong> {why.advice[advice]}
        </p>
      )}
      <p className="muted">
        {t.since} <Time value={since} exact />{' '}
        {since && (
          <>
            (<Time value={since} />)
          </>
        )}
        {until && (
          <>
            {' '}
            · {t.until} <Time value={until} exact />
          </>
        )}
      </p>
    </div>
  );
}
