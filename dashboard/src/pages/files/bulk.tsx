/** Bulk actions for the selected files. */

import { useNavigate } from "@tanstack/react-router";
import type { File } from "@wcdn/client";
import { ArchiveRestore, FolderOutput, Trash2, X } from "lucide-react";
import { useState } from "react";
import { useCanCall } from "@/api/session";
import { byteQuantity, formatInteger, formatQuantity } from "@/format/numbers";
import { shellQuote } from "@/format/shell";
import { CopyLinksButton } from "@/pages/uploads/copy-links";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { runBulkOperation } from "./change";
import { MoveDialog } from "./move-dialog";
import { words } from "./words";

interface Props {
  files: File[];
  clear: () => void;
  isTrash: boolean;
}

export function BulkActions({ files, clear, isTrash }: Props) {
  const [dialog, setDialog] = useState<"delete" | "move">();
  const navigate = useNavigate();
  const canWrite = useCanCall("deleteFiles");
  const sum = (getValue: (file: File) => number) =>
    files.reduce((all, file) => all + getValue(file), 0);
  const run = (name: "trashFiles" | "restoreFiles" | "deleteFiles") => {
    setDialog(undefined);
    clear();
    void runBulkOperation(name, files, (id) => void navigate({ to: "/purges", search: { id } }));
  };
  const size = formatQuantity(byteQuantity(sum((file) => file.size)));
  return (
    <>
      <span className="mr-2 text-muted-foreground">
        ({words.fileCount(files.length)}, {size})
      </span>
      <CopyLinksButton files={files}>{words.copyLinks}</CopyLinksButton>
      {canWrite && !isTrash && (
        <>
          <Button onClick={() => setDialog("move")}>
            <FolderOutput /> {words.move}
          </Button>
          <Button onClick={() => run("trashFiles")}>
            <Trash2 /> {words.toTrash}
          </Button>
        </>
      )}
      {canWrite && isTrash && (
        <Button onClick={() => run("restoreFiles")}>
          <ArchiveRestore /> {words.restore}
        </Button>
      )}
      {canWrite && (
        <Button kind="danger" onClick={() => setDialog("delete")}>
          {words.delete}
        </Button>
      )}
      <Button
        kind="ghost"
        size="icon"
        aria-label={words.clearSelection}
        onClick={clear}
        className="ml-auto"
      >
        <X />
      </Button>
      <ConfirmDialog
        isOpen={dialog === "delete"}
        close={() => setDialog(undefined)}
        title={words.deleteTitle(files.length)}
        confirmLabel={words.deleteAction(files.length)}
        onConfirm={() => run("deleteFiles")}
        isDestructive
        impact={[
          [words.files, formatInteger(files.length)],
          [words.versions, formatInteger(sum((file) => file.versions))],
          [words.currentVersionsSize, size],
        ]}
        {...(files.length <= 3 && {
          command: `wcdn files delete ${files.map(fileCliArgument).join(" ")} --wait`,
        })}
      >
        {words.deleteDetail}{" "}
        {files.some((file) => file.serverSideEncryption) && words.encryption.deletion}
      </ConfirmDialog>
      {dialog === "move" && (
        <MoveDialog
          files={files}
          close={(isDone) => {
            setDialog(undefined);
            if (isDone) clear();
          }}
        />
      )}
    </>
  );
}

/** Returns the CLI argument for a file. Files in the trash can be addressed only by ID. */
function fileCliArgument({ id, vault, name, trashedAt }: File): string {
  return trashedAt ? id : shellQuote(`${vault}/${name}`);
}
