// Drains a namespace after a dry run, and ends a drain.
import { type ReactNode, useMemo, useState } from 'react';
import { call, type Schema } from '@/api/client';
import { usePreview } from '@/api/preview';
import { useMessages } from '@/i18n/messages';
import { useSession } from '@/session/session';
import { ActionDialog } from '@/ui/ActionDialog';
import { choicesOf, Segmented } from '@/ui/fields';
import { SafeText } from '@/ui/SafeText';
import { Banner, ErrorNotice, Skeleton } from '@/ui/states';
import { RemainingCalls, useDrainedCalls } from './drained-calls';
import { siteMessages } from './messages';

interface Props {
  namespace: string;
  onClose: () => void;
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

export function DrainDialog({ namespace, onClose }: Props): ReactNode {
  const t = useMessages(siteMessages);
  const [duration, setDuration] = useState<keyof typeof t.durations>('4h');
  const { data, error, retry } = usePreview(
    useMemo(
      () => call('PUT', 'drain', { query: { namespace, dryRun: true }, body: { duration } }),
      [namespace, duration],
    ),
  );
  const { data: calls, error: callsError } = useDrainedCalls(namespace);
  return (
    <ActionDialog
      title={t.drain}
      namespace={namespace}
      confirm={t.drain}
      calls={data ? [call('PUT', 'drain', { query: { namespace }, body: { duration } })] : []}
      done={t.drained}
      onClose={onClose}
    >
      <p className="muted">{t.drainHint}</p>
      <Segmented label={t.duration} value={duration} choices={choicesOf(t.durations)} onChange={setDuration} />
      <ErrorNotice error={error ?? callsError} onRetry={retry} />
      {data && calls ? <DryRun calls={calls} /> : !(error || callsError) && <Skeleton />}
    </ActionDialog>
  );
}

export function EndDrainDialog({ namespace, onClose }: Props): ReactNode {
  const t = useMessages(siteMessages);
  return (
    <ActionDialog
      title={t.endDrain}
      namespace={namespace}
      confirm={t.endDrain}
      calls={[call('DELETE', 'drain', { query: { namespace } })]}
      done={t.ended}
      onClose={onClose}
    >
      <p>{t.endHint}</p>
    </ActionDialog>
  );
}
