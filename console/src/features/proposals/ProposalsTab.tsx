// The open and the closed proposals for a configuration, each with its differences from the version that its author saw.

import { Link } from '@tanstack/react-router';
import { Check, GitMerge, GitPullRequest, Pencil, X } from 'lucide-react';
import { useState } from 'react';
import type { Schema } from '@/api/client';
import { FileNames } from '@/features/changes/FileList';
import { fileCount, fileIn, filesOf, isSeveral } from '@/features/changes/files';
import { changeMessages } from '@/features/changes/messages';
import type { Release } from '@/features/configuration/data';
import { hasChanges } from '@/features/configuration/draft/use-draft';
import { messages } from '@/features/configuration/messages';
import { RolloutNotice } from '@/features/configuration/review/RolloutNotice';
import { useConfigurationParams } from '@/features/configuration/url';
import type { Workbench } from '@/features/configuration/use-workbench';
import { typedPlan } from '@/features/rollouts/plan';
import { useMessages } from '@/i18n/messages';
import { shorten } from '@/text/visible';
import { Button } from '@/ui/Button';
import { SelectField } from '@/ui/fields';
import { SafeText } from '@/ui/SafeText';
import { Banner, Empty, Loaded } from '@/ui/states';
import { Time } from '@/ui/Time';
import { ApprovalReview, concernedBy, EndingDialog, SetApproval } from './dialogs';
import { proposalMessages } from './messages';
import { LoadedFile, OutdatedNotice, PlannedRollout, type Proposed, ProposedFiles } from './ProposedFiles';
import { type FullProposal, type Proposal, proposedAttributes, useProposals } from './proposal';

/** A dialog keeps the proposal as it was when it opened. */
interface Decision {
  action: 'approve' | 'reject' | 'withdraw';
  proposal: FullProposal;
  base: Release;
}

export function ProposalsTab({ bench }: { bench: Workbench }) {
  const [t, ofSets] = [useMessages(proposalMessages), useMessages(changeMessages)];
  const [params, setParams] = useConfigurationParams();
  const [decision, setDecision] = useState<Decision>();
  const query = useProposals(bench.name, true);
  const known = query.data ?? [];
  const all = [...known.filter(({ closed }) => !closed), ...known.filter(({ closed }) => closed).reverse()];
  const shown = all.find(({ id }) => id === params.proposal) ?? all[0];
  const choices = all.map((proposal) => {
    const { id, closed, author, note } = proposal;
    const size = isSeveral(proposal) && ofSets.count(fileCount(proposal));
    const parts = [id, closed && t.outcomes[closed.outcome], size, author, note];
    return { value: id, label: shorten(parts.filter(Boolean).join(' · '), 80) };
  });
  const close = () => setDecision(undefined);
  /** Makes it the draft. An outdated one is merged, as any draft that another author has overtaken. */
  const revise = (proposal: FullProposal, base: Release) => {
    close();
    if (proposal.remove || hasChanges(bench.editing.draft)) return;
    bench.editing.begin(base, {
      attributes: proposedAttributes(proposal),
      note: proposal.note ?? '',
      asProposal: true,
      replaces: proposal.mayWithdraw || proposal.mayReject ? proposal.id : undefined,
      ...(proposal.plan && {
        audience: 'steps',
        plan: typedPlan({ ...bench.requirements?.rollout, ...proposal.plan }),
      }),
    });
    bench.editing.rebase(base, proposal.content ?? '');
    setParams({ tab: undefined, proposal: undefined }, 'push');
    bench.merge.start();
    if (base.version !== bench.release?.version) bench.setDialog('review');
  };
  return (
    <>
      {shown && all.length > 1 && (
        <SelectField
          inline
          label={t.proposal}
          choices={choices}
          value={shown.id}
          onChange={(proposal) => setParams({ proposal })}
        />
      )}
      <Loaded query={query}>
        {() =>
          shown ? (
            <Details bench={bench} listed={shown} onDecide={setDecision} onRevise={revise} />
          ) : (
            <Empty icon={GitPullRequest} title={t.none}>
              {t.noneText}
            </Empty>
          )
        }
      </Loaded>
      {decision &&
        (decision.action === 'approve' && isSeveral(decision.proposal) ? (
          <SetApproval
            proposal={decision.proposal}
            listed={all.find(({ id }) => id === decision.proposal.id) ?? decision.proposal}
            onClose={close}
          />
        ) : decision.action === 'approve' ? (
          <ApprovalReview
            bench={bench}
            proposal={decision.proposal}
            base={decision.base}
            onMerge={() => revise(decision.proposal, decision.base)}
            onClose={close}
          />
        ) : (
          <EndingDialog
            action={decision.action}
            proposal={decision.proposal}
            onClose={close}
            // The next open one takes its place.
            onDone={() => {
              setParams({ proposal: undefined });
              close();
            }}
          />
        ))}
    </>
  );
}

