// Instances, with actions for those that the user selects.
import { type ReactNode, useState } from 'react';
import { call, type QueryOf } from '@/api/client';
import { fetchAll, usePagedList } from '@/api/paged-list';
import type { ReadOptions } from '@/api/query';
import { keyIn, useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { hostAndPort } from '@/text/address';
import { Button } from '@/ui/Button';
import { CsvButton } from '@/ui/download';
import { FilterField } from '@/ui/FilterField';
import { choicesOf, SelectField } from '@/ui/fields';
import { ListTable } from '@/ui/ListTable';
import { ServiceLink } from '@/ui/links';
import { commonMessages } from '@/ui/messages';
import { MetadataTags } from '@/ui/metadata';
import { Toolbar } from '@/ui/Page';
import { SafeText } from '@/ui/SafeText';
import { Empty, NoMatch } from '@/ui/states';
import type { Column } from '@/ui/Table';
import { Time } from '@/ui/Time';
import { ActionButtons, useInstanceDialog } from './actions';
import { filterOf, type Instance, InstanceLink, InstanceState, rowKeyOf } from './instance';
import { instanceMessages } from './messages';

const CSV_COLUMNS = {
  ...Object.fromEntries(
    (['namespace', 'group', 'name', 'ip', 'port', 'cluster', 'state', 'since'] as const).map((key) => [
      key,
      (row: Instance) => row[key],
    ]),
  ),
  weight: (row: Instance) => row.effective.weight,
  metadata: (row: Instance) => JSON.stringify(row.effective.metadata),
};

interface Filters {
  text?: string;
  state?: string;
  cluster?: string;
}

interface Props {
  /** A part that is left out matches all. */
  service: Pick<QueryOf<'instances'>, 'namespace' | 'group' | 'name'>;
  clusters?: string[];
  filters: Filters;
  options: ReadOptions;
  /** Stands last in the toolbar. */
  children?: ReactNode;
}

export function InstanceTable({ service, clusters = [], filters, options, children }: Props) {
  const t = useMessages(instanceMessages);
  const common = useMessages(commonMessages);
  const setParams = useSetParams<Filters>();
  const state = keyIn(filters.state, t.states);
  const query = { ...service, ...filterOf(filters.text), state: state && [state], cluster: filters.cluster };
  const request = call('GET', 'instances', { query });
  const list = usePagedList(request, options);
  const [keys, setKeys] = useState<ReadonlySet<string>>(new Set());
  const selected = keys.size > 0 ? (list.data?.filter((row) => keys.has(rowKeyOf(row))) ?? []) : [];
  const [dialog, openDialog] = useInstanceDialog(() => setKeys(new Set()));
  const columns = useColumns(
    service.name !== undefined,
    filters.text,
    list.data?.some((row) => row.mirrored),
  );
  const isFiltered = filters.text || state || filters.cluster;
  const reset = () => setParams({ text: undefined, state: undefined, cluster: undefined });
  const clusterChoices = [{ value: '', label: common.all }, ...clusters.map((name) => ({ value: name, label: name }))];
  return (
    <>
      {selected.length > 0 ? (
        <Toolbar>
          <strong>{common.selected(selected.length)}</strong>
          <ActionButtons instances={selected} onAction={openDialog} />
          <Button variant="quiet" onPress={() => setKeys(new Set())}>
            {common.cancel}
          </Button>
        </Toolbar>
      ) : (
        <Toolbar>
          <FilterField label={t.filter} value={filters.text} onChange={(text) => setParams({ text })} />
          <SelectField
            inline
            label={common.state}
            value={state ?? ''}
            choices={choicesOf(t.states, common.all)}
            onChange={(state) => setParams({ state })}
          />
          {clusters.length > 1 && (
            <SelectField
              inline
              label={common.cluster}
              value={filters.cluster ?? ''}
              choices={clusterChoices}
              onChange={(cluster) => setParams({ cluster })}
            />
          )}
          <span className="grow" />
          <CsvButton name="instances" rows={() => fetchAll(request)} columns={CSV_COLUMNS} />
          {children}
        </Toolbar>
      )}
      <ListTable
        label={t.title}
        list={list}
        columns={columns}
        rowKey={rowKeyOf}
        selection={{ keys, onChange: setKeys }}
        empty={isFiltered ? <NoMatch onReset={reset} /> : <Empty title={t.none} />}
      />
      {dialog}
    </>
  );
}

function useColumns(
  ofOneService: boolean,
  sought: string | undefined,
  hasMirrored = false,
): (Column<Instance> | false)[] {
  const t = useMessages(instanceMessages);
  const common = useMessages(commonMessages);
  const weight = ({ effective, registered }: Instance) => (
    <>
      {effective.weight !== registered.weight && (
        <span className="muted" title={t.registeredAs(String(registered.weight))}>
          {registered.weight} →{' '}
        </span>
      )}
      {effective.weight}
    </>
  );
  return [
    {
      header: common.address,
      width: hasMirrored ? 260 : 180,
      wrap: true,
      sortBy: hostAndPort,
      cell: (row) => <InstanceLink instance={row} here={ofOneService} />,
    },
    !ofOneService && {
      header: common.service,
      width: 390,
      wrap: true,
      sortBy: (row) => row.name,
      cell: (row) => <ServiceLink name={row} />,
    },
    {
      header: common.state,
      width: 140,
      sortBy: (row) => row.state,
      cell: (row) => <InstanceState state={row.state} />,
    },
    {
      header: t.since,
      sortBy: (row) => (row.sinceIsUnknown ? '' : row.since),
      width: 100,
      secondary: true,
      cell: (row) => <span className="muted">{row.sinceIsUnknown ? common.unknown : <Time value={row.since} />}</span>,
    },
    ofOneService && {
      header: t.weight,
      width: 90,
      sortBy: (row) => row.effective.weight,
      align: 'end',
      secondary: true,
      cell: weight,
    },
    ofOneService && {
      header: common.cluster,
      sortBy: (row) => row.cluster,
      wrap: true,
      width: 110,
      secondary: true,
      cell: (row) => (
        <span className="muted">
          <SafeText>{row.cluster}</SafeText>
        </span>
      ),
    },
    {
      header: common.metadata,
      secondary: true,
      cell: (row) => <MetadataTags metadata={row.effective.metadata} sought={sought} />,
    },
  ];
}
