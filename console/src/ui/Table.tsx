// The table. It draws only the visible rows, and holds them still under the pointer.
import { useElementScrollRestoration } from '@tanstack/react-router';
import { useVirtualizer, type VirtualItem } from '@tanstack/react-virtual';
import { ArrowDown, ArrowUp, ChevronsUpDown } from 'lucide-react';
import { type KeyboardEvent, type MouseEvent, type ReactNode, useEffect, useMemo, useRef, useState } from 'react';
import { useMessages } from '@/i18n/messages';
import { Button } from './Button';
import { commonMessages } from './messages';
import { useIsNarrow } from './narrow';
import { type HeaderSort, type SortValue, useBrowserSorting } from './sorting';
import { steadyRows } from './steady-rows';

const ROW_HEIGHT = 32;
/** A table with up to so many rows never shrinks for its page. */
const SHORT_TABLE = 5;
const FLEXIBLE_MIN_WIDTH = 90;

/** The heights of the rows of each table when it was left, so that going back finds the same row. */
const measurements = new Map<string, VirtualItem[]>();

export interface Column<Row> {
  header: string;
  cell: (row: Row) => ReactNode;
  /** In pixels. Columns without a width share the rest. */
  width?: number;
  align?: 'end';
  /** Left out in a narrow window. */
  secondary?: boolean;
  /** For names, whose end matters: they take more lines in place of being cut. */
  wrap?: boolean;
  /** The header sorts the rows by this value. The table then loads all of them. */
  sortBy?: (row: Row) => SortValue;
  /** The header asks the node for another order. */
  sort?: HeaderSort;
}

export interface TableProps<Row> {
  label: string;
  /** A click on a row, or Enter, follows the first link in it. */
  columns: (Column<Row> | false)[];
  rows: Row[];
  rowKey: (row: Row) => string;
  selection?: { keys: ReadonlySet<string>; onChange: (keys: ReadonlySet<string>) => void };
  /** The box in the header, for a list of which `rows` may be a part. */
  selectAll?: { checked: boolean; onChange: (checked: boolean) => void };
  /** All columns wrap. */
  wrap?: boolean;
  /** The rows belong to an earlier filter, and are about to be replaced. */
  outdated?: boolean;
  /** The keys of the rows that the user has unfolded. What that adds or removes is not held back. */
  unfolded?: ReadonlySet<string>;
  onNearEnd?: () => void;
  footer?: ReactNode;
}

export function Table<Row>(props: TableProps<Row>) {
  const { label, rowKey, selection, wrap, onNearEnd, footer } = props;
  const t = useMessages(commonMessages);
  const narrow = useIsNarrow();
  const columns = props.columns
    .filter((column) => column !== false)
    .filter((column) => !(narrow && column.secondary))
    .map((column) => (narrow && !(wrap && column.align) ? { ...column, width: undefined } : column));
  const { sorted, headers, isSorted } = useBrowserSorting(props.rows, columns);
  const { rows, gone, withheld, hold, release } = useHeldRows({ ...props, rows: sorted });
  const scroller = useRef<HTMLDivElement>(null);
  const virtualizer = useVirtualizer({
    count: rows.length,
    getScrollElement: () => scroller.current,
    estimateSize: () => ROW_HEIGHT,
    initialOffset: useElementScrollRestoration({ id: label })?.scrollY,
    initialMeasurementsCache: measurements.get(label),
    scrollPaddingStart: ROW_HEIGHT,
    overscan: 12,
    useFlushSync: false,
  });
  useEffect(() => () => void measurements.set(label, [...virtualizer.measurementsCache]), [label, virtualizer]);
  const drawn = virtualizer.getVirtualItems();
  const nearEnd = isSorted || (drawn.at(-1)?.index ?? 0) >= rows.length - 30;
  useEffect(() => {
    if (nearEnd) onNearEnd?.();
  }, [nearEnd, onNearEnd]);
  const minWidth = columns.reduce((sum, column) => sum + (column.width ?? FLEXIBLE_MIN_WIDTH), selection ? 36 : 0);
  return (
    <div
      className="table"
      data-long={rows.length > SHORT_TABLE || undefined}
      onPointerMove={(event) => (event.target as Element).closest('thead') || hold()}
      onPointerLeave={release}
    >
      {withheld > 0 && (
        <div className="table-news">
          <Button small variant="primary" icon={ArrowUp} onPress={release}>
            {t.newRows(withheld)}
          </Button>
        </div>
      )}
      {/* biome-ignore lint/a11y/noStaticElementInteractions: arrows move between the rows */}
      <div
        className="table-scroller"
        ref={scroller}
        data-scroll-restoration-id={label}
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard enters the table here
        tabIndex={0}
        onKeyDown={moveFocus}
      >
        <table
          aria-label={label}
          aria-rowcount={rows.length + 1}
          className={wrap ? 'wrap' : undefined}
          style={narrow ? undefined : { minWidth }}
        >
          <TableHead
            {...props}
            columns={columns.map((column, place) => ({ ...column, sort: column.sort ?? headers[place] }))}
            onSort={release}
          />
          <tbody>
            <Spacer height={drawn[0]?.start ?? 0} />
            {drawn.map(({ index }) => {
              const row = rows[index] as Row;
              const key = rowKey(row);
              return (
                <tr
                  key={key}
                  ref={virtualizer.measureElement}
                  data-index={index}
                  aria-rowindex={index + 2}
                  tabIndex={-1}
                  className={gone.has(key) ? 'gone' : selection?.keys.has(key) ? 'selected' : undefined}
                  onClick={followLink}
                >
                  {selection && <SelectCell selection={selection} rowKey={key} />}
                  {columns.map((column) => (
                    <td key={column.header} className={column.align ?? (column.wrap ? 'wraps' : undefined)}>
                      {column.cell(row)}
                    </td>
                  ))}
                </tr>
              );
            })}
            <Spacer height={virtualizer.getTotalSize() - (drawn.at(-1)?.end ?? 0)} />
          </tbody>
        </table>
      </div>
      {footer && <div className="table-footer">{footer}</div>}
    </div>
  );
}

