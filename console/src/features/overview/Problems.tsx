// What needs attention, each as a link to the page that says more.

import { Link, type LinkOptions } from '@tanstack/react-router';
import { ChevronRight } from 'lucide-react';
import { type ReactElement, useState } from 'react';
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { toneOf, useRollouts } from '@/features/rollouts/rollout';
import { useMessages } from '@/i18n/messages';
import { ActionDialog } from '@/ui/ActionDialog';
import { TONE_ICONS, type Tone } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { PlaceTag } from '@/ui/links';
import { Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Banner, MissingNodes } from '@/ui/states';
import { Time } from '@/ui/Time';
import { overviewMessages } from './messages';
import { keyOf, ProblemText } from './ProblemText';

type Problem = Schema['Problem'];

const NODES: LinkOptions = { to: '/cluster' };
const SHOWN_AT_FIRST = 6;
const WARNINGS: Problem['kind'][] = ['memoryShort', 'keptList', 'pushesFailing', 'listenersBehind', 'rolloutPaused'];
const LOCKOUTS: Problem['kind'][] = ['tokensRevoked', 'tokenKeyUnknown', 'credentialsRefused', 'permissionsMissing'];
const OF_SITES: Problem['kind'][] = ['siteUnreachable', 'siteUnknown', 'readBySites'];

function hasOnlySubscribers({ kind, unregistered }: Problem): boolean {
  return unregistered || kind === 'interfaceUnregistered';
}

function linkOf(problem: Problem): LinkOptions {
  const { kind, subject } = problem;
  if (kind === 'awaitsImport') return { to: '/configurations' };
  if (kind === 'bridgeFailing' || kind === 'bridgeIncomplete') return { to: '/bridge' };
  if (kind === 'tokenExpires') return { to: '/administration', search: { tab: 'tokens' } };
  if (LOCKOUTS.includes(kind)) return { to: '/administration', search: { tab: 'audit' } };
  if (kind === 'productionLinked') return { to: '/administration', search: { tab: 'namespaces' } };
  if (OF_SITES.includes(kind)) return { to: '/cluster', search: { tab: 'sites' } };
  if (!subject) return NODES;
  if (kind === 'listenersBehind' || kind === 'secretsDenied' || kind === 'secretsRefused')
    return { to: '/configuration', search: { ...subject, tab: 'listeners' } };
  if (kind === 'rolloutPaused') return { to: '/configuration', search: { ...subject, tab: 'rollout' } };
  const tab = kind === 'pushesFailing' || hasOnlySubscribers(problem) ? 'subscribers' : undefined;
  return { to: '/service', search: { ...subject, tab } };
}

export function Problems({ overview, isStale }: { overview: Schema['Overview']; isStale: boolean }) {
  const { problems, problemsTotal, missing } = overview;
  const t = useMessages(overviewMessages);
  // Such a rollout is listed below, and no banner may say that all is well.
  const hasStoppedRollout = useRollouts().data?.some((rollout) => ['bad', 'warning'].includes(toneOf(rollout)));
  if (problems.length === 0 && (hasStoppedRollout || isStale)) return <MissingNodes missing={missing} />;
  if (problems.length === 0) {
    return (
      <>
        <MissingNodes missing={missing} />
        <Banner tone={missing.length > 0 ? 'neutral' : 'good'}>
          {missing.length > 0 ? t.noKnownProblem : t.noProblem}
        </Banner>
      </>
    );
  }
  return (
    <Section title={t.problems} actions={<small className="muted">{t.inAllNamespaces}</small>}>
      <MissingNodes missing={missing} />
      <ProblemList problems={problems} total={problemsTotal} />
    </Section>
  );
}

export function Notes({ notes = [] }: { notes: Problem[] | undefined }): ReactElement | null {
  const t = useMessages(overviewMessages);
  if (notes.length === 0) return null;
  return (
    <Section title={t.notes}>
      <ProblemList problems={notes} total={notes.length} areNotes />
    </Section>
  );
}

/** Repeats what leads to the list of nodes, in which such a node may look well. */
export function ClusterProblems(): ReactElement {
  const { data } = useApi(call('GET', 'overview', { query: { minutes: 0 } }), { live: false, pollMs: 10_000 });
  const banner = (all: Problem[] | undefined, tone: Tone): ReactElement | false => {
    const meant = all?.filter((problem) => linkOf(problem) === NODES) ?? [];
    return (
      meant.length > 0 && (
        <Banner tone={tone}>
          {meant.map((problem) => (
            <p key={keyOf(problem)}>
              <ProblemText problem={problem} />
            </p>
          ))}
        </Banner>
      )
    );
  };
  return (
    <>
      {banner(data?.problems, 'bad')}
      {banner(data?.notes, 'warning')}
    </>
  );
}

function ProblemList({
  problems,
  total,
  areNotes,
}: {
  problems: Problem[];
  total: number;
  areNotes?: boolean;
}): ReactElement {
  const t = useMessages(overviewMessages);
  const [showsAll, setShowsAll] = useState(false);
  const [dismissing, setDismissing] = useState<Schema['Name'] | null>();
  const shown = showsAll ? problems : problems.slice(0, SHOWN_AT_FIRST);
  return (
    <>
      <ul className="problems">
        {shown.map((problem) => {
          const tone = areNotes || WARNINGS.includes(problem.kind) ? 'warning' : 'bad';
          const Icon = TONE_ICONS[tone];
          return (
            <li key={keyOf(problem)}>
              <Link {...linkOf(problem)} className={`tone-${tone}`}>
                <Icon aria-hidden />
                <span className="grow">
                  <ProblemText problem={problem} />
                </span>
                {problem.subject && <PlaceTag name={problem.subject} />}
                {problem.since && (
                  <span className="muted">
                    <Time value={problem.since} />
                  </span>
                )}
                <ChevronRight aria-hidden />
              </Link>
              {(problem.detail === 'lost' || hasOnlySubscribers(problem)) && (
                <Button small onPress={() => setDismissing(problem.subject)}>
                  {t.dismiss}
                </Button>
              )}
            </li>
          );
        })}
      </ul>
      {shown.length < problems.length && (
        <div>
          <Button small onPress={() => setShowsAll(true)}>
            {t.showAll(problems.length)}
          </Button>
        </div>
      )}
      {showsAll && total > problems.length && <p className="muted">{t.more(total - problems.length)}</p>}
      {dismissing && (
        <ActionDialog
          title={t.dismissTitle}
          namespace={dismissing.namespace}
          confirm={t.dismiss}
          calls={[call('DELETE', 'overview/problem', { query: dismissing })]}
          done={t.dismissed}
          onClose={() => setDismissing(null)}
        >
          <p>
            <SafeText>{t.dismissHint(dismissing.name)}</SafeText>
          </p>
        </ActionDialog>
      )}
    </>
  );
}
