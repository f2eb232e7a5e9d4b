// After a change: how many subscribers of a service have the new list, live.
import { useEffect, useState } from 'react';
import type { Schema } from '@/api/client';
import { useMessages } from '@/i18n/messages';
import { Banner, Skeleton } from '@/ui/states';
import { clientMessages } from './messages';
import { SubscriberTable, useSubscribers } from './SubscriberTable';

/** Until the change has reached the other nodes, their subscribers still count as current. */
const REPLICATION_MS = 300;

export function Delivery({ service }: { service: Schema['Name'] }) {
  const [isSpread, setIsSpread] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setIsSpread(true), REPLICATION_MS);
    return () => clearTimeout(timer);
  }, []);
  return isSpread ? <Progress service={service} /> : <Skeleton />;
}

function Progress({ service }: { service: Schema['Name'] }) {
  const t = useMessages(clientMessages);
  const [openedAt] = useState(Date.now);
  const list = useSubscribers(service, 1_000);
  const { loadMore } = list;
  useEffect(() => loadMore?.(), [loadMore]);
  if (list.dataUpdatedAt < openedAt && !list.error) return <Skeleton />;
  const all = list.total ?? list.data?.length ?? 0;
  const current = list.data?.filter((row) => row.push.state === 'current').length ?? 0;
  const isComplete = current === all && list.missing.length === 0 && !list.hasMore;
  return (
    <>
      {all > 0 && (
        <Banner tone={isComplete ? 'good' : 'info'}>
          <strong>{t.delivered(current, all)}</strong>
          {isComplete && <p className="muted">{t.deliveredHint}</p>}
        </Banner>
      )}
      <SubscriberTable list={list} by="client" compact />
    </>
  );
}
