// The instances that the callers of a service get from other groups and namespaces.
import { type ReactNode, useState } from 'react';
import { call, type Schema } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { addressParam } from '@/features/instances/instance';
import { instanceMessages } from '@/features/instances/messages';
import { useMessages } from '@/i18n/messages';
import { useNeeds } from '@/session/session';
import { hostAndPort } from '@/text/address';
import { StateBadge } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { ListTable } from '@/ui/ListTable';
import { ServiceLink } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { MetadataTags } from '@/ui/metadata';
import { Section } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Empty } from '@/ui/states';
import { fallbackMessages } from './messages';
import { QuarantineDialog } from './QuarantineDialog';
import { placeOf, type ServiceProps, useFallbackRule } from './rules';

/** A service at another site has no page in this console. */
function Source({ instance: { source, site } }: { instance: Schema['BorrowedInstance'] }): ReactNode {
  const t = useMessages(fallbackMessages);
  if (!site) return <ServiceLink name={source} />;
  return (
    <>
      <SafeText>{placeOf(source)}</SafeText>{' '}
      {site.state === 'stale' && <StateBadge tone="warning">{t.stale}</StateBadge>}
    </>
  );
}

export function BorrowedInstances(props: ServiceProps): ReactNode {
  const t = useMessages(fallbackMessages);
  const common = useMessages(commonMessages);
  const { weight, actions } = useMessages(instanceMessages);
  const needs = useNeeds().operate();
  const [hiding, setHiding] = useState<Schema['BorrowedInstance']>();
  const enabled = Boolean(useFallbackRule(props)?.sources.length);
  // A reader without a permission for a source gets none of its events, so the list is polled.
  const request = call('GET', 'instances/borrowed', { query: props.service });
  const list = usePagedList(request, { enabled, live: false, pollMs: 3_000 });
  if (!enabled) return null;
  return (
    <Section title={t.borrowed}>
      <ListTable
        label={t.borrowed}
        list={list}
        rowKey={addressParam}
        empty={<Empty title={t.none} />}
        columns={[
          {
            header: common.address,
            width: 180,
            wrap: true,
            cell: (row) => (
              <SafeText mono limit={200}>
                {hostAndPort(row)}
              </SafeText>
            ),
          },
          { header: t.source, wrap: true, cell: (row) => <Source instance={row} /> },
          { header: weight, width: 90, align: 'end', secondary: true, cell: (row) => row.weight },
          {
            header: common.cluster,
            width: 110,
            wrap: true,
            secondary: true,
            cell: (row) => <SafeText>{row.cluster}</SafeText>,
          },
          { header: common.metadata, secondary: true, cell: (row) => <MetadataTags metadata={row.metadata} /> },
          // A local instance has its actions on the page of its source.
          Boolean(list.data?.some((row) => row.site)) && {
            header: common.actions,
            width: 120,
            align: 'end',
            cell: (row) =>
              row.site && (
                <Button small needs={needs} onPress={() => setHiding(row)}>
                  {actions.quarantine}
                </Button>
              ),
          },
        ]}
      />
      {hiding && <QuarantineDialog instance={hiding} isLast={list.total === 1} onClose={() => setHiding(undefined)} />}
    </Section>
  );
}
