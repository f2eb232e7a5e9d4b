// Drains a namespace after a dry run, and ends a drain.

import { type ReactNode, useMemo, useState } from 'react';
import { call, type Schema, send } from '@/api/client';
import { usePreview } from '@/api/preview';
import { useMessages } from '@/i18n/messages';
import { formatTime } from '@/i18n/time';
import { useSession } from '@/session/session';
import { ActionDialog } from '@/ui/ActionDialog';
import { DurationField } from '@/ui/DurationField';
import { choicesOf } from '@/ui/fields';
import { SafeText } from '@/ui/SafeText';
import { ifMatchOf, useShown } from '@/ui/shown';
import { Banner, ErrorNotice, Skeleton } from '@/ui/states';
import { RemainingCalls, useDrainedCalls } from './drained-calls';
import { siteMessages } from './messages';

interface Props {
  namespace: string;
  /** Its present drain. */
  drain: Schema['Drain'] | null;
  onClose: () => void;
}

/** `ended` is what to go on with when the namespace has no drain any more. */
function useShownDrain({ namespace, drain }: Props, ended: null | undefined) {
  const t = useMessages(siteMessages);
  return useShown(drain, {
    read: async () => (await send(call('GET', 'drains'))).drains.find((each) => each.namespace === namespace) ?? ended,
    facts: (each) => [[t.drainedUntil, formatTime(each?.until)]],
  });
}

function DryRun({ calls }: { calls: Schema['DrainedCalls'] }): ReactNode {
  const t = useMessages(siteMessages);
  const { cluster } = useSession();
  const { movingCount, stayingCount, ruleCount, instancesHere, instancesThere, sites } = calls;
  return (
    <>
      <Banner tone={stayingCount + ruleCount > 0 ? 'warning' : 'info'}>
        {t.outcome(movingCount, stayingCount)}{' '}
        {movingCount > 0 && <SafeText>{t.exchange(instancesHere, cluster, instancesThere, sites.join(', '))}</SafeText>}
      </Banner>
      <RemainingCalls calls={calls} />
    </>
  );
}

export function DrainDialog(props: Props): ReactNode {
  const { namespace, onClose } = props;
  const [drain, shown] = useShownDrain(props, null);
  const t = useMessages(siteMessages);
  const [duration, setDuration] = useState('4h');
  const { data, error, retry } = usePreview(
    useMemo(
      () => (duration ? call('PUT', 'drain', { query: { namespace, dryRun: true }, body: { duration } }) : undefined),
      [namespace, duration],
    ),
  );
  const { data: calls, error: callsError } = useDrainedCalls(namespace);
  return (
    <ActionDialog
      title={t.drain}
      namespace={namespace}
      confirm={t.drain}
      calls={data ? [call('PUT', 'drain', { query: { namespace, ...ifMatchOf(drain) }, body: { duration } })] : []}
      shown={shown}
      done={t.drained}
      onClose={onClose}
    >
      <p className="muted">{t.drainHint}</p>
      {drain && <p>{`${t.drainedUntil} ${formatTime(drain.until)}`}</p>}
      <DurationField label={t.duration} value={duration} choices={choicesOf(t.durations)} onChange={setDuration} />
      <ErrorNotice error={error ?? callsError} onRetry={retry} />
      {data && calls ? <DryRun calls={calls} /> : duration && !(error || callsError) && <Skeleton />}
    </ActionDialog>
  );
}

export function EndDrainDialog(props: Props): ReactNode {
  const { namespace, onClose } = props;
  const [drain, shown] = useShownDrain(props, undefined);
  const t = useMessages(siteMessages);
  return (
    <ActionDialog
      title={t.endDrain}
      namespace={namespace}
      confirm={t.endDrain}
      calls={[call('DELETE', 'drain', { query: { namespace, ...ifMatchOf(drain) } })]}
      shown={shown}
      done={t.ended}
      onClose={onClose}
    >
      <p>{t.endHint}</p>
    </ActionDialog>
  );
}
