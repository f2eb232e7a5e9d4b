// A list that is small enough to be loaded whole and filtered in the browser, with its toolbar.
import type { ReactNode } from 'react';
import { useMessages } from '@/i18n/messages';
import { FilterField } from '@/ui/FilterField';
import { Toolbar } from '@/ui/Page';
import { type Loadable, Loaded, NoMatch } from '@/ui/states';
import { Table, type TableProps } from '@/ui/Table';
import { messages } from './messages';
import { useAdministrationParams } from './url';

interface Props<Row> extends Omit<TableProps<Row>, 'rows'> {
  query: Loadable<Row[]>;
  /** The texts of a row that the filter looks at. */
  textsOf: (row: Row) => string[];
  actions: ReactNode;
  empty?: ReactNode;
}

export function NameList<Row>({ query, textsOf, actions, empty, ...table }: Props<Row>) {
  const t = useMessages(messages);
  const [{ text }, setParams] = useAdministrationParams();
  const wanted = text?.trim().toLowerCase() ?? '';
  return (
    <>
      <Toolbar>
        <FilterField label={t.filterByName} value={text} onChange={(next) => setParams({ text: next })} />
        <span className="grow" />
        {actions}
      </Toolbar>
      <Loaded query={query}>
        {(all) => {
          const rows = all.filter((row) => textsOf(row).some((each) => each.toLowerCase().includes(wanted)));
          if (rows.length > 0) return <Table {...table} rows={rows} />;
          return all.length > 0 ? <NoMatch onReset={() => setParams({ text: undefined })} /> : empty;
        }}
      </Loaded>
    </>
  );
}
