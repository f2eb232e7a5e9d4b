// Imports a saved change: merges it into the namespace, and submits all its files as one set.
import { useNavigate } from '@tanstack/react-router';
import { type ReactNode, useState } from 'react';
import { messages } from '@/features/configuration/messages';
import { RolloutNotice } from '@/features/configuration/review/RolloutNotice';
import { ProposalField, RuleFields } from '@/features/configuration/review/RuleFields';
import { proposalMessages } from '@/features/proposals/messages';
import { rolloutMessages } from '@/features/rollouts/messages';
import { PlanSummary } from '@/features/rollouts/PlanFields';
import { useMessages } from '@/i18n/messages';
import { useNamespaceName } from '@/session/namespace';
import { ActionDialog } from '@/ui/ActionDialog';
import { TextField } from '@/ui/fields';
import { Facts } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Question } from '@/ui/shown';
import { Banner, ErrorNotice, reveal, Skeleton } from '@/ui/states';
import { changeMessages } from '../messages';
import { AddedKeys } from './AddedKeys';
import { OthersProposals, ReplacedProposal } from './OpenProposals';
import { PlannedFiles } from './PlannedFiles';
import { lacksMost } from './plan';
import { useGuardedClose } from './use-guarded-close';
import { usePlan } from './use-plan';
import { useSubmission } from './use-submission';

interface Props {
  namespace: string;
  file: File;
  /** Chooses another file, if this one is refused. */
  fileField: ReactNode;
  onClose: () => void;
}

export function TakeOverDialog({ namespace, file, fileField, onClose }: Props) {
  const [t, words] = [useMessages(changeMessages), useMessages(messages)];
  const [proposals, rollouts] = [useMessages(proposalMessages), useMessages(rolloutMessages)];
  const navigate = useNavigate();
  const [rename, setRename] = useState('');
  const [ownNote, setNote] = useState<string>();
  const [round, setRound] = useState(0);
  const plan = usePlan(namespace, file, rename);
  const { preview, files } = plan;
  const note = ownNote ?? preview.data?.note ?? '';
  const { way, written, first, rules, ...submission } = useSubmission(namespace, files, note.trim() || undefined);
  const guard = useGuardedClose(plan.hasDecisions || ownNote !== undefined, onClose);
  const namespaceName = useNamespaceName();
  const recheck = async (isRefused: boolean) => {
    if (!isRefused) return false;
    preview.retry();
    setRound(round + 1);
    return true;
  };
  const show = (id: string | undefined) => {
    onClose();
    if (way === 'publish') return navigate({ to: '/configurations', search: { tab: 'changes' } });
    const place = way === 'propose' ? { tab: 'proposals', proposal: id } : { tab: 'rollout' };
    return navigate({ to: '/configuration', search: { ...first, ...place } });
  };
  const undecided = files.filter(({ state }) => state === 'undecided').length;
  const source = preview.data?.source;
  const sourceName = source?.namespaceName ?? source?.namespace ?? '';
  return (
    <ActionDialog
      title={t.takeOverTitle}
      namespace={namespace}
      size="full"
      calls={preview.pending ? [] : submission.calls}
      shown={{ recheck, question: round > 0 && <Question key={round} /> }}
      confirm={undecided > 0 ? t.undecided(undecided) : t[way](written.length)}
      done={{ propose: proposals.opened, publish: t.published, rollOut: undefined }[way]}
      onDone={([answer]) => void show(answer?.id ?? undefined)}
      onClose={guard.close}
    >
      <ErrorNotice
        error={preview.error}
        explain={({ field }) => (field === 'file' ? t.refusedFile : undefined)}
        onRetry={preview.retry}
      />
      {preview.error && fileField}
      {source && (
        <p className="file-names">
          <SafeText limit={400}>{t.source(sourceName, source.cluster)}</SafeText> {t.takeOverText}
        </p>
      )}
      {lacksMost(files) && (
        <Banner tone="warning">
          <SafeText limit={400}>{t.lacksMost(namespaceName(namespace))}</SafeText>
        </Banner>
      )}
      {(rename || files.some(({ present }) => present === null)) && (
        <TextField inline mono label={t.rename} placeholder="-dev.yml=-prod.yml" value={rename} onChange={setRename} />
      )}
      {!source && preview.pending && <Skeleton />}
      {source && (
        <>
          {undecided === 0 && written.length === 0 && <Banner tone="info">{t.nothingToDo}</Banner>}
          {first && (
            <RolloutNotice
              name={written}
              concerned={{ formal: true, asProposal: way === 'propose', inSteps: submission.inSteps }}
            />
          )}
          {submission.replaced && <ReplacedProposal proposal={submission.replaced} files={files} />}
          <OthersProposals files={files} />
          <AddedKeys files={files} source={sourceName} />
          <PlannedFiles plan={plan} />
          <TextField label={words.note} maxLength={1_000} value={note} onChange={setNote} />
          {submission.inSteps && rules.plan && (
            <Facts facts={[[rollouts.rollout, <PlanSummary key="plan" plan={rules.plan} />]]} />
          )}
          <ProposalField choice={submission.choice} count={1} />
          <RuleFields rules={rules} />
          {submission.error && (
            <div ref={reveal}>
              <ErrorNotice error={submission.error} onRetry={preview.retry} />
            </div>
          )}
          {submission.risks.field}
        </>
      )}
      {guard.question}
    </ActionDialog>
  );
}
