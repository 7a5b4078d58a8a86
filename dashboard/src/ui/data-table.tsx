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
import { Head, type Row, SelectCell } from "./data-table/cells";
import { useRowKeys } from "./data-table/keys";
import { type Column, cellClass } from "./table";

export type { Column };

interface Props<Item extends RowData> {
  /** The table's accessible name, such as "Pins". */
  label: string;
  /** The rows, in API order. Keep `items` and `columns` stable between renders, as `useApiList` and constants do. */
  items: readonly Item[];
  columns: readonly Column<Item>[];
  idOf: (item: Item) => string;
  /** Selects rows that need attention. They come first, regardless of the sort order. */
  isUrgent?: (item: Item) => boolean;
  sortedBy?: { id: string; desc?: boolean };
  /** Called when a row is clicked or Enter is pressed on it. */
  open?: (item: Item) => void;
  openId?: string | undefined;
  /** Renders bulk actions for the selected rows. Setting it enables row selection. */
  bulk?: (items: Item[], clear: () => void) => ReactNode;
  /** Pagination state, as returned by `useApiList`. */
  more?: { hasNextPage: boolean; isFetchingNextPage: boolean; fetchNextPage: () => unknown };
}

export const features = tableFeatures({
  rowSortingFeature,
  rowSelectionFeature,
  sortedRowModel: createSortedRowModel(),
});

/** Estimated height of a row before it is measured. */
const ROW_PX = 33;

export function DataTable<Item extends RowData>({
  label,
  items,
  columns,
  idOf,
  bulk,
  more,
  ...rest
}: Props<Item>) {
  const { isUrgent, sortedBy, open, openId } = rest;
  const defined = useMemo(() => columns.map((it) => toColumnDef(it)), [columns]);
  const table = useTable({
    features,
    columns: defined,
    data: items,
    getRowId: idOf,
    enableRowSelection: bulk !== undefined,
    initialState: { sorting: sortedBy ? [{ id: sortedBy.id, desc: sortedBy.desc ?? false }] : [] },
  });
  const sorted = table.getRowModel().rows as unknown as Row<Item>[];
  const rows = useMemo(() => urgentFirst(sorted, isUrgent), [sorted, isUrgent]);
  const body = useRef<HTMLTableSectionElement>(null);
  const [scrollMargin, setScrollMargin] = useState(0);
  useLayoutEffect(() => {
    const measure = () => {
      const top = body.current?.getBoundingClientRect().top ?? 0;
      setScrollMargin(top + window.scrollY);
    };
    measure();
    // Content above the table may load later and move it.
    const sizes = new ResizeObserver(measure);
    sizes.observe(document.body);
    return () => sizes.disconnect();
  }, []);
  const virtual = useWindowVirtualizer({
    count: rows.length,
    estimateSize: () => ROW_PX,
    overscan: 12,
    scrollMargin,
    getItemKey: (index) => rows[index]?.id ?? index,
  });
  const shown = virtual.getVirtualItems();
  const last = shown.at(-1)?.index ?? 0;
  useLayoutEffect(() => {
    if (more?.hasNextPage && !more.isFetchingNextPage && last >= rows.length - 20)
      more.fetchNextPage();
  }, [more, last, rows.length]);
  const keys = useRowKeys(rows, { body, open, goTo: (index) => virtual.scrollToIndex(index) });

  const selected = bulk ? rows.filter((row) => row.getIsSelected()) : [];
  const clear = () => table.resetRowSelection(true);
  const span = columns.length + (bulk ? 1 : 0);
  const above = (shown[0]?.start ?? scrollMargin) - scrollMargin;
  const below = virtual.getTotalSize() - ((shown.at(-1)?.end ?? scrollMargin) - scrollMargin);
  return (
    <>
      {selected.length > 0 && (
        <div className="flex min-h-10 flex-wrap items-center gap-1 border-b bg-accent px-4 py-1">
          <b>{selected.length.toLocaleString("en")} selected</b>
          {bulk?.(
            selected.map((row) => row.original),
            clear,
          )}
        </div>
      )}
      <table aria-label={label} aria-rowcount={rows.length + 1} className="w-full border-collapse">
        <Head table={table} columns={columns} selectable={bulk !== undefined} />
        <tbody ref={body} onKeyDown={keys}>
          {above > 0 && <SpacerRow height={above} span={span} />}
          {shown.map(({ index }) => {
            const row = rows[index];
            if (!row) return null;
            const isOpen = row.id === openId;
            return (
              <tr
                key={row.id}
                ref={virtual.measureElement}
                data-index={index}
                aria-rowindex={index + 2}
                aria-selected={bulk ? row.getIsSelected() : undefined}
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
                {bulk && <SelectCell row={row} />}
                {columns.map((column) => (
                  <td key={column.id} className={cellClass(column)}>
                    {column.cell(row.original)}
                  </td>
                ))}
              </tr>
            );
          })}
          {below > 0 && <SpacerRow height={below} span={span} />}
        </tbody>
      </table>
    </>
  );
}

/** Renders a spacer with the height of the rows that are off screen. */
function SpacerRow({ height, span }: { height: number; span: number }) {
  return (
    <tr aria-hidden>
      <td colSpan={span} style={{ height }} />
    </tr>
  );
}

function toColumnDef<Item>({ id, sort }: Column<Item>) {
  return {
    id,
    accessorFn: (item: Item) => sort?.(item),
    enableSorting: sort !== undefined,
    sortFn: (a: { original: Item }, b: { original: Item }) => {
      const [left, right] = [sort?.(a.original) ?? "", sort?.(b.original) ?? ""];
      if (typeof left === "string" && typeof right === "string") return left.localeCompare(right);
      return Number(left) - Number(right);
    },
  };
}

function urgentFirst<Item>(rows: Row<Item>[], isUrgent?: (item: Item) => boolean): Row<Item>[] {
  if (!isUrgent) return rows;
  const [urgent, calm]: [Row<Item>[], Row<Item>[]] = [[], []];
  for (const row of rows) (isUrgent(row.original) ? urgent : calm).push(row);
  return [...urgent, ...calm];
}
