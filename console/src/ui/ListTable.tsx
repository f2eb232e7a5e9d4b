// A table of a list of the API, with all its states. It fetches further pages while the user scrolls.
import type { ReactNode } from 'react';
import { type PagedList, useWholeList } from '@/api/paged-list';
import { useMessages } from '@/i18n/messages';
import { commonMessages } from './messages';
import { Empty, Loaded, MissingNodes, Skeleton } from './states';
import { Table, type TableProps } from './Table';

/** So few need no count. */
const FEW_ROWS = 8;

interface Props<Row> extends Omit<TableProps<Row>, 'rows' | 'onNearEnd' | 'outdated' | 'footer' | 'selectAll'> {
  list: PagedList<Row>;
  /** Shown in place of a table without rows. */
  empty: ReactNode;
}

export function ListTable<Row>({ list, empty, ...table }: Props<Row>) {
  const t = useMessages(commonMessages);
  const { selection, rowKey } = table;
  const whole = useWholeList(list, (rows) => selection?.onChange(new Set(rows.map(rowKey))));
  const isWhole = !list.hasMore || list.isFull;
  const selectAll = selection && {
    checked: whole.pending || (isWhole && Boolean(list.data?.every((row) => selection.keys.has(rowKey(row))))),
    // Nothing is selected while pages load, so that no action can take a part for all.
    onChange(checked: boolean) {
      selection.onChange(new Set());
      if (checked) whole.start();
      else whole.cancel();
    },
  };
  // Without the part of some node, the page cannot say that there is nothing.
  const none = empty && list.missing.length > 0 ? <Empty title={t.noneAtOthers} /> : empty;
  const footer = (count: number) => (
    <>
      {list.hasMore && list.total === undefined ? t.firstRows(count) : t.rowCount(count, list.total)}
      {list.isFull && <strong> {t.tooManyRows}</strong>}
    </>
  );
  return (
    <Loaded query={list}>
      {(rows) => (
        <>
          <MissingNodes missing={list.missing} />
          {rows.length > 0 && (
            <Table
              {...table}
              rows={rows}
              selectAll={selectAll}
              outdated={list.outdated}
              onNearEnd={list.loadMore}
              footer={(rows.length > FEW_ROWS || list.hasMore) && footer(rows.length)}
            />
          )}
          {rows.length === 0 && (list.hasMore || list.outdated ? <Skeleton /> : none)}
        </>
      )}
    </Loaded>
  );
}
