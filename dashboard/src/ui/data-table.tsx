/** Virtualized table of any length. It renders only the visible rows and scrolls with the page. */

import {
  createSortedRowModel,
  type RowData,
  rowSelectionFeature,
  rowSortingFeature,
  tableFeatures,
  useTable,
} from "@tanstack/react-table";
import { useWindowVirtualizer } from "@tanstack/react-virtual";
import { type ReactNode, useLayoutEffect, useMemo, useRef, useState } from "react";
import { cn } from "./classes";
import { type RowApi, RowCheckboxCell, TableHead } from "./data-table/cells";
import { useRowKeyboardNavigation } from "./data-table/keys";
import { type Column, cellClass } from "./table";

export type { Column };

interface Props<Item extends RowData> {
  /** The table's accessible name, such as "Pins". */
  label: string;
  /** The rows, in API order. Keep `items` and `columns` stable between renders, as `useApiList` and constants do. */
  items: readonly Item[];
  columns: readonly Column<Item>[];
  getId: (item: Item) => string;
  /** Selects rows that need attention. They come first, regardless of the sort order. */
  needsAttention?: (item: Item) => boolean;
  sortedBy?: { id: string; desc?: boolean };
  /** Called when a row is clicked or Enter is pressed on it. */
  open?: (item: Item) => void;
  openId?: string | undefined;
  /** Renders bulk actions for the selected rows. Setting it enables row selection. */
  bulkActions?: (items: Item[], clear: () => void) => ReactNode;
  /** Pagination state, as returned by `useApiList`. */
  pagination?: { hasNextPage: boolean; isFetchingNextPage: boolean; fetchNextPage: () => unknown };
}

export const enabledTableFeatures = tableFeatures({
  rowSortingFeature,
  rowSelectionFeature,
  sortedRowModel: createSortedRowModel(),
});

/** Estimated height of a row before it is measured. */
const ESTIMATED_ROW_HEIGHT_PX = 33;

export function DataTable<Item extends RowData>({
  label,
  items,
  columns,
  getId,
  bulkActions,
  pagination,
  ...rest
}: Props<Item>) {
  const { needsAttention, sortedBy, open, openId } = rest;
  const columnDefs = useMemo(() => columns.map((item) => toColumnDef(item)), [columns]);
  const table = useTable({
    features: enabledTableFeatures,
    columns: columnDefs,
    data: items,
    getRowId: getId,
    enableRowSelection: bulkActions !== undefined,
    initialState: { sorting: sortedBy ? [{ id: sortedBy.id, desc: sortedBy.desc ?? false }] : [] },
  });
  const sorted = table.getRowModel().rows as unknown as RowApi<Item>[];
  const rows = useMemo(() => sortUrgentRowsFirst(sorted, needsAttention), [sorted, needsAttention]);
  const body = useRef<HTMLTableSectionElement>(null);
  const [scrollMargin, setScrollMargin] = useState(0);
  useLayoutEffect(() => {
    const measure = () => {
      const top = body.current?.getBoundingClientRect().top ?? 0;
      setScrollMargin(top + window.scrollY);
    };
    measure();
    // Content above the table may load later and move it.
    const resizeObserver = new ResizeObserver(measure);
    resizeObserver.observe(document.body);
    return () => resizeObserver.disconnect();
  }, []);
  const virtual = useWindowVirtualizer({
    count: rows.length,
    estimateSize: () => ESTIMATED_ROW_HEIGHT_PX,
    overscan: 12,
    scrollMargin,
    getItemKey: (index) => rows[index]?.id ?? index,
  });
  const virtualRows = virtual.getVirtualItems();
  const last = virtualRows.at(-1)?.index ?? 0;
  useLayoutEffect(() => {
    if (pagination?.hasNextPage && !pagination.isFetchingNextPage && last >= rows.length - 20)
      pagination.fetchNextPage();
  }, [pagination, last, rows.length]);
  const keys = useRowKeyboardNavigation(rows, {
    body,
    open,
    scrollToRow: (index) => virtual.scrollToIndex(index),
  });

  const selected = bulkActions ? rows.filter((row) => row.getIsSelected()) : [];
  const clear = () => table.resetRowSelection(true);
  const colSpan = columns.length + (bulkActions ? 1 : 0);
  const above = (virtualRows[0]?.start ?? scrollMargin) - scrollMargin;
  const below = virtual.getTotalSize() - ((virtualRows.at(-1)?.end ?? scrollMargin) - scrollMargin);
  return (
    <>
      {selected.length > 0 && (
        <div className="flex min-h-10 flex-wrap items-center gap-1 border-b bg-accent px-4 py-1">
          <b>{selected.length.toLocaleString("en")} selected</b>
          {bulkActions?.(
            selected.map((row) => row.original),
            clear,
          )}
        </div>
      )}
      <table aria-label={label} aria-rowcount={rows.length + 1} className="w-full border-collapse">
        <TableHead table={table} columns={columns} selectable={bulkActions !== undefined} />
        <tbody ref={body} onKeyDown={keys}>
          {above > 0 && <SpacerRow height={above} colSpan={colSpan} />}
          {virtualRows.map(({ index }) => {
            const row = rows[index];
            if (!row) return null;
            const isOpen = row.id === openId;
            return (
              <tr
                key={row.id}
                ref={virtual.measureElement}
                data-index={index}
                aria-rowindex={index + 2}
                aria-selected={bulkActions ? row.getIsSelected() : undefined}
                tabIndex={-1}
                onClick={(event) => {
                  const isOnControl = (event.target as Element).closest("a, button, input, label");
                  if (!isOnControl) open?.(row.original);
                }}
                className={cn(
                  "border-t -outline-offset-2! hover:bg-muted/55",
                  open && "cursor-pointer",
                  row.getIsSelected() && "bg-accent!",
                  isOpen && "*:shadow-[inset_0_1px_var(--primary),inset_0_-1px_var(--primary)]",
                )}
              >
                {bulkActions && <RowCheckboxCell row={row} />}
                {columns.map((column) => (
                  <td key={column.id} className={cellClass(column)}>
                    {column.cell(row.original)}
                  </td>
                ))}
              </tr>
            );
          })}
          {below > 0 && <SpacerRow height={below} colSpan={colSpan} />}
        </tbody>
      </table>
    </>
  );
}

/** Renders a spacer with the height of the rows that are off screen. */
function SpacerRow({ height, colSpan }: { height: number; colSpan: number }) {
  return (
    <tr aria-hidden>
      <td colSpan={colSpan} style={{ height }} />
    </tr>
  );
}

function toColumnDef<Item>({ id, sortKey }: Column<Item>) {
  return {
    id,
    accessorFn: (item: Item) => sortKey?.(item),
    enableSorting: sortKey !== undefined,
    sortFn: (a: { original: Item }, b: { original: Item }) => {
      const [left, right] = [sortKey?.(a.original) ?? "", sortKey?.(b.original) ?? ""];
      if (typeof left === "string" && typeof right === "string") return left.localeCompare(right);
      return Number(left) - Number(right);
    },
  };
}

function sortUrgentRowsFirst<Item>(
  rows: RowApi<Item>[],
  needsAttention?: (item: Item) => boolean,
): RowApi<Item>[] {
  if (!needsAttention) return rows;
  const [urgent, others]: [RowApi<Item>[], RowApi<Item>[]] = [[], []];
  for (const row of rows) (needsAttention(row.original) ? urgent : others).push(row);
  return [...urgent, ...others];
}
