/** Lists the sensitive files of a selection before anything is uploaded. */

import { useState } from "react";
import { escapeInvisible } from "@/format/escape";
import { Button } from "@/ui/button";
import { Dialog } from "@/ui/dialog";
import { enqueueUploads, type SelectedFile } from "./queue";
import type { SensitivePath } from "./sensitive";
import { SensitivePathList } from "./sensitive-list";
import { words } from "./words";

export interface UploadSelection {
  id: string;
  vault: { id: string; name: string };
  files: (SelectedFile & { finding: SensitivePath | undefined })[];
}

interface Props {
  selection: UploadSelection;
  close: () => void;
}

/** Skips each sensitive file or folder unless the user selects it. */
export function SensitiveFilesDialog({ selection: { vault, files }, close }: Props) {
  const [included, setIncluded] = useState<readonly string[]>([]);
  const accepted = files.filter(({ finding }) => !finding || included.includes(finding.path));
  const upload = () => {
    enqueueUploads(accepted, vault);
    close();
  };
  const actions = (
    <>
      <Button kind="ghost" onClick={close}>
        {words.sensitive.cancel}
      </Button>
      <Button kind="primary" disabled={accepted.length === 0} onClick={upload}>
        {words.sensitive.upload(accepted.length, files.length - accepted.length)}
      </Button>
    </>
  );
  return (
    <Dialog isOpen wide close={close} title={words.sensitive.title} actions={actions}>
      <p>{words.sensitive.detail(escapeInvisible(vault.name))}</p>
      <SensitivePathList files={files} included={included} setIncluded={setIncluded} />
    </Dialog>
  );
}