function useHeldRows<Row>({ rows, rowKey, outdated, unfolded }: TableProps<Row>) {
  const [kept, setHeld] = useState<{ rows: Row[]; unfolded: typeof unfolded }>();
  const held = kept?.unfolded === unfolded ? kept?.rows : undefined;
  const steady = useMemo(() => steadyRows(held, rows, rowKey), [held, rows, rowKey]);
  // Who types a filter, or has pressed a button, wants to see the result. A dialog does not let its `submit` bubble.
  useEffect(() => {
    const release = () => setHeld(undefined);
    const events = ['input', 'submit', 'hashchange'];
    for (const name of events) window.addEventListener(name, release, name === 'submit');
    return () => {
      for (const name of events) window.removeEventListener(name, release, name === 'submit');
    };
  }, []);
  if (outdated && held) setHeld(undefined);
  return {
    ...steady,
    hold: () => !held && !outdated && setHeld({ rows, unfolded }),
    release: () => setHeld(undefined),
  };
}

function TableHead<Row>({
  columns,
  rows,
  rowKey,
  selection,
  selectAll,
  onSort,
}: TableProps<Row> & { columns: Column<Row>[]; onSort: () => void }) {
  const t = useMessages(commonMessages);
  return (
    <thead>
      <tr aria-rowindex={1}>
        {selection && (
          <th className="select">
            <label>
              <input
                type="checkbox"
                aria-label={t.selectAll}
                checked={
                  selectAll?.checked ?? (rows.length > 0 && rows.every((row) => selection.keys.has(rowKey(row))))
                }
                onChange={({ target: { checked } }) =>
                  selectAll ? selectAll.onChange(checked) : selection.onChange(new Set(checked ? rows.map(rowKey) : []))
                }
              />
            </label>
          </th>
        )}
        {columns.map((column: Column<Row>) => (
          <th
            key={column.header}
            scope="col"
            className={column.align}
            style={{ width: column.width }}
            aria-sort={column.sort?.direction}
          >
            {column.sort ? <SortButton {...column.sort} label={column.header} onSort={onSort} /> : column.header}
          </th>
        ))}
      </tr>
    </thead>
  );
}

function SortButton({ label, direction, onPress, onSort }: HeaderSort & { label: string; onSort: () => void }) {
  const Icon = direction ? { ascending: ArrowUp, descending: ArrowDown }[direction] : ChevronsUpDown;
  const press = (event: MouseEvent) => {
    event.currentTarget.closest('.table-scroller')?.scrollTo({ top: 0 });
    onSort();
    onPress();
  };
  return (
    <button type="button" className="sort" onClick={press}>
      {label}
      <Icon aria-hidden />
    </button>
  );
}

function SelectCell({
  selection,
  rowKey,
}: {
  selection: NonNullable<TableProps<unknown>['selection']>;
  rowKey: string;
}) {
  const t = useMessages(commonMessages);
  const toggle = () => {
    const keys = new Set(selection.keys);
    if (!keys.delete(rowKey)) keys.add(rowKey);
    selection.onChange(keys);
  };
  return (
    <td className="select">
      <label>
        <input type="checkbox" aria-label={t.selectRow} checked={selection.keys.has(rowKey)} onChange={toggle} />
      </label>
    </td>
  );
}

/** Stands for the rows that are not drawn. */
function Spacer({ height }: { height: number }) {
  return height > 0 ? <tr aria-hidden className="spacer" style={{ height }} /> : null;
}

function followLink(event: MouseEvent<HTMLElement>) {
  const target = event.target as Element;
  // React also passes on clicks in a menu or dialog that a cell has opened.
  if (!event.currentTarget.contains(target) || target.closest('a, button, label')) return;
  if (getSelection()?.isCollapsed === false) return;
  const link = event.currentTarget.querySelector('a');
  if (link && (event.ctrlKey || event.metaKey)) window.open(link.href);
  else link?.click();
}

function moveFocus(event: KeyboardEvent<HTMLElement>) {
  const target = event.target as Element;
  if (!event.currentTarget.contains(target) || target.matches('select, textarea, input:not([type=checkbox])')) return;
  const row = target.closest('tr[data-index]');
  if (event.key === 'ArrowDown' || event.key === 'ArrowUp') {
    const neighbour = event.key === 'ArrowDown' ? row?.nextElementSibling : row?.previousElementSibling;
    (row
      ? (neighbour as HTMLElement | null)
      : event.currentTarget.querySelector<HTMLElement>('tr[data-index]')
    )?.focus();
    event.preventDefault();
  } else if (target === row && (event.key === 'Enter' || event.key === ' ')) {
    row.querySelector<HTMLElement>(event.key === 'Enter' ? 'a' : 'input')?.click();
    event.preventDefault();
  }
}
