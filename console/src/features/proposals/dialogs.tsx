// The dialogs that end a proposal: by its approval, its rejection, or its withdrawal.

import { useState } from 'react';
import { call } from '@/api/client';
import { ConcernsAll } from '@/features/changes/FileList';
import { fileCount, filesOf } from '@/features/changes/files';
import { isPublished, NO_VERSION, type Release } from '@/features/configuration/data';
import { messages } from '@/features/configuration/messages';
import type { Concerned } from '@/features/configuration/review/audience';
import { ReviewDialog, usePublishedLabel } from '@/features/configuration/review/ReviewDialog';
import { RolloutNotice } from '@/features/configuration/review/RolloutNotice';
import { isRollingOut } from '@/features/configuration/review/use-procedure';
import { useConfigurationParams } from '@/features/configuration/url';
import type { Workbench } from '@/features/configuration/use-workbench';
import { useMessages } from '@/i18n/messages';
import { ActionDialog } from '@/ui/ActionDialog';
import { TextField } from '@/ui/fields';
import { nameOf } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { reveal } from '@/ui/states';
import { toast } from '@/ui/toast';
import { proposalMessages } from './messages';
import { Effects, OutdatedNotice, PlannedRollout, ProposedFiles } from './ProposedFiles';
import { type FullProposal, fetchProposals, type Proposal, queryOf } from './proposal';

interface Props {
  bench: Workbench;
  proposal: FullProposal;
}

export function concernedBy({ remove, rollout }: FullProposal): Concerned {
  return { formal: true, removal: remove, inSteps: Boolean(rollout) };
}

export function ApprovalReview(props: Props & { base: Release; onMerge: () => void; onClose: () => void }) {
  const { bench, proposal, base, onMerge, onClose } = props;
  const t = useMessages(proposalMessages);
  const words = useMessages(messages);
  const publishedLabel = usePublishedLabel();
  const [, setParams] = useConfigurationParams();
  const [remark, setRemark] = useState('');
  const { name } = bench;
  const content = proposal.content ?? '';
  const effect = proposal.remove ? 'remove' : proposal.rollout ? 'roll' : 'publish';
  const isOutdated = (bench.configuration?.version ?? NO_VERSION) !== base.version;
  return (
    <ReviewDialog
      title={t.approveTitle(name.name, proposal.author)}
      name={name}
      format={proposal.type ?? bench.attributes.type}
      concerned={concernedBy(proposal)}
      before={{ label: publishedLabel(base.version), content: base.content, format: base.type }}
      after={{ label: t.numbered(proposal.id), content }}
      note={[remark, setRemark]}
      request={call('POST', 'proposal/approve', {
        query: queryOf(proposal),
        body: { digest: proposal.digest, remark: remark.trim() || undefined },
      })}
      verify={async () => (await isPublished(name, content, base.version)) || isRollingOut(name, content)}
      confirm={t.approveAnd[effect]}
      outdated={
        isOutdated
          ? { text: t.outdatedText, action: proposal.remove ? words.reviewAgain : words.merge, onAction: onMerge }
          : undefined
      }
      notices={<Effects proposal={proposal} base={base} />}
      onDone={(answer) => {
        if (answer?.version) bench.setPublication({ version: answer.version, isGray: false });
        else toast(t.approved);
        setParams({ tab: answer?.rollout ? 'rollout' : undefined, proposal: undefined });
        onClose();
      }}
      onClose={onClose}
    />
  );
}

/** `listed` follows the events, so the dialog learns when a file changes. The digest is that of `proposal`. */
export function SetApproval({
  proposal,
  listed,
  onClose,
}: {
  proposal: FullProposal;
  listed: Proposal;
  onClose: () => void;
}) {
  const t = useMessages(proposalMessages);
  const [, setParams] = useConfigurationParams();
  const [remark, setRemark] = useState('');
  const request = call('POST', 'proposal/approve', {
    query: queryOf(proposal),
    body: { digest: proposal.digest, remark: remark.trim() || undefined },
  });
  const isOutdated = listed.outdated && !listed.closed;
  const isApproved = ({ id, closed }: Proposal) => id === proposal.id && closed?.outcome === 'approved';
  return (
    <ActionDialog
      title={<SafeText>{t.approveSetTitle(fileCount(proposal), proposal.author)}</SafeText>}
      namespace={proposal.namespace}
      size="full"
      calls={isOutdated ? [] : [request]}
      verify={async () => (await fetchProposals(nameOf(proposal), true)).some(isApproved)}
      confirm={t.approveAnd[proposal.rollout ? 'roll' : 'publish']}
      done={t.approved}
      onDone={([answer]) => {
        setParams(answer?.rollout ? { tab: 'rollout', proposal: undefined } : { proposal: proposal.id });
        onClose();
      }}
      onClose={onClose}
    >
      {isOutdated && (
        <div ref={reveal}>
          <OutdatedNotice listed={listed} />
        </div>
      )}
      <ConcernsAll set={proposal} />
      <RolloutNotice name={filesOf(proposal)} concerned={concernedBy(proposal)} />
      <PlannedRollout proposal={proposal} />
      <ProposedFiles isReview listed={listed} />
      <TextField label={t.remark} maxLength={1_000} value={remark} onChange={setRemark} />
    </ActionDialog>
  );
}

interface EndingProps {
  action: 'reject' | 'withdraw';
  proposal: FullProposal;
  onDone: () => void;
  onClose: () => void;
}

export function EndingDialog({ action, proposal, onDone, onClose }: EndingProps) {
  const t = useMessages(proposalMessages);
  const [remark, setRemark] = useState('');
  const [query, body] = [queryOf(proposal), { remark: remark.trim() || undefined }];
  return (
    <ActionDialog
      danger
      title={`${t.endings[action]} · ${t.numbered(proposal.id)}`}
      namespace={proposal.namespace}
      calls={[
        action === 'reject' ? call('POST', 'proposal/reject', { query, body }) : call('DELETE', 'proposal', { query }),
      ]}
      verify={async () => (await fetchProposals(nameOf(proposal))).every(({ id }) => id !== proposal.id)}
      confirm={t.endings[action]}
      done={t.ended[action]}
      onDone={onDone}
      onClose={onClose}
    >
      <p>{t.endingText}</p>
      <ConcernsAll set={proposal} />
      {action === 'reject' && (
        <TextField label={t.remark} maxLength={1_000} value={remark} onChange={setRemark} autoFocus />
      )}
    </ActionDialog>
  );
}
