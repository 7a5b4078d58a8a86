/** Shows the estimated cost and the review of a selection before anything is uploaded. */

import type { VaultFile } from "@wcdn/client";
import { callApi } from "@/api/calls";
import { useSession } from "@/api/session";
import { escapeInvisible } from "@/format/escape";
import { Button } from "@/ui/button";
import { Dialog } from "@/ui/dialog";
import { EstimatedCost, useCostEstimate } from "./estimate";
import { enqueueUploads, type SelectedFile } from "./queue";
import { useReview } from "./review";
import { ReviewFindings } from "./review-findings";
import { words } from "./words";

export interface UploadSelection {
  id: string;
  vault: { id: string; name: string; access?: string };
  files: SelectedFile[];
  /** The chosen folder's name, if the names of the files omit it. */
  omittedFolder: string | undefined;
}

interface Props {
  selection: UploadSelection;
  close: () => void;
}

export function ConfirmUploadDialog({ selection: { vault, files, omittedFolder }, close }: Props) {
  // A hidden folder such as .ssh is a risk under any name, so one entry in it stands for its files.
  const marker = omittedFolder?.startsWith(".") ? `${omittedFolder}/file` : undefined;
  const review = useReview({
    destination: vault.id,
    request: (isIncluded, signal) => {
      const listed = files.map(({ name, file }): VaultFile => ({ name, content: file }));
      if (marker) listed.push({ name: marker, content: new Blob() });
      const included = listed.filter(({ name }) => isIncluded(name));
      return useSession.getState().client.reviewUpload(vault.id, included, { signal });
    },
  });
  const kept =
    marker && !review.isKept(marker) ? [] : files.filter(({ name }) => review.isKept(name));
  const estimate = useCostEstimate(
    review.excluded,
    (signal) => {
      // Digests are omitted, because hashing large files would delay the upload.
      const planned = kept.map(({ name, file }) => ({ name, size: file.size }));
      return callApi("estimateCost", { body: { vault: vault.id, files: planned } }, signal);
    },
    review.query.isSuccess,
  );
  const vaultName = escapeInvisible(vault.name);
  const upload = () => {
    enqueueUploads(kept, vault);
    close();
  };
  const actions = (
    <>
      <Button kind="ghost" onClick={close}>
        {words.confirm.cancel}
      </Button>
      <Button
        kind="primary"
        disabled={!review.isCleared || kept.length === 0 || estimate.isPending}
        onClick={upload}
      >
        {words.confirm.upload(kept.length, files.length - kept.length)}
      </Button>
    </>
  );
  return (
    <Dialog isOpen wide close={close} title={words.confirm.title(vaultName)} actions={actions}>
      <ReviewFindings review={review} />
      {vault.access === "public" && <p>{words.confirm.publicVault(vaultName)}</p>}
      {!review.query.isError && <EstimatedCost estimate={estimate} />}
      {Boolean(estimate.data?.costFrost) && (
        <p className="text-muted-foreground">{words.confirm.existing}</p>
      )}
    </Dialog>
  );
}
