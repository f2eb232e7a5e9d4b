// Reading open proposals.

import { useQuery } from '@tanstack/react-query';
import { call, type Schema, send } from '@/api/client';
import { fetchAll } from '@/api/paged-list';
import { nameKey, nameOf } from '@/ui/links';

export type Proposal = Schema['Proposal'];
export type FullProposal = Schema['ProposalWithContent'];

export const queryOf = (proposal: Proposal) => ({ ...nameOf(proposal), id: proposal.id });

export const fetchProposals = (name?: Schema['Name']) => fetchAll(call('GET', 'proposals', { query: name }));

/** Of one configuration, or of all. */
export function useProposals(name?: Schema['Name']) {
  return useQuery({
    queryKey: ['proposals', name],
    queryFn: () => fetchProposals(name),
    // A publication outdates them.
    meta: { live: ({ subject }) => subject.type === 'configuration' && (!name || nameKey(subject) === nameKey(name)) },
  });
}

/** It is read once for each digest, and so not again after its end. */
export function useProposalContent(proposal: Proposal) {
  return useQuery({
    queryKey: ['proposal', queryOf(proposal), proposal.digest],
    queryFn: ({ signal }) => send(call('GET', 'proposal', { query: queryOf(proposal) }), signal),
    staleTime: 'static',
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
