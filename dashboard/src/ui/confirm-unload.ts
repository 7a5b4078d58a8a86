/** Protects work in progress from a reload, or from closing the tab. */

import { useEffect } from "react";

/** Makes the browser ask for confirmation before it leaves the page. */
export function useConfirmUnload(isActive = true): void {
  useEffect(() => {
    if (!isActive) return;
    const confirmUnload = (event: Event) => event.preventDefault();
    window.addEventListener("beforeunload", confirmUnload);
    return () => window.removeEventListener("beforeunload", confirmUnload);
  }, [isActive]);
}
