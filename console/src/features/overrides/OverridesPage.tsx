// The overrides of a namespace: what, who, why, and until when.
import { useSearch } from '@tanstack/react-router';
import { Hand } from 'lucide-react';
import { useState } from 'react';
import { call } from '@/api/client';
import { usePagedList } from '@/api/paged-list';
import { keyIn, useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { inNamespace } from '@/live/relevance';
import { DEFAULT_GROUP, useNamespace } from '@/session/namespace';
import { FilterField } from '@/ui/FilterField';
import { choicesOf, SelectField } from '@/ui/fields';
import { ListTable } from '@/ui/ListTable';
import { AddressLink, ServiceLink } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { useIsNarrow } from '@/ui/narrow';
import { Facts, Page, Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Empty, NoMatch } from '@/ui/states';
import type { Column } from '@/ui/Table';
import { Time } from '@/ui/Time';
import { overrideMessages } from './messages';
import { EndButton, EndOverrideDialog, OverrideKind, Until } from './override';
import { type Override, overrideKey } from './override-key';

export function OverridesPage() {
  const t = useMessages(overrideMessages);
  const common = useMessages(commonMessages);
  const namespace = useNamespace();
  const search = useSearch({ from: '/overrides' });
  const setParams = useSetParams<typeof search>();
  const kind = keyIn(search.kind, t.kinds);
  const query = { namespace, text: search.text, kind: kind && [kind] };
  const list = usePagedList(call('GET', 'overrides', { query }), { live: inNamespace(namespace), pollMs: 10_000 });
  const [ending, setEnding] = useState<Override>();
  const isNarrow = useIsNarrow();
  const facts: Column<Override>[] = [
    {
      header: common.service,
      width: 290,
      sortBy: (row) => row.name,
      cell: ({ group, name }) =>
        name ? <ServiceLink name={{ namespace, group: group ?? DEFAULT_GROUP, name }} /> : t.allServices,
    },
    {
      header: common.address,
      width: 160,
      sortBy: (row) => row.ip,
      cell: ({ ip, port }) => ip && <AddressLink ip={ip} port={port} />,
    },
    { header: t.what, width: 130, cell: (row) => <OverrideKind override={row} /> },
    {
      header: t.who,
      width: 96,
      sortBy: (row) => row.by,
      cell: (row) => (row.by ? <SafeText>{row.by}</SafeText> : <span className="muted">{common.unknown}</span>),
    },
    { header: t.why, cell: (row) => row.reason && <SafeText>{row.reason}</SafeText> },
    {
      header: t.since,
      width: 90,
      sortBy: (row) => row.since,
      cell: (row) => (
        <span className="muted">
          <Time value={row.since} />
        </span>
      ),
    },
    { header: t.until, width: 80, cell: (row) => <Until override={row} /> },
  ];
  const stacked: Column<Override> = {
    header: t.title,
    cell: (row) => <Facts facts={facts.map(({ header, cell }) => Boolean(cell(row)) && [header, cell(row)])} />,
  };
  const columns: Column<Override>[] = [
    ...(isNarrow ? [stacked] : facts),
    {
      header: common.actions,
      width: 76,
      align: 'end',
      cell: (row) => <EndButton override={row} onPress={() => setEnding(row)} />,
    },
  ];
  const empty =
    search.text || kind ? (
      <NoMatch onReset={() => setParams({ text: undefined, kind: undefined })} />
    ) : (
      <Empty icon={Hand} title={t.none}>
        {t.noneHint}
      </Empty>
    );
  return (
    <Page title={t.title} namespace={namespace} description={t.description}>
      <Toolbar>
        <FilterField label={t.filter} value={search.text} onChange={(text) => setParams({ text })} />
        <SelectField
          inline
          label={t.what}
          value={kind ?? ''}
          choices={choicesOf(t.kinds, common.all)}
          onChange={(kind) => setParams({ kind })}
        />
      </Toolbar>
      <ListTable wrap label={t.title} list={list} columns={columns} rowKey={overrideKey} empty={empty} />
      {ending && <EndOverrideDialog override={ending} onClose={() => setEnding(undefined)} />}
    </Page>
  );
}
