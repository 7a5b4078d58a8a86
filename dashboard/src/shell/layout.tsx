/** The layout around every page for signed-in users. */

import { lazy, type ReactNode, Suspense, useCallback, useState } from "react";
import { useMediaQuery } from "@/ui/media";
import { prefetch } from "@/ui/prefetch";
import { useLiveUpdates } from "./live-updates";
import { OfflineNotice } from "./offline";
import { useShortcuts } from "./shortcuts";
import { Sidebar } from "./sidebar";
import { Toolbar } from "./toolbar";
import { words } from "./words";

/** Overlays, which are loaded lazily. */
const MenuSheet = lazy(prefetch(() => import("./menu-sheet")));
const CommandPalette = lazy(prefetch(() => import("./palette")));
const ShortcutsDialog = lazy(prefetch(() => import("./shortcuts-dialog")));

type OpenOverlay = "menu" | "palette" | "keys" | undefined;

export function AppLayout({ children }: { children: ReactNode }) {
  const [open, setOpen] = useState<OpenOverlay>();
  const close = useCallback(() => setOpen(undefined), []);
  const openPalette = useCallback(() => setOpen("palette"), []);
  const openShortcuts = useCallback(() => setOpen("keys"), []);
  useShortcuts({ openPalette, openShortcuts });
  useLiveUpdates();
  // Matches the `lg:` breakpoint. On phones the sidebar is in the menu, so its queries run only once that opens.
  const isWide = useMediaQuery("(min-width: 1001px)");
  return (
    <div className="grid min-h-dvh lg:grid-cols-[204px_minmax(0,1fr)]">
      <a
        href="#main"
        className="fixed -top-12 left-2 z-50 rounded-sm bg-popover px-3 py-2 focus:top-2 focus:shadow-pop"
      >
        {words.skip}
      </a>
      {isWide && (
        <div className="sticky top-0 h-dvh">
          <Sidebar onNavigate={close} />
        </div>
      )}
      <div className="min-w-0">
        <Toolbar openMenu={() => setOpen("menu")} openPalette={openPalette} />
        <main
          id="main"
          tabIndex={-1}
          className="grid grid-cols-[minmax(0,1fr)] content-start gap-4 p-6 outline-none max-sm:gap-3 max-sm:px-3 max-sm:py-4"
        >
          <OfflineNotice />
          {children}
        </main>
      </div>
      <Suspense>
        {open === "menu" && <MenuSheet close={close} />}
        {open === "palette" && <CommandPalette close={close} />}
        {open === "keys" && <ShortcutsDialog close={close} />}
      </Suspense>
    </div>
  );
}
