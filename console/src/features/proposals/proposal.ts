// Reading proposals.

import { queryOptions, useQuery } from '@tanstack/react-query';
import { call, type Schema, send } from '@/api/client';
import { fetchAll } from '@/api/paged-list';
import { queryClient } from '@/api/query';
import { fileIn } from '@/features/changes/files';
import { nameKey, nameOf } from '@/ui/links';

export type Proposal = Schema['Proposal'];
export type FullProposal = Schema['ProposalWithContent'];

export const queryOf = (proposal: Proposal) => ({ ...nameOf(proposal), id: proposal.id });

export const fetchProposals = (name?: Schema['Name'], includeClosed?: true) =>
  fetchAll(call('GET', 'proposals', { query: { ...name, includeClosed } }));

/** The open ones of one configuration, or of all. */
export function useProposals(name?: Schema['Name'], includeClosed?: true) {
  const queryKey = ['proposals', name, includeClosed];
  const concerns = (subject: Schema['Name']) =>
    !name ||
    nameKey(subject) === nameKey(name) ||
    Boolean(queryClient.getQueryData<Proposal[]>(queryKey)?.some((proposal) => fileIn(proposal, subject)));
  return useQuery({
    queryKey,
    queryFn: () => fetchProposals(name, includeClosed),
    // A publication of any of their files outdates them.
    meta: { live: ({ subject }) => subject.type === 'configuration' && concerns(subject) },
  });
}

/** It is read once for each digest while it is shown, and so not again after its end, which a cluster may not keep. */
export function proposalContentQuery(proposal: Proposal, file: Schema['Name']) {
  const query = { ...nameOf(file), id: proposal.id, includeClosed: true };
  return queryOptions({
    queryKey: ['proposal', query, proposal.digest],
    queryFn: ({ signal }) => send(call('GET', 'proposal', { query }), signal),
    staleTime: 'static',
    // Whether an approval starts a rollout changes with the rules and the listeners.
    gcTime: 0,
  });
}

/** Those that it sets, as fields of a draft. */
export function proposedAttributes({ type, description, application, tags }: Proposal) {
  return {
    ...(type && { type }),
    ...(description != null && { description }),
    ...(application != null && { application }),
    ...(tags && { tags: tags.join(', ') }),
  };
}