interface DetailsProps {
  bench: Workbench;
  listed: Proposal;
  onDecide: (decision: Decision) => void;
  onRevise: (proposal: FullProposal, base: Release) => void;
}

function Details({ bench, listed, onDecide, onRevise }: DetailsProps) {
  const [t, { together }] = [useMessages(proposalMessages), useMessages(changeMessages)];
  const { outdated, closed } = listed;
  const view = ({ proposal, base }: Proposed) => (
    <>
      <div className="page-header">
        <Heading proposal={listed} />
        <Buttons
          bench={bench}
          listed={listed}
          onDecide={(action) => onDecide({ action, proposal, base })}
          onRevise={() => onRevise(proposal, base)}
        />
      </div>
      {closed && <Outcome end={closed} />}
      {outdated && !closed && <OutdatedNotice listed={listed} />}
      {offersDraft(bench, listed) && hasChanges(bench.editing.draft) && <Banner tone="info">{t.hasDraft}</Banner>}
      {!closed && !outdated && (
        <RolloutNotice name={filesOf(listed)} concerned={{ ...concernedBy(proposal), asProposal: true }} />
      )}
      <FileNames set={listed} lead={together} tab="text" />
      {!closed && isSeveral(listed) && <PlannedRollout proposal={proposal} />}
      <ProposedFiles key={listed.id} listed={listed} />
    </>
  );
  return (
    <LoadedFile listed={listed} file={fileIn(listed, bench.name) ?? listed}>
      {view}
    </LoadedFile>
  );
}

/** A draft is of one file, so a set has none. */
function offersDraft(bench: Workbench, proposal: Proposal): boolean {
  const { closed, outdated, mayWithdraw, remove } = proposal;
  if (isSeveral(proposal)) return false;
  return (closed ? closed.outcome !== 'approved' : outdated || mayWithdraw) && !remove && bench.canEdit;
}

interface ButtonsProps {
  bench: Workbench;
  listed: Proposal;
  onDecide: (action: Decision['action']) => void;
  onRevise: () => void;
}

function Buttons({ bench, listed, onDecide, onRevise }: ButtonsProps) {
  const t = useMessages(proposalMessages);
  const words = useMessages(messages);
  const { outdated, closed, mayApprove, mayReject, mayWithdraw } = listed;
  const ending = mayWithdraw ? 'withdraw' : 'reject';
  const merges = outdated && !closed;
  const { allFiles } = useMessages(changeMessages);
  const lacking = bench.needs || (isSeveral(listed) && !mayWithdraw && !mayReject ? allFiles : t.secondUser);
  return (
    <div className="row">
      {!closed && (
        <Button icon={X} needs={!mayWithdraw && !mayReject && lacking} onPress={() => onDecide(ending)}>
          {t.endings[ending]}
        </Button>
      )}
      {offersDraft(bench, listed) && (
        <Button
          icon={merges ? GitMerge : Pencil}
          variant={outdated || closed ? 'primary' : undefined}
          disabled={hasChanges(bench.editing.draft)}
          onPress={onRevise}
        >
          {merges ? words.merge : t.revise}
        </Button>
      )}
      {!outdated && !closed && (
        <Button icon={Check} variant="primary" needs={!mayApprove && lacking} onPress={() => onDecide('approve')}>
          {t.approve}
        </Button>
      )}
    </div>
  );
}

function Outcome({ end: { outcome, by, time, remark, replacedBy, change } }: { end: Schema['ProposalEnd'] }) {
  const [t, ofSets] = [useMessages(proposalMessages), useMessages(changeMessages)];
  const parts = [t.outcomes[outcome], replacedBy && t.numbered(replacedBy), by, remark && `“${remark}”`];
  return (
    <Banner
      tone={outcome === 'approved' ? 'good' : outcome === 'rejected' ? 'warning' : 'info'}
      action={
        change && (
          <Link className="button small" to="/configurations" search={{ tab: 'changes', change }}>
            {ofSets.numbered(change)}
          </Link>
        )
      }
    >
      <SafeText>{parts.filter(Boolean).join(' · ')}</SafeText> · <Time value={time} />
    </Banner>
  );
}

function Heading({ proposal: { id, note, author, created, expires, closed } }: { proposal: Proposal }) {
  const t = useMessages(proposalMessages);
  return (
    <div className="page-heading">
      <h2>
        <SafeText>{note ?? t.numbered(id)}</SafeText>
      </h2>
      <div className="summary muted">
        <span>
          <SafeText limit={60}>{author}</SafeText> · <Time value={created} />
        </span>
        <span>
          {closed ? t.keptUntil : t.expires} <Time value={expires} />
        </span>
      </div>
    </div>
  );
}
