// What an import or a clone would do, and its calls: one that writes, or those that propose it.

import { useMemo, useState } from 'react';
import type { ApiCall, Schema } from '@/api/client';
import { usePreview } from '@/api/preview';
import { useNeedsWrite } from '@/features/configuration/data';
import { MOST_PROPOSALS, useProposalChoice, useRules } from '@/features/configuration/review/use-rules';
import { useMessages } from '@/i18n/messages';
import { useRisks } from '@/ui/risks';
import { messages } from './messages';
import { type Copies, type Policy, planProposals, proposalsOf } from './proposed-transfer';

const PAUSE_MS = 200;

type Item = Schema['TransferredItem'];
export type TransferOptions = { policy: Policy; dryRun: boolean; ifMatch?: string };

/** Its functions must stay the same while the input does. */
export interface TransferSource {
  /** The one that gets the configurations. */
  namespace: string;
  requestOf: (options: TransferOptions) => ApiCall<Schema['TransferReport']> | undefined;
  /** Reads the contents, for proposals. */
  readCopies: (() => Promise<Copies>) | undefined;
}

const isWritten = ({ outcome }: Item) => outcome === 'created' || outcome === 'overwritten';

export function useTransfer({ namespace, requestOf, readCopies }: TransferSource, policy: Policy, note?: string) {
  const { notProposable } = useMessages(messages);
  const lacksRight = Boolean(useNeedsWrite(namespace));
  /** The last dry run without an override. Rules matter for what that has refused. */
  const [bound, setBound] = useState<Schema['TransferReport']>();
  const named = (item: Item) => ({ ...item, namespace });
  const rules = useRules(bound?.items.filter(({ outcome }) => outcome === 'refused').map(named) ?? []);
  const choice = useProposalChoice(rules, lacksRight);
  const { asProposal } = choice;
  const overrideRule = rules.override?.trim();
  const risks = useRisks(bound?.items.map(({ detail }) => detail) ?? []);
  const { allow } = risks;
  const isForbidden = lacksRight && asProposal;
  const dryRun = usePreview(
    useMemo(() => {
      const request = isForbidden ? undefined : requestOf({ policy, dryRun: true });
      return request && { ...request, overrideRule, allow };
    }, [requestOf, policy, overrideRule, allow, isForbidden]),
    PAUSE_MS,
  );
  if (!overrideRule && !dryRun.pending && dryRun.data !== bound) setBound(dryRun.data);
  const proposed = usePreview(
    useMemo(
      () =>
        asProposal && readCopies ? async () => planProposals(await readCopies(), policy, notProposable) : undefined,
      [asProposal, readCopies, policy, notProposable],
    ),
    PAUSE_MS,
  );
  const preview = asProposal ? proposed : dryRun;
  const items: Item[] = (!preview.pending && preview.data?.items) || [];
  const writes = items.filter(isWritten).map(named);
  const request = requestOf({ policy, dryRun: false, ifMatch: dryRun.data?.etag ?? undefined });
  const proposals = proposalsOf(proposed.data?.items.filter(isWritten) ?? [], note);
  const isReady = request && writes.length > 0 && proposals.length <= MOST_PROPOSALS;
  const calls: ApiCall<Schema['TransferReport'] | Schema['Proposal']>[] = isReady
    ? asProposal
      ? proposals
      : [request]
    : [];
  return {
    rules,
    risks,
    choice,
    preview,
    writes,
    proposalCount: proposals.length,
    calls: rules.sendable(calls).map(risks.allowing),
  };
}
