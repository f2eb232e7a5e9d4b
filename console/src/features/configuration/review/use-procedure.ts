// How a reviewed change goes out: at once, in steps, or as a proposal. The author chooses, within what the rules ask.

import { useNavigate } from '@tanstack/react-router';
import { useMemo, useState } from 'react';
import { type ApiCall, call, hasStatus, type Schema, send } from '@/api/client';
import { usePreview } from '@/api/preview';
import { proposalMessages } from '@/features/proposals/messages';
import { fetchProposals, queryOf } from '@/features/proposals/proposal';
import { rolloutMessages } from '@/features/rollouts/messages';
import { planOf, type TypedPlan, typedPlan } from '@/features/rollouts/plan';
import { useMessages } from '@/i18n/messages';
import { RISKS } from '@/ui/risks';
import { toast } from '@/ui/toast';
import { fetchRelease, grayId, type Name } from '../data';
import { useRules } from './use-rules';

const PREVIEW_PAUSE_MS = 300;

interface Wishes {
  inSteps?: boolean;
  asProposal?: boolean;
  /** The id of the proposal that this one closes. */
  replaces?: string;
  /** It takes back the last change. */
  isUndo?: boolean;
  /** It can be neither a proposal nor a rollout, so only an override passes a rule. */
  isDirect?: boolean;
  /** Where the typed plan is kept, if it should outlast the review. */
  plan?: [TypedPlan | undefined, (plan: TypedPlan) => void];
}

/** What a review sends. */
interface Submission<T> {
  request: ApiCall<T> | undefined;
  verify: () => Promise<boolean>;
  confirm: string;
  onDone: (answer: T | undefined) => void;
}

type Change = Omit<Schema['RolloutBody'], 'plan' | 'items'> & { content: string; baseVersion: string };

export type Procedure = ReturnType<typeof useProcedure>;

export async function isRollingOut(name: Name, content: string): Promise<boolean> {
  return content !== '' && (await fetchRelease(name, grayId(undefined))).content === content;
}

async function isProposed(name: Name, { content, baseVersion }: Change): Promise<boolean> {
  const own = (await fetchProposals(name)).findLast((each) => each.mayWithdraw && each.baseVersion === baseVersion);
  return own !== undefined && (await send(call('GET', 'proposal', { query: queryOf(own) }))).content === content;
}

export function useProcedure(name: Name, change: Change, wishes: Wishes = {}) {
  const [proposals, rollouts] = [useMessages(proposalMessages), useMessages(rolloutMessages)];
  const navigate = useNavigate();
  const rules = useRules([name], wishes.isUndo);
  const { asks, override } = rules;
  const ownPlan = useState<TypedPlan>();
  const [touched, setPlan] = wishes.plan ?? ownPlan;
  const follows = override === undefined && !wishes.isDirect;
  const must = { review: asks.review && follows, rollout: asks.rollout && follows };
  const asProposal = must.review || Boolean(wishes.asProposal);
  const inSteps = must.rollout || Boolean(wishes.inSteps);
  const typed = useMemo(() => touched ?? typedPlan(rules.plan), [touched, rules.plan]);
  const plan = useMemo(() => (inSteps ? planOf(typed) : undefined), [inSteps, typed]);
  const [query] = useState(name);
  const { content, baseVersion, type } = change;
  const preview = usePreview(
    useMemo(
      // The review asks about the risks, and the preview is for the plan.
      () =>
        plan && {
          ...call('POST', 'rollout/check', { query, body: { content, baseVersion, type, plan } }),
          allow: Object.values(RISKS),
        },
      [plan, query, content, baseVersion, type],
    ),
    PREVIEW_PAUSE_MS,
  );
  const isComplete = !inSteps || (plan !== undefined && !hasStatus(preview.error, 400));

  /** The `direct` publication, or what takes its place. After the latter, `onLeave` ends the review. */
  function submission<T>(direct: Submission<T>, onLeave: () => void): Submission<unknown> {
    const show = (tab: string, proposal?: string) => {
      onLeave();
      void navigate({ to: '/configuration', search: { ...name, tab, proposal } });
    };
    const proposal: Submission<Schema['Proposal']> = {
      request: call('POST', 'proposal', { query, body: { ...change, plan, replaces: wishes.replaces } }),
      verify: () => isProposed(name, change),
      confirm: proposals.propose,
      onDone: (answer) => {
        toast(proposals.opened);
        show('proposals', answer?.id);
      },
    };
    const rollout: Submission<Schema['Rollout']> = {
      request: call('POST', 'rollout', { query, body: { ...change, plan } }),
      verify: () => isRollingOut(name, change.content),
      confirm: rollouts.start,
      onDone: () => show('rollout'),
    };
    const { request, ...rest } = (asProposal ? proposal : inSteps ? rollout : direct) as Submission<unknown>;
    return {
      ...rest,
      request: request && direct.request && isComplete ? rules.sendable([request])[0] : undefined,
    };
  }
  return {
    rules,
    must,
    asProposal,
    inSteps,
    plan: typed,
    setPlan,
    preview,
    submission,
  };
}
