// One event in words: what has happened, then why and by whom.
import {
  CircleCheck,
  CircleMinus,
  CirclePause,
  CirclePlus,
  CircleX,
  FileCode,
  Footprints,
  GitPullRequest,
  Hand,
  Pencil,
  Server,
  TriangleAlert,
} from 'lucide-react';
import { Fragment, type ReactNode } from 'react';
import type { Schema } from '@/api/client';
import { keyIn } from '@/app/url-state';
import { rolloutMessages } from '@/features/rollouts/messages';
import { language, useMessages } from '@/i18n/messages';
import { formatDuration } from '@/i18n/time';
import { DEFAULT_GROUP, useNamespaceName } from '@/session/namespace';
import { AddressLink, ConfigurationLink, PlaceTag, ServiceLink } from '@/ui/links';
import { SafeText } from '@/ui/SafeText';
import type { Fold } from './entries';
import { timelineMessages } from './messages';
import './timeline.css';

type Event = Schema['Event'];
type Words = typeof timelineMessages.en;
type RolloutWords = typeof rolloutMessages.en;
type Sentence = keyof Words['sentences'];

const MARKS = {
  up: ['good', CirclePlus],
  down: ['bad', CircleMinus],
  healthy: ['good', CircleCheck],
  unhealthy: ['warning', TriangleAlert],
  changed: ['neutral', Pencil],
  serviceEmpty: ['bad', CircleX],
  serviceRecovered: ['good', CircleCheck],
  override: ['info', Hand],
  configuration: ['info', FileCode],
  proposalOpened: ['info', GitPullRequest],
  proposalClosed: ['neutral', GitPullRequest],
  rolloutAdvanced: ['info', Footprints],
  rolloutPaused: ['warning', CirclePause],
  rolloutPromoted: ['good', CircleCheck],
  rolloutStopped: ['bad', CircleX],
  rolloutAlarm: ['bad', TriangleAlert],
  memberUp: ['good', Server],
  memberDown: ['bad', Server],
  memberJoined: ['neutral', Server],
  memberLeft: ['neutral', Server],
} as const;

function EventIcon({ event }: { event: Event }) {
  const [tone, Icon] = MARKS[event.kind] ?? MARKS.changed;
  // An orderly shutdown is no alarm.
  return (
    <Icon
      aria-hidden
      className={`event-icon tone-${event.cause === 'deregistered' && event.kind === 'down' ? 'neutral' : tone}`}
    />
  );
}

/** The tab of a configuration that says more about a proposal or a rollout. */
function tabOf(kind: Event['kind']): string | undefined {
  if (kind.startsWith('rollout')) return 'rollout';
  return kind.startsWith('proposal') ? 'proposals' : undefined;
}

const OUTCOMES = {
  approved: 'proposalApproved',
  rejected: 'proposalRejected',
  withdrawn: 'proposalWithdrawn',
  replaced: 'proposalReplaced',
  expired: 'proposalExpired',
} satisfies Record<Schema['ProposalOutcome'], Sentence>;

const outcomeOf = (after: Event['after']) => keyIn(after?.outcome ?? undefined, OUTCOMES);

function sentenceOf({ kind, subject, before, after }: Event): Sentence {
  const outcome = outcomeOf(after);
  if (outcome) return OUTCOMES[outcome];
  if (kind === 'configuration') {
    if ('gray' in subject && subject.gray) return after ? 'grayPublished' : 'grayEnded';
    return after ? 'published' : 'removed';
  }
  if (kind !== 'override') return kind;
  if ((after ?? before)?.state === 'drained') return after ? 'drained' : 'drainEnded';
  if (subject.type !== 'instance') return after ? 'guarded' : 'guardEnded';
  if (before?.quarantined || after?.quarantined) return after ? 'quarantined' : 'quarantineEnded';
  if ((before?.enabled === false) !== (after?.enabled === false))
    return after?.enabled === false ? 'disabled' : 'enabled';
  return after ? 'overridden' : 'overrideEnded';
}

function changesOf(event: Event, t: Words): string[] {
  const { kind, before, after } = event;
  if (kind !== 'changed' && kind !== 'override') return [];
  // The first override of an instance has its weight too, although only `enabled` was set.
  if (!(before && after) && ['disabled', 'enabled'].includes(sentenceOf(event))) return [];
  const change = (name: string, from: unknown, to: unknown) =>
    from === to ? [] : [`${name} ${from ?? '–'} → ${to ?? '–'}`];
  const names = kind === 'changed' ? (['weight', 'enabled', 'quarantined'] as const) : (['weight'] as const);
  const [earlier, later] = [before, after].map((values) => new Map(Object.entries(values?.metadata ?? {})));
  const keys = new Set([...(earlier?.keys() ?? []), ...(later?.keys() ?? [])]);
  return [
    ...names.flatMap((name) => change(t.values[name], before?.[name], after?.[name])),
    ...[...keys].flatMap((key) => change(key, earlier?.get(key), later?.get(key))),
  ];
}

