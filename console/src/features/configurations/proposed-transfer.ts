// An import or a clone as a proposal. What does not fit one set gets a proposal for each configuration.

import { call, type Schema } from '@/api/client';
import { fitsOneSet } from '@/features/changes/files';
import { fetchRelease, type Name, NO_VERSION, type Release } from '@/features/configuration/data';
import { nameOf } from '@/ui/links';

/** A content with its attributes, under the name that it will have. */
export type Copy = Name & Omit<Release, 'version'>;

export interface Copies {
  items: Copy[];
  unrecognized: string[];
}

export type Policy = 'skip' | 'overwrite';

export function proposalOf(copy: Copy, baseVersion: string, note: string | undefined) {
  return call('POST', 'proposal', { query: nameOf(copy), body: { ...proposedPart(copy), baseVersion, note } });
}

export function proposalsOf(copies: (Copy & { baseVersion: string })[], note: string | undefined) {
  const [first, second] = copies;
  if (!first || !second || !fitsOneSet(copies)) return copies.map((copy) => proposalOf(copy, copy.baseVersion, note));
  const items = copies.map(({ group, name, baseVersion, ...copy }) => ({
    ...proposedPart(copy),
    group,
    name,
    baseVersion,
  }));
  return [call('POST', 'proposal', { query: nameOf(first), body: { items, note } })];
}

function proposedPart({ content, type, description, application, tags }: Omit<Release, 'version'>) {
  return { content, type, description, application, tags };
}

function outcomeOf(copy: Copy, present: Release, policy: Policy): Schema['TransferOutcome'] {
  const exists = present.version !== NO_VERSION;
  if (exists && JSON.stringify(proposedPart(copy)) === JSON.stringify(proposedPart(present))) return 'unchanged';
  if (exists && policy === 'skip') return 'skipped';
  if (copy.encrypted || present.encrypted || copy.content.trim() === '') return 'refused';
  return exists ? 'overwritten' : 'created';
}

/** What the approvals would do, in the form of a dry run. A node makes that only for those who may write. */
export async function planProposals({ items, unrecognized }: Copies, policy: Policy, refusal: string) {
  const plan = async (item: Copy) => {
    const present = await fetchRelease(nameOf(item));
    // As in an import, the present ones stay where the copy has none.
    const copy = {
      ...item,
      application: item.application || (present.application ?? ''),
      tags: item.tags?.length ? item.tags : (present.tags ?? []),
    };
    const outcome = outcomeOf(copy, present, policy);
    return { ...copy, outcome, baseVersion: present.version, reason: outcome === 'refused' ? refusal : null };
  };
  return { dryRun: true, unrecognized, items: await Promise.all(items.map(plan)) };
}
