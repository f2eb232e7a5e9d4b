// The services of a namespace.
import { useSearch } from '@tanstack/react-router';
import { Plus } from 'lucide-react';
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { fetchAll, usePagedList } from '@/api/paged-list';
import { useApi } from '@/api/query';
import { keyIn, useSetParams } from '@/app/url-state';
import { BorrowingBanner } from '@/features/sites/borrowing';
import { useMessages } from '@/i18n/messages';
import { inNamespace } from '@/live/relevance';
import { useNamespace, useNamespaceDetails } from '@/session/namespace';
import { useNeeds, useSession } from '@/session/session';
import { Tag } from '@/ui/Badge';
import { Button } from '@/ui/Button';
import { CsvButton } from '@/ui/download';
import { FilterField } from '@/ui/FilterField';
import { choicesOf, Segmented } from '@/ui/fields';
import { ListTable } from '@/ui/ListTable';
import { nameKey, ServiceLink } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { useIsNarrow } from '@/ui/narrow';
import { Page, Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { nodeSorting } from '@/ui/sorting';
import type { Column } from '@/ui/Table';
import { Time } from '@/ui/Time';
import { ValueFilter } from '@/ui/ValueFilter';
import { CreateServiceDialog } from './CreateServiceDialog';
import { NoMatchingService, NoServiceYet } from './empty-states';
import { HealthyOfAll, ServiceState } from './health';
import { servicesMessages } from './messages';

type Service = Schema['ServiceSummary'];

const CSV_COLUMNS = {
  namespace: (row: Service) => row.namespace,
  group: (row: Service) => row.group,
  name: (row: Service) => row.name,
  state: (row: Service) => row.state,
  healthy: (row: Service) => row.instances.healthy,
  instances: (row: Service) => row.instances.total,
  overrides: (row: Service) => row.overrides,
  changedAt: (row: Service) => row.changedAt,
};

export function ServicesPage() {
  const t = useMessages(servicesMessages);
  const common = useMessages(commonMessages);
  const namespace = useNamespace();
  const { may } = useSession();
  const needs = useNeeds().write(useNamespaceDetails()?.mayServices ?? may, namespace);
  const search = useSearch({ from: '/services' });
  const setParams = useSetParams<typeof search>();
  const state = keyIn(search.state, t.states);
  const { sort, byName, byChange } = nodeSorting(search.sort, (sort) => setParams({ sort }));
  const query = { namespace, group: search.inGroup, text: search.text, state: state && [state], sort };
  const request = call('GET', 'services', { query });
  const filters = useApi(call('GET', 'services/filters', { query: { namespace } }), { live: false, pollMs: 60_000 });
  // A service without instances comes and goes without an event.
  const list = usePagedList(request, { live: inNamespace(namespace), pollMs: 15_000 });
  const isNarrow = useIsNarrow();
  const [isCreating, setIsCreating] = useState(false);
  const columns: Column<Service>[] = [
    {
      header: common.name,
      wrap: true,
      sort: byName,
      cell: (row) => (
        <>
          <ServiceLink name={row} bare={!isNarrow} /> {row.persistent && <Tag>{t.persistent}</Tag>}
          {row.overrides > 0 && <Tag>{t.overrides(row.overrides)}</Tag>}
        </>
      ),
    },
    {
      header: common.group,
      width: 210,
      wrap: true,
      secondary: true,
      cell: (row) => (
        <small className="muted">
          <SafeText>{row.group}</SafeText>
        </small>
      ),
    },
    { header: common.state, width: 130, cell: (row) => <ServiceState service={row} /> },
    { header: t.healthyOfAll, width: 130, cell: (row) => <HealthyOfAll counts={row.instances} /> },
    {
      header: t.changed,
      sort: byChange,
      width: 116,
      align: 'end',
      secondary: true,
      cell: (row) => (
        <span className="muted">
          <Time value={row.changedAt} />
        </span>
      ),
    },
  ];
  const actions = (
    <>
      <CsvButton name="services" rows={() => fetchAll(request)} columns={CSV_COLUMNS} />
      <Button icon={Plus} variant="primary" needs={needs} onPress={() => setIsCreating(true)}>
        {t.create}
      </Button>
    </>
  );
  const reset = () => setParams({ text: undefined, inGroup: undefined, state: undefined });
  return (
    <Page title={t.title} namespace={namespace} actions={actions}>
      <BorrowingBanner namespace={namespace} />
      <Toolbar>
        <FilterField label={t.filter} value={search.text} onChange={(text) => setParams({ text })} />
        <ValueFilter
          label={common.group}
          all={common.allGroups}
          values={filters.data?.groups}
          value={search.inGroup}
          onChange={(inGroup) => setParams({ inGroup })}
        />
        <Segmented
          inline
          label={common.state}
          value={state ?? ''}
          choices={choicesOf(t.states, common.all)}
          onChange={(state) => setParams({ state })}
        />
      </Toolbar>
      <ListTable
        label={t.title}
        list={list}
        columns={columns}
        rowKey={nameKey}
        empty={
          search.text || search.inGroup || state ? (
            <NoMatchingService text={search.text} onReset={reset} />
          ) : (
            <NoServiceYet />
          )
        }
      />
      {isCreating && <CreateServiceDialog onClose={() => setIsCreating(false)} />}
    </Page>
  );
}
