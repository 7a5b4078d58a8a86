/** Per-second live traffic from the edges. All components share one stream. */

import type { LiveTraffic } from "@wcdn/client";
import { useEffect } from "react";
import { create } from "zustand";
import { useLiveStatus } from "./live";
import { canCall, useSession } from "./session";

/** Number of one-second samples to keep. */
const MAX_SAMPLES = 120;

const useLiveTrafficStore = create<{ seconds: readonly LiveTraffic[] }>(() => ({ seconds: [] }));

let subscriberCount = 0;
let stream: AbortController | undefined;

/** Returns the last two minutes of samples, oldest first. Empty while updates are paused or if the key lacks the scope. */
export function useLiveTraffic(): readonly LiveTraffic[] {
  const isPaused = useLiveStatus((live) => live.state === "paused");
  useEffect(() => {
    if (isPaused || !canCall("watchTraffic")) return;
    subscriberCount += 1;
    if (!stream) {
      stream = new AbortController();
      void streamLiveTraffic(stream.signal);
    }
    return () => {
      subscriberCount -= 1;
      if (subscriberCount > 0) return;
      stream?.abort();
      stream = undefined;
      useLiveTrafficStore.setState({ seconds: [] });
    };
  }, [isPaused]);
  return useLiveTrafficStore((store) => store.seconds);
}

async function streamLiveTraffic(signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      const { client } = useSession.getState();
      for await (const { event, data } of client.listen("watchTraffic", {}, { signal })) {
        if (event !== "second") break;
        const second: LiveTraffic = JSON.parse(data);
        useLiveTrafficStore.setState(({ seconds }) => ({
          seconds: [...seconds, second].slice(-MAX_SAMPLES),
        }));
      }
    } catch {
      // The event stream's state already reports the lost connection.
    }
    await new Promise((resolve) => setTimeout(resolve, 3_000));
  }
}
