// Why clients get something else than the instances of a service suggest: a bad change, a threshold, other clusters, refusals.
import { lazy, Suspense, useState } from 'react';
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { whyMessages } from '@/features/instances/why-messages';
import { useMessages } from '@/i18n/messages';
import { hostAndPort } from '@/text/address';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { Time } from '@/ui/Time';
import { scanOptions } from './scan-options';
import { suspectsOf } from './suspects';

const MOST_REFUSALS = 3;
const MOST_SUSPECTS = 2;
/** A node looks up the fetches of so many instances. */
const MOST_EXPLAINED = 100;

// It brings the editor along.
const SuspectedChange = lazy(async () => ({ default: (await import('./SuspectedChange')).SuspectedChange }));

export function ServiceWarnings({ service, instances }: { service: Schema['Name']; instances: number }) {
  const t = useMessages(whyMessages);
  // Refusals and subscriptions make no events.
  const options = { ...scanOptions(service, instances), keepPrevious: true };
  const [limit, setLimit] = useState(1);
  const { data, dataUpdatedAt } = useApi(call('GET', 'why', { query: { ...service, limit } }), options);
  // Those that clients cannot call come first.
  const wanted = (data?.items[0]?.state ?? 'up') === 'up' ? 1 : MOST_EXPLAINED;
  if (wanted > limit) setLimit(wanted);
  const { usable, protectThreshold, waiting = [], clusters = [] } = data?.services[0] ?? {};
  const asked = [...new Set(waiting.map((subscriber) => `“${subscriber.clusters}”`))];
  const { items = [], total = 0 } = data ?? {};
  const isCut = total > items.length && Boolean(items.at(-1)?.fetched);
  return (
    <>
      <Suspense>
        {suspectsOf(items, usable === 0, dataUpdatedAt, data?.fetchedByOthers)
          .slice(0, MOST_SUSPECTS)
          .map((suspect) => (
            <SuspectedChange key={suspect.change.version} {...suspect} isCut={isCut} />
          ))}
      </Suspense>
      {typeof protectThreshold === 'number' && <Banner tone="warning">{t.threshold(protectThreshold)}</Banner>}
      {clusters.length > 0 && (
        <Banner tone="warning">
          <SafeText>{t.otherClusters(waiting.length, asked.join(', '), clusters.join(', '))}</SafeText>
        </Banner>
      )}
      {data?.refusals?.slice(0, MOST_REFUSALS).map(({ ip, port, request, from, node, reason, denied, time }) => (
        <Banner key={JSON.stringify([ip, port, request, from, node])} tone="warning">
          <SafeText>{`${t.refused[request](ip ? hostAndPort({ ip, port }) : t.anInstance, from)} “${reason}”`}</SafeText>{' '}
          (
          <Time value={time} />) {denied && t.denied}
        </Banner>
      ))}
    </>
  );
}
