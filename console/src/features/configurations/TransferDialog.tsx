// An import or a clone: first a dry run that shows what would happen, then the report of what has.

import { type ReactNode, useMemo, useState } from 'react';
import type { Schema } from '@/api/client';
import { ManagedBadge } from '@/features/configuration/Managed';
import { Reach } from '@/features/configuration/review/Reach';
import { RolloutNotice } from '@/features/configuration/review/RolloutNotice';
import { ProposalField, RuleFields } from '@/features/configuration/review/RuleFields';
import { proposalMessages } from '@/features/proposals/messages';
import { refusalText } from '@/i18n/error-details';
import { warningsText } from '@/i18n/findings';
import { formatNumber, language, useMessages } from '@/i18n/messages';
import { visible } from '@/text/visible';
import { ActionDialog } from '@/ui/ActionDialog';
import { StateBadge, type Tone } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { choicesOf, Segmented, TextField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Question } from '@/ui/shown';
import { Banner, Empty, ErrorNotice, Skeleton } from '@/ui/states';
import { Table } from '@/ui/Table';
import { messages } from './messages';
import { type TransferOptions, type TransferSource, useTransfer } from './use-transfer';

type Report = Schema['TransferReport'];
type Outcome = Schema['TransferOutcome'];
type Item = Schema['TransferredItem'];

/** In the order in which the user must know them. */
const TONES: Record<Outcome, Tone> = {
  refused: 'bad',
  overwritten: 'warning',
  created: 'good',
  skipped: 'neutral',
  unchanged: 'neutral',
};
const OUTCOMES = Object.keys(TONES) as Outcome[];
/** For more configurations, nobody asks all members for the listeners of each. */
const MOST_WITH_LISTENERS = 20;

interface Props extends TransferSource {
  title: string;
  verb: string;
  onClose: () => void;
  children: ReactNode;
}

export function TransferDialog({ title, verb, onClose, children, ...source }: Props) {
  const [t, proposals] = [useMessages(messages), useMessages(proposalMessages)];
  const [policy, setPolicy] = useState<TransferOptions['policy']>('skip');
  const [report, setReport] = useState<Report>();
  const [note, setNote] = useState('');
  const { rules, risks, choice, preview, writes, proposalCount, calls } = useTransfer(
    source,
    policy,
    note.trim() || undefined,
  );
  const [round, setRound] = useState(0);
  const recheck = async (isRefused: boolean) => {
    if (isRefused) {
      preview.retry();
      setRound(round + 1);
    }
    return isRefused;
  };
  const [{ namespace }, { asProposal }] = [source, choice];
  if (report) {
    return (
      <Dialog
        title={title}
        namespace={namespace}
        size="wide"
        onClose={onClose}
        footer={
          <Button variant="primary" autoFocus onPress={onClose}>
            {t.done}
          </Button>
        }
      >
        <ReportView report={report} />
      </Dialog>
    );
  }
  const action = asProposal ? proposals.propose : verb;
  const listeners = ({ group, name, outcome }: Item) =>
    outcome === 'overwritten' &&
    writes.length > 0 &&
    writes.length <= MOST_WITH_LISTENERS && (
      <p>
        <Reach isUnread name={{ namespace, group, name }} concerned={{ formal: true }} />{' '}
        <ManagedBadge name={{ namespace, group, name }} />
      </p>
    );
  return (
    <ActionDialog
      title={title}
      namespace={namespace}
      size="wide"
      calls={calls}
      shown={{ recheck, question: round > 0 && <Question key={round} /> }}
      done={asProposal ? proposals.opened : undefined}
      confirm={writes.length > 0 && !asProposal ? t.confirmWith(verb, writes.length) : action}
      danger={!asProposal && writes.some(({ outcome }) => outcome === 'overwritten')}
      onDone={([answer]) => (answer && 'items' in answer ? setReport(answer) : onClose())}
      onClose={onClose}
    >
      <div className="transfer-fields">
        {children}
        <Segmented label={t.policy} choices={choicesOf(t.policies)} value={policy} onChange={setPolicy} />
      </div>
      <ErrorNotice
        error={preview.error}
        explain={({ detail }) => (detail?.code === 'noZip' ? t.noZip : undefined)}
        onRetry={preview.retry}
      />
      {writes.length > 0 && <RolloutNotice name={writes} concerned={{ formal: true, asProposal }} />}
      {preview.data ? (
        <div aria-busy={preview.pending} className="stack">
          <ReportView report={preview.data} detail={listeners} />
        </div>
      ) : (
        preview.pending && <Skeleton />
      )}
      {!asProposal && risks.field}
      <ProposalField choice={choice} count={proposalCount} />
      {proposalCount === 1 && writes.length > 1 && <p className="muted">{proposals.allInOne(writes.length)}</p>}
      {asProposal && <TextField label={t.note} maxLength={1_000} value={note} onChange={setNote} />}
      <RuleFields rules={rules} />
    </ActionDialog>
  );
}

function ReportView({
  report: { items, unrecognized, dryRun },
  detail,
}: {
  report: Report;
  detail?: (item: Item) => ReactNode;
}) {
  const t = useMessages(messages);
  const common = useMessages(commonMessages);
  const chosen = language.use();
  const words = dryRun ? t.planned : t.outcomes;
  const title = dryRun ? t.preview : t.result;
  const groups = useMemo(() => {
    const numbered = items.map((item, index) => ({ ...item, key: String(index) }));
    return OUTCOMES.map((outcome) => ({ outcome, rows: numbered.filter((item) => item.outcome === outcome) })).filter(
      ({ rows }) => rows.length > 0,
    );
  }, [items]);
  const counts = groups.map(({ outcome, rows }) => (
    <StateBadge key={outcome} tone={TONES[outcome]}>{`${words[outcome]} ${formatNumber(rows.length)}`}</StateBadge>
  ));
  return (
    <>
      <Section
        title={title}
        actions={
          <div className="transfer-counts" role="status">
            {counts}
          </div>
        }
      >
        {items.length === 0 ? (
          <Empty title={t.nothingInFile} />
        ) : (
          <Table
            label={title}
            wrap
            rows={groups.flatMap(({ rows }) => rows)}
            rowKey={(row) => row.key}
            columns={[
              {
                header: t.dataId,
                cell: (row) => (
                  <>
                    <SafeText limit={300}>{row.name}</SafeText>
                    {detail?.(row)}
                    {row.reason && (
                      <p className="field-error">
                        <SafeText limit={500}>
                          {refusalText({ message: row.reason, detail: row.detail }, chosen) ??
                            warningsText(row.warnings ?? [], chosen) ??
                            row.reason}
                        </SafeText>
                      </p>
                    )}
                  </>
                ),
              },
              {
                header: common.group,
                width: 200,
                secondary: true,
                cell: (row) => (
                  <SafeText mono limit={200}>
                    {row.group}
                  </SafeText>
                ),
              },
              {
                header: t.result,
                width: 130,
                cell: (row) => <StateBadge tone={TONES[row.outcome]}>{words[row.outcome]}</StateBadge>,
              },
            ]}
          />
        )}
      </Section>
      {unrecognized.length > 0 && (
        <Banner tone="warning">
          <p>{t.unrecognized(unrecognized.length)}</p>
          <SafeText multiline limit={2_000}>
            {unrecognized.map(visible).join('\n')}
          </SafeText>
        </Banner>
      )}
    </>
  );
}
