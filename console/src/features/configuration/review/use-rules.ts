// What the rules ask of a change of configurations, and their override. Each way to write asks here.
import { useQueries } from '@tanstack/react-query';
import { useState } from 'react';
import type { ApiCall } from '@/api/client';
import { useSession } from '@/session/session';
import { nameOf } from '@/ui/links';
import { type Name, requirementsQuery } from '../data';

/** So many open proposals can an author have. */
export const MOST_PROPOSALS = 20;

export type Rules = ReturnType<typeof useRules>;

/** Rules do not hold for an undo of the last change, unless that change was an undo itself. */
export function useRules(names: Name[], isUndo = false) {
  const answers = useQueries({
    queries: names.slice(0, MOST_PROPOSALS).map((name) => requirementsQuery(nameOf(name))),
  });
  /** The reason for which an administrator overrides the rules. */
  const [override, setOverride] = useState<string>();
  const holding = answers.flatMap(({ data }) => (data && (!isUndo || data.undone) ? data : []));
  const plan = holding.find(({ rollout }) => rollout)?.rollout;
  const overrideRule = override?.trim();
  return {
    asks: { review: holding.some(({ review }) => review), rollout: Boolean(plan) },
    plan,
    enforcesPlan: holding.some(({ enforcePlan }) => enforcePlan),
    patterns: [...new Set(holding.flatMap(({ patterns }) => patterns))],
    /** Further rules may hold for the names that were not asked about. */
    isPartial: names.length > answers.length,
    override,
    setOverride,
    /** The calls with the override; none while that lacks its reason. */
    sendable: <T>(calls: ApiCall<T>[]): ApiCall<T>[] =>
      overrideRule === '' ? [] : calls.map((request) => ({ ...request, overrideRule })),
  };
}

export type ProposalChoice = ReturnType<typeof useProposalChoice>;

/** For an action that cannot go out in steps. It is proposed if a rule or a missing right closes the direct way. */
export function useProposalChoice({ asks, override }: Rules, lacksRight: boolean) {
  const { signedIn: isOffered } = useSession();
  const [wish, setWish] = useState<boolean>();
  const isClosed = lacksRight || ((asks.review || asks.rollout) && override === undefined);
  return { isOffered, asProposal: isOffered && (wish ?? isClosed), setWish };
}
