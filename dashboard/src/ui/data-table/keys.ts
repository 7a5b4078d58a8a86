/** Keyboard navigation for table rows: `j` and `k` move, `x` selects, and Enter opens. */

import { type KeyboardEvent, type RefObject, useEffect, useRef } from "react";
import { isTyping } from "@/shell/shortcuts";
import type { Row } from "./cells";

interface Options<Item> {
  body: RefObject<HTMLElement | null>;
  open: ((item: Item) => void) | undefined;
  /** Scrolls to a row, so that it is rendered even if it was off screen. */
  goTo: (index: number) => void;
}

/** Listens for `j` and `k` on the whole page, and returns the key handler for the rows. */
export function useRowKeys<Item>(rows: readonly Row<Item>[], { body, open, goTo }: Options<Item>) {
  const at = useRef(-1);
  const step = (by: number) => {
    const next = Math.min(rows.length - 1, Math.max(0, at.current + by));
    at.current = next;
    goTo(next);
    requestAnimationFrame(() => {
      body.current?.querySelector<HTMLElement>(`[data-index="${next}"]`)?.focus();
    });
  };
  const latest = useRef(step);
  latest.current = step;
  useEffect(() => {
    const listen = (event: globalThis.KeyboardEvent) => {
      if (isTyping(event)) return;
      if (event.key === "j") latest.current(1);
      if (event.key === "k") latest.current(-1);
    };
    document.addEventListener("keydown", listen);
    return () => document.removeEventListener("keydown", listen);
  }, []);

  return (event: KeyboardEvent<HTMLElement>) => {
    const line = event.target as HTMLElement;
    const row = rows[Number(line.dataset.index ?? -1)];
    if (!row) return;
    if (event.key === "Enter") {
      if (open) open(row.original);
      else line.querySelector<HTMLElement>("a")?.click();
    }
    if (event.key === "x") line.querySelector<HTMLElement>("[data-select]")?.click();
  };
}
