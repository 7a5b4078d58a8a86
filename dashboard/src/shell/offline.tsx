/** Banner shown while the control plane is unreachable. It explains whether viewers are affected. */

import { PlugZap } from "lucide-react";
import { resumeLiveUpdates, useLiveStatus } from "@/api/live";
import { appendTimeZone, formatTimeOfDay, useTimeZone } from "@/format/times";
import { Button } from "@/ui/button";
import { Notice } from "@/ui/notice";
import { words } from "./words";

export function OfflineNotice() {
  const { state, asOf } = useLiveStatus();
  useTimeZone();
  if (state !== "stale") return null;
  const retry = (
    <Button onClick={resumeLiveUpdates}>
      <PlugZap /> {words.live.retry}
    </Button>
  );
  return (
    <Notice tone="warn" action={retry}>
      <b>{words.offline(appendTimeZone(formatTimeOfDay(asOf, { seconds: true })))}</b>{" "}
      {words.offlineDetail}
    </Notice>
  );
}
