// The files of a proposal, each with its differences from the version that its author saw.

import { useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { hasStatus, type Schema } from '@/api/client';
import { FileList } from '@/features/changes/FileList';
import { FileReach } from '@/features/changes/FileReach';
import { filesOf, isSeveral } from '@/features/changes/files';
import { changeMessages } from '@/features/changes/messages';
import { formatOf, NO_VERSION, type Release, useConfiguration, useVersion } from '@/features/configuration/data';
import { attributesOf } from '@/features/configuration/draft/attributes';
import { DiffView } from '@/features/configuration/editor/DiffView';
import { SyntaxState, useSyntaxCheck } from '@/features/configuration/editor/syntax';
import { messages } from '@/features/configuration/messages';
import { AttributeChanges } from '@/features/configuration/review/AttributeChanges';
import { DeliveryWarnings } from '@/features/configuration/review/DeliveryWarnings';
import { usePublishedLabel } from '@/features/configuration/review/ReviewDialog';
import { rolloutMessages } from '@/features/rollouts/messages';
import { PlanSummary } from '@/features/rollouts/PlanFields';
import { useMessages } from '@/i18n/messages';
import { StateBadge, Tag } from '@/ui/Badge';
import { nameOf } from '@/ui/links';
import { Facts } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Banner, Loaded } from '@/ui/states';
import { proposalMessages } from './messages';
import { type FullProposal, type Proposal, proposalContentQuery, proposedAttributes } from './proposal';

type File = Schema['ProposedFile'];

/** The proposal with the content of one file, and the version that its author saw. */
export interface Proposed {
  proposal: FullProposal;
  base: Release;
  /** The history has dropped the base. */
  isGone: boolean;
}

export function LoadedFile(props: { listed: Proposal; file: File; children: (proposed: Proposed) => ReactNode }) {
  const { listed, file, children } = props;
  const { baseVersion } = file;
  const query = useQuery(proposalContentQuery(listed, file));
  const current = useConfiguration(nameOf(file), baseVersion !== NO_VERSION && !file.outdated && !listed.closed);
  const isCurrent = current.data?.version === baseVersion;
  const former = useVersion(nameOf(file), isCurrent || current.isLoading ? NO_VERSION : baseVersion);
  const isGone = hasStatus(former.error, 404);
  // Without its base, a merge asks about all lines that differ.
  const known = isCurrent ? current.data : isGone && { version: baseVersion, content: '' };
  const view = (proposal: FullProposal) =>
    known ? (
      children({ proposal, base: known, isGone })
    ) : (
      <Loaded query={current.isLoading ? { ...former, data: undefined } : former}>
        {(base) => children({ proposal, base, isGone })}
      </Loaded>
    );
  return <Loaded query={query}>{view}</Loaded>;
}

/** With `isReview`, each file also has its syntax check and its listeners. */
export function ProposedFiles({ listed, isReview }: { listed: Proposal; isReview?: boolean }) {
  const [t, words] = [useMessages(proposalMessages), useMessages(messages)];
  const publishedLabel = usePublishedLabel();
  const badges = ({ remove, baseVersion, outdated }: File) => (
    <>
      {(remove || baseVersion === NO_VERSION) && <Tag>{words.changes[remove ? 'removed' : 'created']}</Tag>}
      {outdated && !listed.closed && <StateBadge tone="warning">{t.outdated}</StateBadge>}
    </>
  );
  const view = ({ outdated, baseVersion }: File, { proposal, base, isGone }: Proposed) => {
    const format = proposal.type ?? base.type ?? formatOf(proposal.name) ?? 'text';
    const baseLabel = outdated && baseVersion !== NO_VERSION ? words.version(baseVersion) : publishedLabel(baseVersion);
    return (
      <>
        {isReview && <Consequences proposal={proposal} formats={{ format, stored: base.type ?? format }} />}
        {!listed.closed && <Effects proposal={proposal} base={base} />}
        <DiffView
          name={nameOf(proposal)}
          format={format}
          before={{ label: isGone ? t.baseIsGone : baseLabel, content: base.content, format: base.type }}
          after={{ label: t.numbered(proposal.id), content: proposal.content ?? '' }}
        />
      </>
    );
  };
  return (
    <FileList files={filesOf(listed)} hidden={listed.hiddenFiles} badges={badges}>
      {(file) => (
        <LoadedFile listed={listed} file={file}>
          {(proposed) => view(file, proposed)}
        </LoadedFile>
      )}
    </FileList>
  );
}

function Consequences({
  proposal,
  formats,
}: {
  proposal: FullProposal;
  formats: Parameters<typeof useSyntaxCheck>[1];
}) {
  const check = useSyntaxCheck(proposal, formats, proposal.content ?? undefined);
  return (
    <>
      <FileReach name={nameOf(proposal)} exists={proposal.baseVersion !== NO_VERSION} removal={proposal.remove}>
        <SyntaxState check={check} />
      </FileReach>
      <DeliveryWarnings check={check} />
    </>
  );
}

/** What an approval does to a file beside changing its content. A set shows its plan once, above its files. */
export function Effects({ proposal, base }: Omit<Proposed, 'isGone'>) {
  const t = useMessages(proposalMessages);
  return (
    <>
      {proposal.remove && <Banner tone="warning">{t.removal}</Banner>}
      {proposal.verbatimSecrets && (
        <Banner tone="warning">{t.verbatimSecrets(proposal.verbatimSecrets.join(', '))}</Banner>
      )}
      {!isSeveral(proposal) && <PlannedRollout proposal={proposal} />}
      <AttributeChanges before={base.type && attributesOf(base, base.type)} after={proposedAttributes(proposal)} />
    </>
  );
}

export function PlannedRollout({ proposal: { rollout: plan } }: { proposal: FullProposal }) {
  const { rollout } = useMessages(rolloutMessages);
  return plan && <Facts facts={[[rollout, <PlanSummary key="plan" plan={plan} />]]} />;
}

export function OutdatedNotice({ listed }: { listed: Proposal }) {
  const [t, { comma, unreadFile }] = [useMessages(proposalMessages), useMessages(changeMessages)];
  const names = filesOf(listed).flatMap(({ outdated, name }) => (outdated ? name : []));
  return (
    <Banner tone="warning">
      <SafeText>{isSeveral(listed) ? t.outdatedFiles(names.join(comma) || unreadFile) : t.outdatedText}</SafeText>
    </Banner>
  );
}
