/** Live update indicator, with a button to pause, resume or reconnect. */

import { Pause, Play, RotateCw } from "lucide-react";
import { useEffect, useState } from "react";
import {
  type LiveConnectionStatus,
  pauseLiveUpdates,
  resumeLiveUpdates,
  useLiveStatus,
} from "@/api/live";
import { appendTimeZone, formatTimeOfDay, useTimeZone } from "@/format/times";
import { cn } from "@/ui/classes";
import { words } from "./words";

export function LiveConnectionIndicator() {
  const live = useLiveStatus();
  useTimeZone();
  const now = useNow(live.state === "reconnecting");
  const isLive = live.state === "live";
  const isPaused = live.state === "paused";
  const action = isLive ? words.live.pause : isPaused ? words.live.resume : words.live.retry;
  const Icon = isLive ? Pause : isPaused ? Play : RotateCw;
  return (
    <div className="inline-flex h-control items-center rounded-sm border bg-card whitespace-nowrap">
      <span role="status" className="inline-flex items-center gap-1.5 px-2 max-sm:flex-1">
        <span
          aria-hidden
          className={cn(
            "size-[7px] flex-none rounded-full bg-primary forced-color-adjust-none",
            isPaused && "border-2 border-muted-foreground bg-transparent",
            !isLive && !isPaused && "rotate-45 rounded-none bg-warn",
          )}
        />
        {liveStateLabel(live, now)}
      </span>
      <button
        type="button"
        aria-label={action}
        title={action}
        onClick={isLive ? pauseLiveUpdates : resumeLiveUpdates}
        className="grid h-full w-7 place-items-center border-l hover:bg-muted max-sm:w-9"
      >
        <Icon className="size-3.5" />
      </button>
    </div>
  );
}

/** Returns a short label for the live update state. */
export function liveStateLabel(
  { state, missedEvents, retryAt, asOf }: LiveConnectionStatus,
  now: number,
): string {
  const { live } = words;
  switch (state) {
    case "live":
      return live.live;
    case "paused":
      return missedEvents > 0 ? live.missed(missedEvents) : live.paused;
    case "reconnecting":
      return live.reconnecting(Math.max(0, Math.ceil(((retryAt?.getTime() ?? now) - now) / 1_000)));
    case "stale":
      return live.stale(appendTimeZone(formatTimeOfDay(asOf)));
  }
}

/** Returns the current time, updated every second while `isCounting` is true. */
function useNow(isCounting: boolean): number {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    if (!isCounting) return;
    const timer = setInterval(() => setNow(Date.now()), 1_000);
    return () => clearInterval(timer);
  }, [isCounting]);
  return now;
}
