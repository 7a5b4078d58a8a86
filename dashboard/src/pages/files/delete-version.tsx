/** The button that deletes one version of a file, after a confirmation. */

import type { File } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { wcdnCommand } from "@/format/shell";
import { selectTranslation } from "@/format/words";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { INVALIDATED_BY_FILE_CHANGE } from "./change";

const words = selectTranslation({
  en: {
    action: (version: number) => `Delete version ${version}`,
    title: (version: number) => `Permanently delete version ${version}?`,
    detail: "You cannot undo this. The content stays on Walrus until its storage expires.",
    deleted: (version: number) => `Version ${version} deleted`,
    failed: "Could not delete the version",
  },
});

export function DeleteVersionButton({ file, version }: { file: File; version: number }) {
  const [isOpen, setIsOpen] = useState(false);
  const close = () => setIsOpen(false);
  const canDelete = useCanCall("deleteVersion");
  const deletion = useApiMutation("deleteVersion", {
    invalidates: INVALIDATED_BY_FILE_CHANGE,
    successMessage: ({ warning }) => [words.deleted(version), warning].filter(Boolean).join(": "),
    errorMessage: words.failed,
  });
  if (!canDelete || version === file.version) return null;
  return (
    <div className="col-span-full justify-self-end">
      <Button kind="ghost" onClick={() => setIsOpen(true)}>
        {words.action(version)}
      </Button>
      <ConfirmDialog
        isOpen={isOpen}
        close={close}
        title={words.title(version)}
        confirmLabel={words.action(version)}
        onConfirm={() => deletion.mutate({ id: file.id, version }, { onSettled: close })}
        isRunning={deletion.isPending}
        isDestructive
        command={wcdnCommand("files delete-version", [file.id, String(version)])}
      >
        {words.detail}
      </ConfirmDialog>
    </div>
  );
}
