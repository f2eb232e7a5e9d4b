// Changes of configurations that are under way, in all namespaces: rollouts that run or have stopped, and open proposals.

import { Link } from '@tanstack/react-router';
import { ChevronRight, Footprints, GitPullRequest } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import type { Schema } from '@/api/client';
import { type FileSet, fileCount, isSeveral } from '@/features/changes/files';
import { changeMessages } from '@/features/changes/messages';
import { proposalMessages } from '@/features/proposals/messages';
import { useProposals } from '@/features/proposals/proposal';
import { rolloutMessages } from '@/features/rollouts/messages';
import { Cause, isActive, toneOf, useRollouts } from '@/features/rollouts/rollout';
import { useMessages } from '@/i18n/messages';
import { Tag, TONE_ICONS, type Tone } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { nameOf, PlaceTag, QualifiedName } from '@/ui/links';
import { Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Time } from '@/ui/Time';
import { overviewMessages } from './messages';

const SHOWN_AT_FIRST = 5;

export function Changes() {
  const t = useMessages(overviewMessages);
  const [ofRollouts, ofProposals] = [useMessages(rolloutMessages), useMessages(proposalMessages)];
  const rollouts =
    useRollouts().data?.filter((rollout) => isActive(rollout) || ['bad', 'warning'].includes(toneOf(rollout))) ?? [];
  const proposals = useProposals().data ?? [];
  return (
    <>
      <ChangeList title={t.rollouts}>
        {rollouts.map((rollout) => (
          <Change key={rollout.id} name={rollout} tone={toneOf(rollout)} time={rollout.changedAt}>
            {ofRollouts.states[rollout.state]} · {ofRollouts.stepOf(rollout.step, rollout.steps.length)}
            {rollout.finding && (
              <span className="muted">
                {' '}
                · <Cause finding={rollout.finding} />
              </span>
            )}
          </Change>
        ))}
      </ChangeList>
      <ChangeList title={t.proposals}>
        {proposals.map((proposal) => (
          <Change key={proposal.id} name={proposal} proposal={proposal.id} tone="info" time={proposal.created}>
            <SafeText limit={200}>{ofProposals.by(proposal.author, fileCount(proposal))}</SafeText>
            {proposal.note && (
              <span className="muted">
                {' '}
                · <SafeText limit={120}>{proposal.note}</SafeText>
              </span>
            )}{' '}
            {proposal.outdated && <Tag>{ofProposals.outdated}</Tag>}
          </Change>
        ))}
      </ChangeList>
    </>
  );
}

function ChangeList({ title, children }: { title: string; children: ReactNode[] }) {
  const t = useMessages(overviewMessages);
  const [showsAll, setShowsAll] = useState(false);
  if (children.length === 0) return null;
  const isCut = !showsAll && children.length > SHOWN_AT_FIRST;
  return (
    <Section
      title={title}
      actions={
        isCut && (
          <Button small onPress={() => setShowsAll(true)}>
            {t.showAll(children.length)}
          </Button>
        )
      }
    >
      <ul className="problems">{isCut ? children.slice(0, SHOWN_AT_FIRST) : children}</ul>
    </Section>
  );
}

interface ChangeProps {
  name: Schema['Name'] & FileSet;
  /** Its id. Without one, the change is a rollout. */
  proposal?: string;
  tone: Tone;
  time: string;
  children: ReactNode;
}

function Change({ name, proposal, tone, time, children }: ChangeProps) {
  const { andMore } = useMessages(changeMessages);
  const Icon = proposal ? GitPullRequest : tone === 'info' ? Footprints : TONE_ICONS[tone];
  return (
    <li>
      <Link
        to="/configuration"
        search={{ ...nameOf(name), tab: proposal ? 'proposals' : 'rollout', proposal }}
        className={`tone-${tone}`}
      >
        <Icon aria-hidden />
        <span className="grow">
          <strong>
            <QualifiedName name={name} bare />
            {isSeveral(name) && ` ${andMore(fileCount(name) - 1)}`}
          </strong>{' '}
          {children}
        </span>
        <PlaceTag name={name} />
        <span className="muted">
          <Time value={time} />
        </span>
        <ChevronRight aria-hidden />
      </Link>
    </li>
  );
}
