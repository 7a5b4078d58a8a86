/** One line for operators with the age of the last backup. */

import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { Badge, type Tone } from "@/ui/badge";
import { PanelFoot } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

const TONES: Record<string, Tone> = { ok: "ok", failing: "bad" };

export function BackupStatusLine() {
  const { data, isError } = useApiQuery(
    "getStatus",
    {},
    { pollSeconds: 30, enabled: useCanCall("getStatus") },
  );
  // The ages in an earlier response would make the backup look newer than it is.
  if (isError || !data?.backups) return null;
  const { state, summary } = data.backups;
  return (
    <PanelFoot>
      <div className="flex min-w-0 items-start gap-2">
        <Badge tone={TONES[state] ?? "warn"}>{words.backups}</Badge>
        <UntrustedText truncate="lines" text={summary} />
      </div>
    </PanelFoot>
  );
}
