/** Destructive vault actions: revoke all signed URLs, or delete the vault and its files. */

import type { Vault } from "@wcdn/client";
import { Ellipsis, Link, Trash2 } from "lucide-react";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { formatInlineName } from "@/format/escape";
import { byteQuantity, formatInteger, formatQuantity } from "@/format/numbers";
import { wcdnCommand } from "@/format/shell";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Menu, MenuItem } from "@/ui/menu";
import { toast } from "@/ui/toast";
import { INVALIDATED_BY_FILE_CHANGE } from "./change";
import { useUpdateSearchParams } from "./search";
import { words } from "./words";

const { danger: dangerText } = words;

export function VaultDangerMenu({ vault }: { vault: Vault }) {
  const [dialog, setDialog] = useState<"links" | "vault">();
  const canRevokeUrls = useCanCall("rotateLinkKey");
  const canDelete = useCanCall("deleteVault");
  if (!canRevokeUrls && !canDelete) return null;
  const close = () => setDialog(undefined);
  const trigger = (
    <Button size="icon" aria-label={dangerText.more}>
      <Ellipsis />
    </Button>
  );
  return (
    <>
      <Menu trigger={trigger}>
        {canRevokeUrls && (
          <MenuItem icon={Link} onSelect={() => setDialog("links")}>
            {dangerText.links}
          </MenuItem>
        )}
        {canDelete && (
          <MenuItem icon={Trash2} onSelect={() => setDialog("vault")}>
            {dangerText.vault}
          </MenuItem>
        )}
      </Menu>
      {dialog === "links" && <RevokeSignedUrlsDialog vault={vault} close={close} />}
      {dialog === "vault" && <DeleteVaultDialog vault={vault} close={close} />}
    </>
  );
}

interface Props {
  vault: Vault;
  close: () => void;
}

function RevokeSignedUrlsDialog({ vault: { id, name }, close }: Props) {
  const showReceiptToast = useReceiptToast();
  const rotate = useApiMutation("rotateLinkKey", { errorMessage: dangerText.linksFailed });
  const run = () =>
    rotate.mutate(
      { id },
      {
        onSuccess: ({ change }) => {
          if (change) showReceiptToast(dangerText.linksDone, change);
          else toast.success(dangerText.linksDone);
          close();
        },
      },
    );
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={dangerText.linksTitle(formatInlineName(name))}
      confirmLabel={dangerText.linksAction}
      onConfirm={run}
      isRunning={rotate.isPending}
      isDestructive
      command={wcdnCommand("links rotate", [name], { wait: true })}
    >
      {dangerText.linksDetail}
    </ConfirmDialog>
  );
}

function DeleteVaultDialog({ vault, close }: Props) {
  const { id, name, files, bytes: size, hostedSite } = vault;
  const showReceiptToast = useReceiptToast();
  const updateSearch = useUpdateSearchParams();
  const remove = useApiMutation("deleteVault", {
    invalidates: INVALIDATED_BY_FILE_CHANGE,
    errorMessage: dangerText.vaultFailed,
  });
  const run = () =>
    remove.mutate(
      { id, files: true },
      {
        onSuccess: ({ changes, running }) => {
          // The last change's receipt covers the earlier ones.
          const last = changes.at(-1);
          const done = (running ? dangerText.vaultRunning : dangerText.vaultDone)(
            formatInlineName(name),
          );
          if (last) showReceiptToast(done, last);
          else toast.success(done);
          close();
          updateSearch({ vault: undefined, prefix: undefined, id: undefined });
        },
      },
    );
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={dangerText.vaultTitle(formatInlineName(name))}
      confirmLabel={dangerText.vaultAction}
      onConfirm={run}
      isRunning={remove.isPending}
      isDestructive
      {...(files > 0 && { confirmationPhrase: dangerText.vaultPhrase })}
      impact={[
        [words.files, formatInteger(files)],
        [words.size, formatQuantity(byteQuantity(size))],
      ]}
      command={wcdnCommand("vaults delete", [name], { files: true, wait: true })}
    >
      {hostedSite && <strong className="block">{words.deletesSite(hostedSite)}</strong>}
      {words.deleteDetail} {vault.serverSideEncryption && words.encryption.deletion}
    </ConfirmDialog>
  );
}
