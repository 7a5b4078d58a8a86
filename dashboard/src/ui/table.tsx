/** Static table for short lists. Use `DataTable` for long lists, sorting or selection. */

import type { ReactNode } from "react";
import { cn } from "./classes";

export interface Column<Item> {
  id: string;
  /** The column's title. It is empty for a column of buttons, which screen readers announce as "Actions". */
  header: string;
  cell: (item: Item) => ReactNode;
  /** Returns the sort key. In a `DataTable`, only columns that have one are sortable. */
  sortKey?: (item: Item) => string | number;
  /** Whether the column is numeric. Numbers are right-aligned, and text is left-aligned. */
  isNumeric?: boolean;
  /** The order in which columns are hidden as space shrinks: 4 first, then 3, then 2. */
  hidePriority?: 2 | 3 | 4;
  /** A CSS width such as "30%". Other columns share the remaining space. */
  width?: string;
}

interface Props<Item> {
  /** The table's accessible name. */
  label: string;
  items: readonly Item[];
  columns: readonly Column<Item>[];
  getId: (item: Item) => string;
}

/** Returns the content of a column's header cell, which must not be empty. */
export function headerText<Item>({ header }: Column<Item>): ReactNode {
  return header || <span className="sr-only">Actions</span>;
}

export function Table<Item>({ label, items, columns, getId }: Props<Item>) {
  return (
    <table aria-label={label} className="w-full border-collapse">
      <thead>
        <tr>
          {columns.map((column) => (
            <th
              key={column.id}
              scope="col"
              className={headClass(column)}
              style={{ width: column.width }}
            >
              {headerText(column)}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {items.map((item) => (
          <tr key={getId(item)} className="border-t hover:bg-muted/55">
            {columns.map((column) => (
              <td key={column.id} className={cellClass(column)}>
                {column.cell(item)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

const HIDE_CLASS_BY_COLUMN_PRIORITY = {
  2: "@max-[480px]:hidden",
  3: "@max-[680px]:hidden",
  4: "@max-[860px]:hidden",
};

/** Returns the classes that all cells of a column share. */
export function cellClass<Item>({ isNumeric, hidePriority }: Column<Item>): string {
  return cn(
    "h-row px-3 py-1 align-middle first:pl-4 last:pr-4 max-sm:first:pl-3 max-sm:last:pr-3 @max-[480px]:px-1.5",
    isNumeric && "text-right whitespace-nowrap",
    hidePriority && HIDE_CLASS_BY_COLUMN_PRIORITY[hidePriority],
  );
}

export function headClass<Item>(column: Column<Item>): string {
  return cn(
    cellClass(column),
    "h-7 text-xs font-medium whitespace-nowrap text-muted-foreground",
    !column.isNumeric && "text-left",
  );
}
