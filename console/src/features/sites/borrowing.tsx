// The services that borrow now. The list of services has only those that are registered.
import { type ReactNode, useState } from 'react';
import { call } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { useApi } from '@/api/query';
import { fallbackMessages } from '@/features/fallbacks/messages';
import { placeOf } from '@/features/fallbacks/rules';
import { formatNumber, useMessages } from '@/i18n/messages';
import { Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { Dialog } from '@/ui/Dialog';
import { ListTable } from '@/ui/ListTable';
import { nameKey, ServiceLink } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Banner } from '@/ui/states';
import { siteMessages } from './messages';

/** Each request decides all lists that have a rule. */
const SCANNED = { live: false, pollMs: 10_000 } as const;
const MOST_NAMED = 5;

function BorrowingTable({ namespace }: { namespace?: string }): ReactNode {
  const t = useMessages(siteMessages);
  const fallbacks = useMessages(fallbackMessages);
  const common = useMessages(commonMessages);
  return (
    <ListTable
      wrap
      label={t.borrowing}
      list={usePagedList(call('GET', 'borrowing-services', { query: { namespace } }), SCANNED)}
      rowKey={(row) => nameKey(row.service)}
      empty={<p className="muted">{fallbacks.none}</p>}
      columns={[
        {
          header: common.service,
          cell: (row) => (
            <>
              <ServiceLink name={row.service} /> {row.drained && <Tag>{t.drained}</Tag>}
            </>
          ),
        },
        { header: fallbacks.source, cell: (row) => <SafeText>{row.sources.map(placeOf).join(', ')}</SafeText> },
        { header: t.instances, width: 90, align: 'end', cell: (row) => formatNumber(row.instances) },
      ]}
    />
  );
}

export function BorrowingServices(): ReactNode {
  return (
    <Section title={useMessages(siteMessages).borrowing}>
      <BorrowingTable />
    </Section>
  );
}

export function BorrowingBanner({ namespace }: { namespace: string }): ReactNode {
  const t = useMessages(siteMessages);
  const [showsAll, setShowsAll] = useState(false);
  const { data } = useApi(call('GET', 'borrowing-services', { query: { namespace, limit: MOST_NAMED } }), SCANNED);
  if (!data?.total) return null;
  const showAll = (
    <Button small onPress={() => setShowsAll(true)}>
      {t.showAll}
    </Button>
  );
  return (
    <Banner tone="neutral" action={showAll}>
      <span className="row">
        {t.borrowingHere(data.total)}
        {data.items.map(({ service }) => (
          <ServiceLink key={nameKey(service)} name={service} />
        ))}
        {data.next && '…'}
      </span>
      {showsAll && (
        <Dialog title={t.borrowing} namespace={namespace} onClose={() => setShowsAll(false)}>
          <BorrowingTable namespace={namespace} />
        </Dialog>
      )}
    </Banner>
  );
}
