// The first page: problems, then counts, charts and the latest events.

import { Link, Navigate, useSearch } from '@tanstack/react-router';
import { lazy, Suspense } from 'react';
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { keyIn } from '@/app/url-state';
import { NoServiceYet } from '@/features/services/empty-states';
import { EventFeed } from '@/features/timeline/EventFeed';
import { useLatestEvents } from '@/features/timeline/latest-events';
import { useMessages } from '@/i18n/messages';
import { useIsNodeSilent } from '@/live/node-silence';
import { inNamespace } from '@/live/relevance';
import { useNamespace } from '@/session/namespace';
import { useIsOnlyAuditor } from '@/session/session';
import { Page, Section } from '@/ui/Page';
import { Loaded, Skeleton } from '@/ui/states';
import { Changes } from './Changes';
import { Counts } from './Counts';
import { overviewMessages } from './messages';
import { Notes, Problems } from './Problems';
import './overview.css';

const Charts = lazy(async () => ({ default: (await import('./Charts')).Charts }));

const POLL_MS = 5_000;

/** Instances come and go all the time in a large cluster, and each overview asks all members. */
const isRare = ({ subject }: Schema['Event']) => subject.type !== 'instance';

const isLoss = ({ kind }: Schema['Problem']) => kind === 'mostInstancesLost' || kind === 'instancesKeepEnding';

export function OverviewPage() {
  return useIsOnlyAuditor() ? <Navigate to="/administration" replace /> : <Overview />;
}

function Overview() {
  const t = useMessages(overviewMessages);
  const namespace = useNamespace();
  const range = keyIn(useSearch({ from: '/' }).range, t.ranges) ?? '1h';
  const options = { live: isRare, pollMs: POLL_MS, keepPrevious: true };
  // A problem in production must not hide behind the choice of another namespace.
  const everywhere = useApi(call('GET', 'overview', { query: { minutes: 0 } }), options);
  const here = useApi(call('GET', 'overview', { query: { namespace, minutes: range === '1h' ? 60 : 1_440 } }), options);
  const events = useLatestEvents({ namespace }, inNamespace(namespace));
  const isSilent = useIsNodeSilent();
  const isNew = here.data?.counts.services === 0 && events.data?.length === 0;
  return (
    <Page title={t.title} namespace={namespace}>
      <Loaded query={everywhere}>
        {(overview) => <Problems overview={overview} isStale={isSilent || everywhere.isError} />}
      </Loaded>
      <Notes notes={everywhere.data?.notes} />
      <Changes />
      <Loaded query={{ ...here, error: everywhere.error ? null : here.error }}>
        {({ counts, series, missing, notes }) => (
          <>
            <Counts
              counts={counts}
              isPartial={missing.length > 0}
              isStale={isSilent || here.isError}
              hasLosses={notes?.some(isLoss) ?? false}
            />
            {isNew && <NoServiceYet />}
            {series && (
              <Suspense fallback={<Skeleton />}>
                <Charts series={series} range={range} />
              </Suspense>
            )}
          </>
        )}
      </Loaded>
      {!isNew && (
        <Section title={t.latest} actions={<Link to="/timeline">{t.timeline}</Link>}>
          <Loaded query={events}>
            {(items) => <EventFeed events={items} loadedSince={events.loadedSince} most={8} />}
          </Loaded>
        </Section>
      )}
    </Page>
  );
}
