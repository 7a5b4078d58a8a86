/** Keyboard navigation for table rows: `j` and `k` move, `x` selects, and Enter opens. */

import { type KeyboardEvent, type RefObject, useEffect, useRef } from "react";
import { isTyping } from "@/shell/shortcuts";
import type { RowApi } from "./cells";

interface RowNavigationOptions<Item> {
  body: RefObject<HTMLElement | null>;
  open: ((item: Item) => void) | undefined;
  /** Scrolls to a row, so that it is rendered even if it was off screen. */
  scrollToRow: (index: number) => void;
}

/** Listens for `j` and `k` on the whole page, and returns the key handler for the rows. */
export function useRowKeyboardNavigation<Item>(
  rows: readonly RowApi<Item>[],
  { body, open, scrollToRow }: RowNavigationOptions<Item>,
) {
  const focusedIndex = useRef(-1);
  const step = (offset: number) => {
    const next = Math.min(rows.length - 1, Math.max(0, focusedIndex.current + offset));
    focusedIndex.current = next;
    scrollToRow(next);
    requestAnimationFrame(() => {
      body.current?.querySelector<HTMLElement>(`[data-index="${next}"]`)?.focus();
    });
  };
  const latest = useRef(step);
  latest.current = step;
  useEffect(() => {
    const onKeyDown = (event: globalThis.KeyboardEvent) => {
      if (isTyping(event)) return;
      if (event.key === "j") latest.current(1);
      if (event.key === "k") latest.current(-1);
    };
    document.addEventListener("keydown", onKeyDown);
    return () => document.removeEventListener("keydown", onKeyDown);
  }, []);

  return (event: KeyboardEvent<HTMLElement>) => {
    const rowElement = event.target as HTMLElement;
    const row = rows[Number(rowElement.dataset.index ?? -1)];
    if (!row) return;
    if (event.key === "Enter") {
      if (open) open(row.original);
      else rowElement.querySelector<HTMLElement>("a")?.click();
    }
    if (event.key === "x") rowElement.querySelector<HTMLElement>("[data-select]")?.click();
  };
}
