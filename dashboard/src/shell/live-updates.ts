/** Subscribes to the event log while the tab is visible. A hidden tab sends no requests. */

import { useEffect } from "react";
import { followEventLog } from "@/api/live";
import { queryClient } from "@/api/queries";

export function useLiveUpdates(): void {
  useEffect(() => {
    let controller: AbortController | undefined;
    const resubscribe = () => {
      controller?.abort();
      controller = undefined;
      if (document.hidden) return;
      controller = new AbortController();
      void followEventLog(controller.signal);
    };
    const onVisibilityChange = () => {
      resubscribe();
      if (!document.hidden) void queryClient.invalidateQueries();
    };
    resubscribe();
    document.addEventListener("visibilitychange", onVisibilityChange);
    return () => {
      controller?.abort();
      document.removeEventListener("visibilitychange", onVisibilityChange);
    };
  }, []);
}
