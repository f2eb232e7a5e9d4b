// The services of a namespace.
import { useSearch } from '@tanstack/react-router';
import { Plus } from 'lucide-react';
import { useState } from 'react';
import { call, type Schema } from '@/api/client';
import { fetchAll, usePagedList } from '@/api/paged-list';
import { keyIn, useSetParams } from '@/app/url-state';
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
import type { Column } from '@/ui/Table';
import { Time } from '@/ui/Time';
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
  const request = call('GET', 'services', { query: { namespace, text: search.text, state: state && [state] } });
  // A service without instances comes and goes without an event.
  const list = usePagedList(request, { live: inNamespace(namespace), pollMs: 15_000 });
  const isNarrow = useIsNarrow();
  const [isCreating, setIsCreating] = useState(false);
  const columns: Column<Service>[] = [
    {
      header: common.name,
      cell: (row) => (
        <>
          <ServiceLink name={row} bare={!isNarrow} /> {row.persistent && <Tag>{t.persistent}</Tag>}
        </>
      ),
    },
    {
      header: common.group,
      width: 180,
      secondary: true,
      cell: (row) => (
        <span className="muted">
          <SafeText>{row.group}</SafeText>
        </span>
      ),
    },
    { header: common.state, width: 140, cell: (row) => <ServiceState service={row} /> },
    { header: t.healthyOfAll, width: 190, cell: (row) => <HealthyOfAll counts={row.instances} /> },
    { header: t.overrides, width: 100, align: 'end', secondary: true, cell: (row) => row.overrides || '' },
    {
      header: t.changed,
      width: 130,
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
  const reset = () => setParams({ text: undefined, state: undefined });
  return (
    <Page title={t.title} namespace={namespace} actions={actions}>
      <Toolbar>
        <FilterField label={t.filter} value={search.text} onChange={(text) => setParams({ text })} />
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
        empty={search.text || state ? <NoMatchingService text={search.text} onReset={reset} /> : <NoServiceYet />}
      />
      {isCreating && <CreateServiceDialog onClose={() => setIsCreating(false)} />}
    </Page>
  );
}
