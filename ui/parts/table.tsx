// A table that sorts by its columns and takes 10,000 rows: it draws those that can be seen, and more as somebody scrolls.
import type { ComponentChildren, RefObject } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { hasWords, wordsOf } from '../../src/base/word-search.ts';
import { useAddress, useAddressChange } from '../base/address.ts';
import { type KeptText, useTypedText } from './filters.tsx';
import { useGrowth } from './growth.tsx';

export interface Column<Row> {
  readonly title: string;
  cell(row: Row): ComponentChildren;
  /** What a search in the table looks at; without it, the column is not searched. */
  text?(row: Row): string;
  /** Makes the column sortable. */
  compare?(a: Row, b: Row): number;
  /** Numbers stand at the right, so that their digits do. */
  readonly isNumber?: boolean;
  /** On a phone, it is shown only on request. */
  readonly isExtra?: boolean;
}

const classOf = ({ isNumber, isExtra }: Pick<Column<never>, 'isNumber' | 'isExtra'>): string =>
  `${isNumber ? 'number' : ''} ${isExtra ? 'extra' : ''}`.trim();

interface TableProps<Row> {
  /** What the table lists, for screen readers. */
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  /** For one of many tables below a common search: it draws so many rows, and more on request, so that the next table is in reach. */
  readonly firstCount?: number;
  /** Gets the rows that the search has found, in the chosen order. */
  readonly onShown?: (rows: readonly Row[]) => void;
  /** Where the search is kept. By default, that is a parameter of the address which is named after `label`. */
  readonly filter?: KeptText;
  rowKey(row: Row): string | number;
}

/** Fewer rows are found without a search. */
const searchedRowsMin = 20;

interface Order {
  readonly column: number;
  readonly isDescending: boolean;
}

export function Table<Row>({ label, columns, rows, firstCount, onShown, filter, rowKey }: TableProps<Row>) {
  const inAddress = useFilterInAddress(label);
  const [typed, setSearch] = useTypedText(filter ?? inAddress);
  const isSearchable = firstCount === undefined && columns.some(({ text }) => text);
  const search = isSearchable ? typed : '';
  const { shown, order, sortBy } = useArrangement(rows, columns, search);
  useLayoutEffect(() => onShown?.(shown), [shown]);
  const [drawnCount, end] = useGrowth(shown.length, firstCount);
  const place = useKeptFocus();
  return (
    <>
      {isSearchable && (rows.length >= searchedRowsMin || search !== '') && (
        <p class="table-search">
          <input
            type="search"
            placeholder="Filter rows"
            aria-label={`Search in ${label}`}
            value={search}
            onInput={({ currentTarget }) => setSearch(currentTarget.value)}
          />
          {search !== '' && ` ${shown.length.toLocaleString('en')} of ${rows.length.toLocaleString('en')}`}
        </p>
      )}
      <TablePlace place={place} hasExtras={rows.length > 0 && columns.some(({ isExtra }) => isExtra)}>
        <table aria-label={label} aria-rowcount={rows.length + 1}>
          <thead>
            <tr>
              {columns.map((column, index) => (
                <th key={column.title} class={classOf(column)} aria-sort={directionOf(order, index)} scope="col">
                  {column.compare ? (
                    <button type="button" onClick={() => sortBy(index)}>
                      {column.title}
                    </button>
                  ) : (
                    column.title
                  )}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.slice(0, drawnCount).map((row) => (
              <tr key={rowKey(row)}>
                {columns.map((column) => (
                  <td key={column.title} class={classOf(column)}>
                    {column.cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </TablePlace>
      {end}
    </>
  );
}

interface TablePlaceProps {
  /** Whether a phone leaves out some cells, which have the class `extra`. */
  readonly hasExtras: boolean;
  readonly place?: RefObject<HTMLDivElement | null>;
  readonly children: ComponentChildren;
}

/** Scrolls a table that is wider than the screen, and offers the columns that a phone leaves out. */
export function TablePlace({ hasExtras, place, children }: TablePlaceProps) {
  const [isWhole, setIsWhole] = useState(false);
  return (
    <>
      {hasExtras && (
        <p class="narrow table-columns">
          <button type="button" class="link" onClick={() => setIsWhole(!isWhole)}>
            {isWhole ? 'Fewer columns' : 'All columns'}
          </button>
        </p>
      )}
      <div ref={place ?? null} class={isWhole ? 'table-place table-whole' : 'table-place'}>
        {children}
      </div>
    </>
  );
}

function useFilterInAddress(label: string): KeptText {
  const address = useAddress();
  const change = useAddressChange();
  const name = `filter.${label.toLowerCase().replace(/\W+/g, '-')}`;
  return [address.get(name) ?? '', (text) => change({ [name]: text }, { replace: true })];
}

function directionOf(order: Order | undefined, column: number): 'ascending' | 'descending' | undefined {
  if (order?.column !== column) return undefined;
  return order.isDescending ? 'descending' : 'ascending';
}

/** The rows that somebody searches for, in the order that was chosen. */
function useArrangement<Row>(rows: readonly Row[], columns: readonly Column<Row>[], search: string) {
  const [order, setOrder] = useState<Order>();
  const found = useMemo(() => {
    const words = wordsOf(search);
    const searched = columns.flatMap(({ text }) => text ?? []);
    if (words.length === 0) return rows;
    return rows.filter((row) =>
      hasWords(
        searched.map((text) => text(row)),
        words,
      ),
    );
  }, [rows, search]);
  const shown = useMemo(() => {
    const compare = order && columns[order.column]?.compare;
    if (!compare) return found;
    return [...found].sort((a, b) => (order.isDescending ? compare(b, a) : compare(a, b)));
  }, [found, order]);
  const sortBy = (column: number): void => {
    // In a column of numbers, the largest are wanted first.
    const isFirstDescending = columns[column]?.isNumber ?? false;
    setOrder((before) => ({
      column,
      isDescending: before?.column === column ? !before.isDescending : isFirstDescending,
    }));
  };
  return { shown, order, sortBy };
}

/** What is in a row that moves, as a newer answer has another order, loses the focus; it is given back. */
function useKeptFocus(): RefObject<HTMLDivElement | null> {
  const place = useRef<HTMLDivElement>(null);
  const { activeElement } = document;
  const focused = place.current?.contains(activeElement) ? activeElement : null;
  useLayoutEffect(() => {
    if (focused instanceof HTMLElement && focused.isConnected && document.activeElement !== focused)
      focused.focus({ preventScroll: true });
  });
  return place;
}