export function authorOf(by: Schema['EventAuthor'] | null | undefined): string | undefined {
  return by?.user ?? by?.ip ?? undefined;
}

/** What a person has said. The node puts the outcome of a proposal before the remark. */
function noteOf({ reason, after }: Event): string | undefined {
  const outcome = outcomeOf(after);
  if (!outcome) return reason ?? undefined;
  return outcome === 'replaced' ? undefined : reason?.slice(`${outcome}: `.length);
}

/** The state, the step and the cause of a rollout. */
function progressOf({ kind, after }: Event, t: Words, words: RolloutWords): (string | false | undefined)[] {
  const state = keyIn(after?.state ?? undefined, words.states);
  const cause = after?.cause !== 'operator' && keyIn(after?.cause ?? undefined, words.causes);
  return [
    kind === 'rolloutStopped' && state && words.states[state],
    after?.step && kind !== 'rolloutPromoted' ? t.step(after.step) : undefined,
    cause && (after?.subject ? words.at(words.causes[cause], after.subject) : words.causes[cause]),
  ];
}

/** The cause, the author, the reason and the changed values. */
function detailsOf(event: Event, t: Words): string {
  const author = authorOf(event.by);
  const note = noteOf(event);
  const isObvious =
    event.cause === 'registered' || event.subject.type === 'member' || event.cause === 'operator' || tabOf(event.kind);
  const details = [
    !isObvious && (t.causes[event.cause] ?? event.cause),
    event.cause !== 'registered' && author && t.by(author),
    note && `“${note}”`,
    ...changesOf(event, t),
    event.repetitions > 1 && t.flapped(event.repetitions),
  ];
  return details.filter(Boolean).join(' · ');
}

function Subject({ event: { kind, subject } }: { event: Event }) {
  const namespaceName = useNamespaceName();
  if (subject.type === 'member') return <SafeText mono>{subject.address}</SafeText>;
  if (subject.type === 'namespace') return <SafeText>{namespaceName(subject.namespace)}</SafeText>;
  if (subject.type === 'configuration') return <ConfigurationLink name={subject} tab={tabOf(kind)} bare />;
  return 'name' in subject && <ServiceLink name={subject} bare />;
}

interface Props {
  event: Event;
  /** The event is the newest of these. */
  fold?: Fold;
  /** Makes a control of the words that count the folded events. */
  opener?: (words: string) => ReactNode;
  /** Leaves out namespace and group, which the page names. */
  bare?: boolean;
}

const PLURALS: Partial<Record<Sentence, Sentence>> = {
  serviceEmpty: 'manyEmpty',
  serviceRecovered: 'manyRecovered',
  published: 'manyPublished',
  removed: 'manyRemoved',
};

function templateOf(event: Event, fold: Fold | undefined, t: Words): string {
  const own = sentenceOf(event);
  if (fold?.of === 'flaps')
    return `${t.sentences[own === 'up' || own === 'down' ? 'flapsOfPresence' : 'flapsOfHealth']} {times}`;
  if (fold?.of === 'repeats') return `${t.sentences[own]} {times}`;
  return t.sentences[(fold && PLURALS[own]) ?? own] ?? t.sentences.other;
}

export function EventSentence({ event, fold, opener = (words) => words, bare }: Props) {
  const t = useMessages(timelineMessages);
  const rollouts = useMessages(rolloutMessages);
  const { subject } = event;
  const counted = (words: string) => opener(fold?.isPartial ? t.atLeast(words) : words);
  const isOfMany = fold !== undefined && fold.services > 1;
  const many =
    fold?.of === 'services' || fold?.of === 'configurations'
      ? counted(t[fold.of](fold.count))
      : isOfMany && t.services(fold.services);
  const parts: Record<string, ReactNode> = {
    '{instance}':
      fold?.of === 'instances'
        ? counted(t.instances(fold.count))
        : subject.type === 'instance' && <AddressLink ip={subject.ip} port={subject.port} />,
    '{service}': many || <Subject event={event} />,
    '{times}':
      fold && opener(t.times(fold.count, formatDuration(Math.max(1, Math.round(fold.seconds)), language.get()))),
  };
  const template = templateOf(event, fold, t);
  const last = fold?.of === 'flaps' && keyIn(event.kind, t.lastly);
  const details = [
    last && t.lastly[last],
    ...progressOf(event, t, rollouts),
    detailsOf(fold ? { ...event, repetitions: 1 } : event, t),
  ];
  return (
    <>
      <EventIcon event={event} />
      <div className="event-text">
        <span className="sentence">
          {template.split(/(\{\w+\})/).map((part) => part && <Fragment key={part}>{parts[part] ?? part}</Fragment>)}
        </span>
        <span className="grow muted">
          <SafeText limit={500}>{details.filter(Boolean).join(' · ')}</SafeText>
        </span>
      </div>
      {!bare && 'group' in subject && <PlaceTag name={isOfMany ? { ...subject, group: DEFAULT_GROUP } : subject} />}
    </>
  );
}
