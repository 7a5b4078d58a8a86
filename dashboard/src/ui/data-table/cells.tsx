/** Sortable column headers and row selection checkboxes. */

import { ArrowDown, ArrowUp } from "lucide-react";
import { selectTranslation } from "@/format/words";
import { cn } from "../classes";
import { Checkbox } from "../field";
import { type Column, headClass, headerText } from "../table";

const words = selectTranslation({ en: { select: "Select", selectAll: "Select all" } });

/** The subset of a TanStack Table row that is used here. */
export interface RowApi<Item> {
  id: string;
  original: Item;
  getIsSelected: () => boolean;
  getToggleSelectedHandler: () => (event: unknown) => void;
}

/** The subset of a TanStack table that is used here. */
interface TableApi {
  getColumn: (id: string) =>
    | {
        getCanSort: () => boolean;
        getIsSorted: () => false | "asc" | "desc";
        getToggleSortingHandler: () => ((event: unknown) => void) | undefined;
      }
    | undefined;
  getIsAllRowsSelected: () => boolean;
  getIsSomeRowsSelected: () => boolean;
  toggleAllRowsSelected: (value?: boolean) => void;
}

interface HeadProps<Item> {
  table: TableApi;
  columns: readonly Column<Item>[];
  selectable: boolean;
}

export function TableHead<Item>({ table, columns, selectable }: HeadProps<Item>) {
  return (
    <thead>
      <tr aria-rowindex={1}>
        {selectable && (
          <th className="w-px pl-4">
            <Checkbox
              aria-label={words.selectAll}
              checked={table.getIsAllRowsSelected()}
              ref={(box) => {
                if (box) box.indeterminate = table.getIsSomeRowsSelected();
              }}
              onChange={(event) => table.toggleAllRowsSelected(event.target.checked)}
            />
          </th>
        )}
        {columns.map((column) => (
          <HeadCell key={column.id} column={column} table={table} />
        ))}
      </tr>
    </thead>
  );
}

const ARIA_SORT_VALUES = { asc: "ascending", desc: "descending" } as const;

function HeadCell<Item>({ column, table }: { column: Column<Item>; table: TableApi }) {
  const state = table.getColumn(column.id);
  const order = state?.getIsSorted() || undefined;
  return (
    <th
      scope="col"
      aria-sort={order && ARIA_SORT_VALUES[order]}
      style={{ width: column.width }}
      className={cn(headClass(column), order && "text-foreground")}
    >
      {state?.getCanSort() ? (
        <button
          type="button"
          onClick={state.getToggleSortingHandler()}
          className="inline-flex min-h-6 items-center gap-0.5"
        >
          {column.header}
          {order === "asc" && <ArrowUp aria-hidden className="size-3" />}
          {order === "desc" && <ArrowDown aria-hidden className="size-3" />}
        </button>
      ) : (
        headerText(column)
      )}
    </th>
  );
}

export function RowCheckboxCell<Item>({ row }: { row: RowApi<Item> }) {
  return (
    <td className="w-px pl-4">
      <Checkbox
        aria-label={words.select}
        data-select=""
        checked={row.getIsSelected()}
        // Shift-click selects a range. Only the click event reports the Shift key; the change event does not.
        onClick={row.getToggleSelectedHandler()}
        onChange={() => {}}
      />
    </td>
  );
}
