/** Shows the estimated cost and the sensitive files of a selection before anything is uploaded. */

import { useState } from "react";
import { callApi } from "@/api/calls";
import { escapeInvisible } from "@/format/escape";
import { Button } from "@/ui/button";
import { Dialog } from "@/ui/dialog";
import { Notice } from "@/ui/notice";
import { EstimatedCost, useCostEstimate } from "./estimate";
import { enqueueUploads, type SelectedFile } from "./queue";
import type { SensitivePath } from "./sensitive";
import { SensitivePathList } from "./sensitive-list";
import { words } from "./words";

export interface UploadSelection {
  id: string;
  vault: { id: string; name: string; access?: string; serverSideEncryption?: boolean };
  files: (SelectedFile & { finding: SensitivePath | undefined })[];
}

interface Props {
  selection: UploadSelection;
  close: () => void;
}

/** Skips each sensitive file or folder unless the user selects it. */
export function ConfirmUploadDialog({ selection: { vault, files }, close }: Props) {
  const [included, setIncluded] = useState<readonly string[]>([]);
  const accepted = files.filter(({ finding }) => !finding || included.includes(finding.path));
  const estimate = useCostEstimate(included, (signal) => {
    // Digests are omitted, because hashing large files would delay the upload.
    const planned = accepted.map(({ name, file }) => ({ name, size: file.size }));
    return callApi("estimateCost", { body: { vault: vault.id, files: planned } }, signal);
  });
  const vaultName = escapeInvisible(vault.name);
  const upload = () => {
    enqueueUploads(accepted, vault);
    close();
  };
  const actions = (
    <>
      <Button kind="ghost" onClick={close}>
        {words.confirm.cancel}
      </Button>
      <Button
        kind="primary"
        disabled={accepted.length === 0 || estimate.isPending}
        onClick={upload}
      >
        {words.confirm.upload(accepted.length, files.length - accepted.length)}
      </Button>
    </>
  );
  return (
    <Dialog isOpen wide close={close} title={words.confirm.title(vaultName)} actions={actions}>
      {files.some(({ finding }) => finding) && (
        <Notice tone="warn">
          {vault.serverSideEncryption
            ? words.sensitive.encrypted(vaultName)
            : words.sensitive.unencrypted(vaultName)}{" "}
          {words.sensitive.skipped}
          <SensitivePathList files={files} included={included} setIncluded={setIncluded} />
        </Notice>
      )}
      {vault.access === "public" && <p>{words.confirm.publicVault(vaultName)}</p>}
      <EstimatedCost estimate={estimate} />
      {Boolean(estimate.data?.costFrost) && (
        <p className="text-muted-foreground">{words.confirm.existing}</p>
      )}
    </Dialog>
  );
}
