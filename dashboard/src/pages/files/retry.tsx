/** Queues a failed file for storage again, from the bytes that the control plane kept. */

import type { File } from "@wcdn/client";
import { RotateCw } from "lucide-react";
import { useChange } from "@/api/calls";
import { useMay } from "@/api/session";
import { visible } from "@/format/visible";
import { Button } from "@/ui/button";
import { ABOUT_FILES } from "./change";
import { words } from "./words";

/** Renders nothing unless the file has failed and the key may retry it. */
export function RetryButton({ file, done }: { file: File; done?: (file: File) => void }) {
  const retry = useChange("retryFile", {
    outdates: ABOUT_FILES,
    done: ({ name }) => words.retried(visible(name)),
    failed: words.notRetried,
  });
  if (!useMay("retryFile") || file.status !== "failed" || file.trashedAt) return null;
  const run = () => retry.mutate({ id: file.id }, { onSuccess: (queued) => done?.(queued) });
  return (
    <Button disabled={retry.isPending} onClick={run}>
      <RotateCw /> {words.retry}
    </Button>
  );
}
