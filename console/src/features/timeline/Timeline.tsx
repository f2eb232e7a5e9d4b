// A timeline with its filters of kind and time, and its CSV. The page says whose events it has.
import { type ReactNode, useMemo } from 'react';
import { call, type QueryOf, type Schema } from '@/api/client';
import { fetchAll, usePagedList } from '@/api/paged-list';
import type { ReadOptions } from '@/api/query';
import { keyIn, useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { CsvButton } from '@/ui/download';
import { choicesOf, Segmented, SelectField } from '@/ui/fields';
import { commonMessages } from '@/ui/messages';
import { Toolbar } from '@/ui/Page';
import { NoMatch } from '@/ui/states';
import { TimeField, toTime } from '@/ui/TimeField';
import { authorOf } from './EventSentence';
import { EventTable } from './EventTable';
import { timelineMessages } from './messages';

type Event = Schema['Event'];

const KINDS = {
  instances: ['up', 'down', 'healthy', 'unhealthy', 'changed', 'serviceEmpty', 'serviceRecovered'],
  losses: ['down', 'unhealthy', 'serviceEmpty'],
  overrides: ['override'],
  configurations: [
    'configuration',
    'proposalOpened',
    'proposalClosed',
    'rolloutAdvanced',
    'rolloutPaused',
    'rolloutPromoted',
    'rolloutStopped',
    'rolloutAlarm',
  ],
  nodes: ['memberUp', 'memberDown', 'memberJoined', 'memberLeft'],
} satisfies Record<string, Schema['EventKind'][]>;

const MINUTES = { '15m': 15, '1h': 60, '24h': 1_440 };

const part = (name: string) => (event: Event) => (event.subject as Record<string, string | number | null>)[name];

const CSV_COLUMNS = {
  time: (event: Event) => event.time,
  kind: (event: Event) => event.kind,
  ...Object.fromEntries(['namespace', 'group', 'name', 'ip', 'port', 'cluster'].map((name) => [name, part(name)])),
  cause: (event: Event) => event.cause,
  by: (event: Event) => authorOf(event.by),
  reason: (event: Event) => event.reason,
  node: (event: Event) => part('address')(event) ?? event.node,
  repetitions: (event: Event) => event.repetitions,
  before: (event: Event) => event.before && JSON.stringify(event.before),
  after: (event: Event) => event.after && JSON.stringify(event.after),
};

export interface TimelineParams {
  text?: string;
  kind?: string;
  range?: string;
  /** In RFC 3339, so that a link shows the same events in each time zone. */
  from?: string;
  to?: string;
}

interface Props {
  subject: Pick<QueryOf<'events'>, 'namespace' | 'group' | 'name' | 'ip'>;
  live: ReadOptions['live'];
  params: TimelineParams;
  /** Leaves out the kinds that a service does not have. */
  ofService?: boolean;
  /** Stands first in the toolbar. */
  children?: ReactNode;
}

export function Timeline({ subject, live, params, ofService, children }: Props) {
  const t = useMessages(timelineMessages);
  const common = useMessages(commonMessages);
  const setParams = useSetParams<TimelineParams>();
  const kind = keyIn(params.kind, KINDS);
  const range = keyIn(params.range, t.ranges);
  const since = useMemo(
    () =>
      range === 'custom' ? toTime(params.from) : range && new Date(Date.now() - MINUTES[range] * 60_000).toISOString(),
    [range, params.from],
  );
  const until = range === 'custom' ? toTime(params.to) : undefined;
  // Nodes belong to no namespace.
  const request = call('GET', 'events', {
    query: { ...(kind === 'nodes' ? {} : subject), kind: kind && KINDS[kind], since, until },
  });
  const list = usePagedList(request, { live: kind === 'nodes' || live });
  const kinds = choicesOf(t.kinds, common.all).filter(
    ({ value }) => !ofService || !['configurations', 'nodes'].includes(value),
  );
  const reset = () => setParams({ text: undefined, kind: undefined, range: undefined, from: undefined, to: undefined });
  return (
    <>
      <Toolbar>
        {children}
        <Segmented
          inline
          label={t.range}
          value={range ?? ''}
          choices={choicesOf(t.ranges, common.all)}
          onChange={(range) => setParams({ range })}
        />
        {range === 'custom' &&
          (['from', 'to'] as const).map((end) => (
            <TimeField key={end} label={t[end]} value={params[end]} onChange={(time) => setParams({ [end]: time })} />
          ))}
        <SelectField
          inline
          label={t.kind}
          value={kind ?? ''}
          choices={kinds}
          onChange={(kind) => setParams({ kind })}
        />
        <span className="grow" />
        <CsvButton name="events" rows={() => fetchAll(request)} columns={CSV_COLUMNS} />
      </Toolbar>
      <EventTable list={list} empty={params.text || kind || range ? <NoMatch onReset={reset} /> : undefined} />
    </>
  );
}
