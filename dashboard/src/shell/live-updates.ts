/** Subscribes to the event log while the tab is visible. A hidden tab sends no requests. */

import { useEffect } from "react";
import { followEvents } from "@/api/live";
import { queryClient } from "@/api/queries";

export function useLiveUpdates(): void {
  useEffect(() => {
    let following: AbortController | undefined;
    const turn = () => {
      following?.abort();
      following = undefined;
      if (document.hidden) return;
      following = new AbortController();
      void followEvents(following.signal);
    };
    const seen = () => {
      turn();
      if (!document.hidden) void queryClient.invalidateQueries();
    };
    turn();
    document.addEventListener("visibilitychange", seen);
    return () => {
      following?.abort();
      document.removeEventListener("visibilitychange", seen);
    };
  }, []);
}
