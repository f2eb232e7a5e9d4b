// The open proposals that an import meets: the user's own, which it replaces, and those of other people.
import { useQueries } from '@tanstack/react-query';
import { Link } from '@tanstack/react-router';
import { proposalMessages } from '@/features/proposals/messages';
import { type Proposal, proposalContentQuery, useProposals } from '@/features/proposals/proposal';
import { useMessages } from '@/i18n/messages';
import { nameKey, nameOf } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import { Banner, ErrorNotice } from '@/ui/states';
import { Names } from '../FileList';
import { fileIn, filesOf } from '../files';
import { changeMessages } from '../messages';
import type { PlannedFile } from './plan';

export function ReplacedProposal({ proposal, files }: { proposal: Proposal; files: PlannedFile[] }) {
  const [t, { replaces }] = [useMessages(changeMessages), useMessages(proposalMessages)];
  const proposed = filesOf(proposal);
  const answers = useQueries({ queries: proposed.map((file) => proposalContentQuery(proposal, file)) });
  const failed = answers.find(({ error }) => error);
  const contents = new Map(proposed.map((file, index) => [nameKey(file), answers[index]?.data]));
  const differing = files.filter((file) => {
    const former = contents.get(nameKey(file));
    const before = former ? (former.remove ? null : former.content) : file.present;
    return before !== (file.state === 'leftOut' ? file.present : file.content);
  });
  return (
    <Banner tone="warning" action={<ProposalLink proposal={proposal} />}>
      <p>
        {replaces(proposal.id)} {t.editsAreLost}
      </p>
      {answers.every(({ data }) => data) && (
        <p className="file-names">
          {differing.length > 0 ? t.differing : t.noneDiffers}
          <Names files={differing} />
        </p>
      )}
      <ErrorNotice error={failed?.error} onRetry={failed?.refetch} />
    </Banner>
  );
}

export function OthersProposals({ files }: { files: PlannedFile[] }) {
  const t = useMessages(changeMessages);
  const taken = files.filter(({ state }) => state !== 'leftOut' && state !== 'unchanged');
  return useProposals().data?.map((proposal) => {
    const shared = proposal.mayWithdraw ? [] : taken.filter((file) => fileIn(proposal, file));
    return (
      shared.length > 0 && (
        <Banner key={proposal.id} tone="warning" action={<ProposalLink proposal={proposal} />}>
          <p className="file-names">
            <SafeText limit={200}>{t.alsoProposed(proposal.author)}</SafeText>
            <Names files={shared} />
          </p>
        </Banner>
      )
    );
  });
}

/** Opens another tab, because leaving the page would end the import. */
function ProposalLink({ proposal }: { proposal: Proposal }) {
  const { numbered } = useMessages(proposalMessages);
  const search = { ...nameOf(proposal), tab: 'proposals', proposal: proposal.id };
  return (
    <Link className="button small" to="/configuration" search={search} target="_blank">
      {numbered(proposal.id)}
    </Link>
  );
}
