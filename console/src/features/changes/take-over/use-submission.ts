// How a set goes out: at once, in steps, or as a proposal. A dry run says what the rules ask for.
import { useMemo, useState } from 'react';
import { type ApiCall, call, hasStatus, type Schema } from '@/api/client';
import { usePreview } from '@/api/preview';
import { type Name, useNeedsWrite } from '@/features/configuration/data';
import { useProposalChoice, useRules } from '@/features/configuration/review/use-rules';
import { type Proposal, useProposals } from '@/features/proposals/proposal';
import { nameKey, nameOf } from '@/ui/links';
import { detailOf, useRisks } from '@/ui/risks';
import { filesOf } from '../files';
import { isWritten, itemOf, type PlannedFile } from './plan';

const PAUSE_MS = 200;

/** The user's proposal of an earlier import: it has only files of `all`, and is a set or has the one written file. */
function earlierProposal(open: Proposal[], all: Name[], written: Name[]): Proposal | undefined {
  const [known, changed] = [new Set(all.map(nameKey)), new Set(written.map(nameKey))];
  return open.findLast((proposal) => {
    const keys = filesOf(proposal).map(nameKey);
    const isAlike = keys.length > 1 || changed.size === 1;
    return (
      proposal.mayWithdraw && isAlike && keys.every((key) => known.has(key)) && keys.some((key) => changed.has(key))
    );
  });
}

export function useSubmission(namespace: string, files: PlannedFile[], note: string | undefined) {
  const written = useMemo(() => files.filter(isWritten), [files]);
  const items = useMemo(() => written.map(itemOf), [written]);
  const isDecided = written.length > 0 && files.every(({ state }) => state !== 'undecided');
  const lacksRight = Boolean(useNeedsWrite(namespace));
  const rules = useRules(written);
  const [refusal, setRefusal] = useState<Schema['ErrorDetail'] | null>();
  const risks = useRisks([refusal]);
  const { allow } = risks;
  const dryRun = usePreview(
    useMemo(() => {
      const request = call('POST', 'changes', { query: { namespace, dryRun: true }, body: { items } });
      return isDecided && !lacksRight ? { ...request, allow } : undefined;
    }, [namespace, items, isDecided, lacksRight, allow]),
    PAUSE_MS,
  );
  if (detailOf(dryRun.error) !== refusal) setRefusal(detailOf(dryRun.error));
  const asks = dryRun.data ?? rules.asks;
  // The right to write may end at some of the files.
  const isForbidden = lacksRight || hasStatus(dryRun.error, 403);
  const choice = useProposalChoice({ ...rules, asks: { review: asks.review, rollout: false } }, isForbidden);
  const inSteps = asks.rollout && rules.override === undefined;
  const way = choice.asProposal ? 'propose' : inSteps ? 'rollOut' : 'publish';
  const open = useProposals();
  const replaced = choice.asProposal ? earlierProposal(open.data ?? [], files, written) : undefined;
  const error = choice.asProposal && isForbidden ? null : dryRun.error;
  const first = written[0] && nameOf(written[0]);
  const requestOf = (query: Name): ApiCall<{ id?: string | null }> =>
    ({
      propose: call('POST', 'proposal', { query, body: { items, note, replaces: replaced?.id } }),
      rollOut: call('POST', 'rollout', { query, body: { items, note } }),
      publish: call('POST', 'changes', { query: { namespace }, body: { items, note } }),
    })[way];
  const isReady = first && isDecided && !dryRun.pending && !error && !open.isLoading;
  const calls = isReady ? rules.sendable([requestOf(first)]).map(risks.allowing) : [];
  return { way, inSteps, written, first, calls, error, rules, risks, choice, replaced } as const;
}
