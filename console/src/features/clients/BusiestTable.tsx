// The callers with the most requests or errors.
import type { ReactNode } from 'react';
import { call, type Schema } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { formatNumber, useMessages } from '@/i18n/messages';
import { ListTable } from '@/ui/ListTable';
import { AddressLink } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { SafeText } from '@/ui/SafeText';
import { Time } from '@/ui/Time';
import { clientMessages } from './messages';

interface Props {
  by: 'requests' | 'errors';
  text: string | undefined;
  empty: ReactNode;
}

const keyOf = (row: Schema['BusyCaller']): string =>
  JSON.stringify([row.ip, row.clientIp, row.who, row.application, row.sdk]);

function WithDetail({ detail, children }: { detail?: string | null; children: ReactNode }): ReactNode {
  return (
    <div>
      <div>{children}</div>
      {detail && (
        <small className="muted">
          <SafeText limit={80}>{detail}</SafeText>
        </small>
      )}
    </div>
  );
}

export function BusiestTable({ by, text, empty }: Props): ReactNode {
  const t = useMessages(clientMessages);
  const common = useMessages(commonMessages);
  const list = usePagedList(call('GET', 'clients/busiest', { query: { by, text } }), { live: false, pollMs: 10_000 });
  return (
    <ListTable
      label={t.tabs[by]}
      list={list}
      rowKey={keyOf}
      empty={empty}
      wrap
      columns={[
        {
          header: common.address,
          width: 140,
          cell: (row) => (
            <WithDetail detail={row.clientIp && t.saysAddress(row.clientIp)}>
              <AddressLink ip={row.ip} />
            </WithDetail>
          ),
        },
        { header: t.requests, width: 90, align: 'end', cell: (row) => formatNumber(row.requests) },
        {
          header: t.errors,
          width: 100,
          align: 'end',
          cell: (row) =>
            row.lastError != null && (
              <WithDetail detail={t.lastError(row.lastError)}>{formatNumber(row.errors)}</WithDetail>
            ),
        },
        {
          header: t.caller,
          secondary: true,
          cell: (row) => (
            <WithDetail detail={row.sdk}>
              <SafeText limit={200}>{[row.application, row.who].filter(Boolean).join(' · ')}</SafeText>
            </WithDetail>
          ),
        },
        {
          header: t.usualRequest,
          secondary: true,
          cell: ({ usual }) => (
            <WithDetail detail={usual.subject && usual.call}>
              <SafeText limit={200}>{usual.subject || usual.call}</SafeText>
            </WithDetail>
          ),
        },
        {
          header: t.lastRequest,
          width: 116,
          align: 'end',
          secondary: true,
          cell: (row) => (
            <span className="muted">
              <Time value={row.activeAt} />
            </span>
          ),
        },
      ]}
    />
  );
}
