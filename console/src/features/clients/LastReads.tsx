// Who has last asked for the list of a service. Proxies and scripts do that without a subscription.

import type { ReactNode } from 'react';
import { call, type Schema } from '@/api/client';
import { useApi } from '@/api/query';
import { useMessages } from '@/i18n/messages';
import { formatTime } from '@/i18n/time';
import { Facts } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { MissingNodes } from '@/ui/states';
import { Time } from '@/ui/Time';
import { clientMessages } from './messages';

export function LastReads({ service }: { service: Schema['Name'] }) {
  const t = useMessages(clientMessages);
  const { data } = useApi(call('GET', 'subscribers/reads', { query: service }), { live: false, pollMs: 5_000 });
  const found = data?.items[0];
  if (!data || !found) return null;
  const fact = ({ protocol, time, ip }: Schema['LastRead']): [string, ReactNode] => [
    t.lastReadOver(t.protocols[protocol]),
    <>
      <Time value={time} /> · <SafeText mono>{ip}</SafeText>
    </>,
  ];
  return (
    <>
      <Facts facts={found.reads.map(fact)} />
      <p className="muted">
        {(found.reads.length > 0 ? t.readsKnownSince : t.noReadSince)(formatTime(found.since) ?? '')}
      </p>
      <MissingNodes missing={data.missing} />
    </>
  );
}
