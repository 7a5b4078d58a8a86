/** The toolbar above every page: search, region and time range pickers, and live update status. */

import { Menu as MenuIcon, Search, SunMoon } from "lucide-react";
import { Button } from "@/ui/button";
import { Kbd } from "@/ui/kbd";
import { LiveConnectionIndicator } from "./live-state";
import { ViewFilterPickers } from "./pickers";
import { toggleTheme } from "./theme";
import { words } from "./words";

export function Toolbar({
  openMenu,
  openPalette,
}: {
  openMenu: () => void;
  openPalette: () => void;
}) {
  return (
    <header className="sticky top-0 z-10 flex h-12 items-center gap-2 border-b bg-background px-6 max-sm:static max-sm:h-auto max-sm:flex-wrap max-sm:gap-1.5 max-sm:px-3 max-sm:py-1.5">
      <div className="flex min-w-0 flex-[0_1_420px] gap-2 max-sm:flex-1">
        <Button
          size="icon"
          aria-label={words.menu}
          onClick={openMenu}
          className="flex-none lg:hidden"
        >
          <MenuIcon />
        </Button>
        <button
          type="button"
          onClick={openPalette}
          className="flex h-control min-w-0 flex-1 items-center gap-2 rounded-sm border bg-card pr-1 pl-2 text-left text-muted-foreground hover:border-input"
        >
          <Search aria-hidden className="size-3.5" />
          <span className="flex-1 truncate">{words.searchPlaceholder}</span>
          <Kbd className="max-sm:hidden">⌘K</Kbd>
        </button>
      </div>
      <div className="flex-1 max-sm:hidden" />
      <ViewFilterPickers />
      <LiveConnectionIndicator />
      <Button
        kind="ghost"
        size="icon"
        aria-label={words.theme}
        title={words.theme}
        onClick={toggleTheme}
        className="max-sm:hidden"
      >
        <SunMoon />
      </Button>
    </header>
  );
}
