import { render, screen, within } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { describe, expect, it, vi } from "vitest";
import { type Column, DataTable } from "./data-table";

interface Item {
  id: string;
  size: number;
}
const items = Array.from(
  { length: 100_000 },
  (_, index): Item => ({ id: `f${index}`, size: 100_000 - index }),
);
const columns: Column<Item>[] = [
  { id: "id", header: "File", cell: ({ id }) => id },
  { id: "size", header: "Size", sortKey: ({ size }) => size, cell: ({ size }) => size },
];
const table = { label: "Files", items, columns, getId: ({ id }: Item) => id };
const firstRow = () =>
  within(screen.getAllByRole("rowgroup")[1] as HTMLElement).getAllByRole("row")[0];

describe("a table of 100,000 rows", () => {
  it("has only those in the page that are seen", () => {
    render(<DataTable {...table} />);
    expect(screen.getAllByRole("row").length).toBeLessThan(100);
    expect(screen.getByRole("table").getAttribute("aria-rowcount")).toBe("100001");
  });

  it("is sorted by its heads, and keeps first what is urgent", async () => {
    render(<DataTable {...table} needsAttention={({ id }) => id === "f7"} />);
    await userEvent.click(screen.getByRole("button", { name: "Size" }));
    await userEvent.click(screen.getByRole("button", { name: "Size" }));
    expect(firstRow()?.textContent).toContain("f7");
    expect(screen.getByRole("columnheader", { name: "Size" }).getAttribute("aria-sort")).toBe(
      "ascending",
    );
    expect(screen.getByText("f99999")).toBeTruthy();
  });

  it("is gone through by keyboard", async () => {
    const open = vi.fn();
    render(<DataTable {...table} open={open} />);
    await userEvent.keyboard("jj");
    await vi.waitFor(() => expect(document.activeElement?.getAttribute("data-index")).toBe("1"));
    await userEvent.keyboard("{Enter}");
    expect(open).toHaveBeenCalledWith(items[1]);
  });

  it("tells what is selected to whoever does something with it", async () => {
    const bulkActions = (selected: Item[]) => (
      <button type="button">Purge {selected.length}</button>
    );
    render(<DataTable {...table} bulkActions={bulkActions} />);
    const [, first, , third] = screen.getAllByRole("checkbox");
    const user = userEvent.setup();
    await user.click(first as HTMLElement);
    await user.keyboard("{Shift>}");
    await user.click(third as HTMLElement);
    expect(screen.getByRole("button", { name: "Purge 3" })).toBeTruthy();
  });
});
