/** Queues a failed file for storage again, from the bytes that the control plane kept. */

import type { File } from "@wcdn/client";
import { RotateCw } from "lucide-react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { escapeInvisible } from "@/format/escape";
import { Button } from "@/ui/button";
import { INVALIDATED_BY_FILE_CHANGE } from "./change";
import { words } from "./words";

/** Renders nothing unless the file has failed and the key may retry it. */
export function RetryButton({ file, done }: { file: File; done?: (file: File) => void }) {
  const retry = useApiMutation("retryFile", {
    invalidates: INVALIDATED_BY_FILE_CHANGE,
    successMessage: ({ name }) => words.retried(escapeInvisible(name)),
    errorMessage: words.retryFailed,
  });
  if (!useCanCall("retryFile") || file.status !== "failed" || file.trashedAt) return null;
  const run = () => retry.mutate({ id: file.id }, { onSuccess: (queued) => done?.(queued) });
  return (
    <Button disabled={retry.isPending} onClick={run}>
      <RotateCw /> {words.retry}
    </Button>
  );
}
