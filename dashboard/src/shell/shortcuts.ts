/** Global keyboard shortcuts: `g` and a letter open a page, `/` searches, and `?` lists the shortcuts. */

import { useNavigate } from "@tanstack/react-router";
import { useEffect, useRef } from "react";
import { pause, resume, useLive } from "@/api/live";
import { SECTIONS } from "./sections";

/** Returns whether a key press is not a shortcut: a field has focus, a dialog is open or a modifier is held. */
export function isTyping({ target, ctrlKey, metaKey, altKey }: KeyboardEvent): boolean {
  if (ctrlKey || metaKey || altKey) return true;
  const isField =
    target instanceof HTMLElement && target.matches("input, textarea, select, [contenteditable]");
  return isField || document.querySelector("[role=dialog], [role=alertdialog]") !== null;
}

interface ShortcutHandlers {
  palette: () => void;
  sheet: () => void;
}

/** Maximum delay between `g` and the page's letter. */
const CHORD_MS = 1_200;

export function useShortcuts({ palette, sheet }: ShortcutHandlers): void {
  const navigate = useNavigate();
  const begun = useRef(0);
  useEffect(() => {
    const listen = (event: KeyboardEvent) => {
      if (event.key.toLowerCase() === "k" && (event.metaKey || event.ctrlKey)) {
        event.preventDefault();
        palette();
        return;
      }
      if (isTyping(event)) return;
      const isChord = Date.now() - begun.current < CHORD_MS;
      begun.current = 0;
      const section = SECTIONS.find((it) => it.letter === event.key);
      if (isChord && section) void navigate({ to: section.to });
      else if (event.key === "g") begun.current = Date.now();
      else if (event.key === "?") sheet();
      else if (event.key === "/") {
        event.preventDefault();
        const search = document.querySelector<HTMLElement>("main [data-search]");
        if (search) search.focus();
        else palette();
      } else if (event.key === " " && event.target === document.body) {
        event.preventDefault();
        if (useLive.getState().state === "paused") resume();
        else pause();
      }
    };
    document.addEventListener("keydown", listen);
    return () => document.removeEventListener("keydown", listen);
  }, [navigate, palette, sheet]);
}
