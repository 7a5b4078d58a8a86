/** Bulk actions for the selected files. */

import { useNavigate } from "@tanstack/react-router";
import type { File } from "@wcdn/client";
import { ArchiveRestore, FolderOutput, Trash2, X } from "lucide-react";
import { useState } from "react";
import { useCanCall } from "@/api/session";
import { bytes, formatInteger, formatQuantity } from "@/format/numbers";
import { shellQuote } from "@/format/shell";
import { CopyLinks } from "@/pages/uploads/copy-links";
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
  const [asked, setAsked] = useState<"delete" | "move">();
  const navigate = useNavigate();
  const mayWrite = useCanCall("deleteFiles");
  const sum = (of: (file: File) => number) => files.reduce((all, it) => all + of(it), 0);
  const run = (name: "trashFiles" | "restoreFiles" | "deleteFiles") => {
    setAsked(undefined);
    clear();
    void runBulkOperation(name, files, (id) => void navigate({ to: "/purges", search: { id } }));
  };
  const size = formatQuantity(bytes(sum((it) => it.size)));
  return (
    <>
      <span className="mr-2 text-muted-foreground">
        ({words.fileCount(files.length)}, {size})
      </span>
      <CopyLinks files={files} isBare>
        {words.copyLinks}
      </CopyLinks>
      {mayWrite && !isTrash && (
        <>
          <Button kind="bare" onClick={() => setAsked("move")}>
            <FolderOutput /> {words.move}
          </Button>
          <Button kind="bare" onClick={() => run("trashFiles")}>
            <Trash2 /> {words.toTrash}
          </Button>
        </>
      )}
      {mayWrite && isTrash && (
        <Button kind="bare" onClick={() => run("restoreFiles")}>
          <ArchiveRestore /> {words.restore}
        </Button>
      )}
      {mayWrite && (
        <Button
          kind="risk"
          className="border-transparent bg-transparent"
          onClick={() => setAsked("delete")}
        >
          {words.delete}
        </Button>
      )}
      <Button
        kind="bare"
        size="icon"
        aria-label={words.clearSelection}
        onClick={clear}
        className="ml-auto"
      >
        <X />
      </Button>
      <ConfirmDialog
        isOpen={asked === "delete"}
        close={() => setAsked(undefined)}
        title={words.deleteTitle(files.length)}
        action={words.deleteAction(files.length)}
        run={() => run("deleteFiles")}
        harms
        reach={[
          [words.files, formatInteger(files.length)],
          [words.versions, formatInteger(sum((it) => it.versions))],
          [words.newest, size],
        ]}
        {...(files.length <= 3 && {
          line: `wcdn files rm ${files.map(cliArgument).join(" ")} --wait`,
        })}
      >
        {words.deleteDetail}
      </ConfirmDialog>
      {asked === "move" && (
        <MoveDialog
          files={files}
          close={(isDone) => {
            setAsked(undefined);
            if (isDone) clear();
          }}
        />
      )}
    </>
  );
}

/** Returns the CLI argument for a file. Files in the trash can be addressed only by ID. */
function cliArgument({ id, vault, name, trashedAt }: File): string {
  return trashedAt ? id : shellQuote(`${vault}/${name}`);
}
