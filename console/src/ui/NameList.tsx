// A list that is small enough to be loaded whole and filtered in the browser, with its toolbar.

import { useSearch } from '@tanstack/react-router';
import type { ReactNode } from 'react';
import { useSetParams } from '@/app/url-state';
import { useMessages } from '@/i18n/messages';
import { FilterField } from './FilterField';
import { commonMessages } from './messages';
import { Toolbar } from './Page';
import { type Loadable, Loaded, NoMatch } from './states';
import { Table, type TableProps } from './Table';

interface Props<Row> extends Omit<TableProps<Row>, 'rows'> {
  /** Or the rows, if the page has them already. */
  query: Loadable<Row[]> | Row[];
  /** The texts of a row that the filter looks at. */
  textsOf: (row: Row) => string[];
  actions?: ReactNode;
  empty?: ReactNode;
}

export function NameList<Row>({ query, textsOf, actions, empty, ...table }: Props<Row>) {
  const t = useMessages(commonMessages);
  const { text } = useSearch({ strict: false });
  const setParams = useSetParams<{ text: string }>();
  const wanted = text?.trim().toLowerCase() ?? '';
  const matching = (all: Row[]) => {
    const rows = all.filter((row) => textsOf(row).some((each) => each.toLowerCase().includes(wanted)));
    if (rows.length > 0) return <Table {...table} rows={rows} />;
    return all.length > 0 ? <NoMatch onReset={() => setParams({ text: undefined })} /> : empty;
  };
  return (
    <>
      <Toolbar>
        <FilterField label={t.filterByName} value={text} onChange={(next) => setParams({ text: next })} />
        <span className="grow" />
        {actions}
      </Toolbar>
      {Array.isArray(query) ? matching(query) : <Loaded query={query}>{matching}</Loaded>}
    </>
  );
}
