// Drains a namespace after a dry run, and ends a drain.
import { type ReactNode, useMemo, useState } from 'react';
import { call, type Schema } from '@/api/client';
import { usePreview } from '@/api/preview';
import { useMessages } from '@/i18n/messages';
import { ActionDialog } from '@/ui/ActionDialog';
import { choicesOf, Segmented } from '@/ui/fields';
import { nameKey, QualifiedName } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Banner, ErrorNotice, MissingNodes, Skeleton } from '@/ui/states';
import { Table } from '@/ui/Table';
import { siteMessages } from './messages';

interface Props {
  namespace: string;
  onClose: () => void;
}

function DryRun({ report }: { report: Schema['DrainReport'] }): ReactNode {
  const t = useMessages(siteMessages);
  const common = useMessages(commonMessages);
  const { movingCount, stayingCount, staying, olderReaders } = report;
  return (
    <>
      <Banner tone={stayingCount > 0 ? 'warning' : 'info'}>{t.outcome(movingCount, stayingCount)}</Banner>
      <MissingNodes missing={report.missing} />
      {olderReaders.length > 0 && (
        <Banner tone="warning">
          <SafeText>{t.olderReaders(olderReaders.map((reader) => reader.address).join(', '))}</SafeText>
        </Banner>
      )}
      {staying.length > 0 && (
        <Table
          wrap
          label={t.staying}
          rows={staying}
          rowKey={(row) => nameKey(row.service)}
          footer={stayingCount > staying.length && common.rowCount(staying.length, stayingCount)}
          columns={[
            { header: common.service, cell: (row) => <QualifiedName name={row.service} /> },
            { header: t.reason, cell: (row) => <SafeText>{t.reasons[row.reason](row.clusters.join(', '))}</SafeText> },
          ]}
        />
      )}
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
      <ErrorNotice error={error} onRetry={retry} />
      {data ? <DryRun report={data} /> : !error && <Skeleton />}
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
