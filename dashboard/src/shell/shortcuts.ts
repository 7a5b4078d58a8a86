/** Global keyboard shortcuts: `g` and a letter open a page, `/` searches, and `?` lists the shortcuts. */

import { useNavigate } from "@tanstack/react-router";
import { useEffect, useRef } from "react";
import { pauseLiveUpdates, resumeLiveUpdates, useLiveStatus } from "@/api/live";
import { useSession } from "@/api/session";
import { visibleSections } from "./sections";

/** Returns whether a key press is not a shortcut: a field has focus, a dialog is open or a modifier is held. */
export function isTyping({ target, ctrlKey, metaKey, altKey }: KeyboardEvent): boolean {
  if (ctrlKey || metaKey || altKey) return true;
  const isField =
    target instanceof HTMLElement && target.matches("input, textarea, select, [contenteditable]");
  return isField || document.querySelector("[role=dialog], [role=alertdialog]") !== null;
}

interface ShortcutHandlers {
  openPalette: () => void;
  openShortcuts: () => void;
}

/** Maximum delay between `g` and the page's letter. */
const KEY_SEQUENCE_TIMEOUT_MS = 1_200;

export function useShortcuts({ openPalette, openShortcuts }: ShortcutHandlers): void {
  const navigate = useNavigate();
  const chordStartedAt = useRef(0);
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent) => {
      if (event.key.toLowerCase() === "k" && (event.metaKey || event.ctrlKey)) {
        event.preventDefault();
        openPalette();
        return;
      }
      if (isTyping(event)) return;
      const isChord = Date.now() - chordStartedAt.current < KEY_SEQUENCE_TIMEOUT_MS;
      chordStartedAt.current = 0;
      const sections = visibleSections(useSession.getState().key);
      const section = sections.find((section) => section.letter === event.key);
      if (isChord && section) void navigate({ to: section.to });
      else if (event.key === "g") chordStartedAt.current = Date.now();
      else if (event.key === "?") openShortcuts();
      else if (event.key === "/") {
        event.preventDefault();
        const search = document.querySelector<HTMLElement>("main [data-search]");
        if (search) search.focus();
        else openPalette();
      } else if (event.key === " " && event.target === document.body) {
        event.preventDefault();
        if (useLiveStatus.getState().state === "paused") resumeLiveUpdates();
        else pauseLiveUpdates();
      }
    };
    document.addEventListener("keydown", onKeyDown);
    return () => document.removeEventListener("keydown", onKeyDown);
  }, [navigate, openPalette, openShortcuts]);
}
