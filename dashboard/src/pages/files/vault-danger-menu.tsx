/** Destructive vault actions: revoke all signed URLs, or delete the vault and its files. */

import type { Vault } from "@wcdn/client";
import { Ellipsis, Link, Trash2 } from "lucide-react";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { inlineName } from "@/format/escape";
import { bytes, formatInteger, formatQuantity } from "@/format/numbers";
import { wcdn } from "@/format/shell";
import { useReceiptToast } from "@/pages/purges/receipt-toast";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Menu, MenuItem } from "@/ui/menu";
import { toast } from "@/ui/toast";
import { FILE_QUERIES } from "./change";
import { useUpdateSearch } from "./search";
import { words } from "./words";

const { end } = words;

export function VaultDangerMenu({ vault }: { vault: Vault }) {
  const [asked, setAsked] = useState<"links" | "vault">();
  const mayWithdraw = useCanCall("rotateLinkKey");
  const mayDelete = useCanCall("deleteVault");
  if (!mayWithdraw && !mayDelete) return null;
  const close = () => setAsked(undefined);
  const trigger = (
    <Button size="icon" aria-label={end.more}>
      <Ellipsis />
    </Button>
  );
  return (
    <>
      <Menu trigger={trigger}>
        {mayWithdraw && (
          <MenuItem icon={Link} run={() => setAsked("links")}>
            {end.links}
          </MenuItem>
        )}
        {mayDelete && (
          <MenuItem icon={Trash2} run={() => setAsked("vault")}>
            {end.vault}
          </MenuItem>
        )}
      </Menu>
      {asked === "links" && <RevokeSignedUrls vault={vault} close={close} />}
      {asked === "vault" && <DeleteVault vault={vault} close={close} />}
    </>
  );
}

interface Props {
  vault: Vault;
  close: () => void;
}

function RevokeSignedUrls({ vault: { id, name }, close }: Props) {
  const told = useReceiptToast();
  const rotate = useApiMutation("rotateLinkKey", { failed: end.linksFailed });
  const run = () =>
    rotate.mutate(
      { id },
      {
        onSuccess: ({ change }) => {
          if (change) told(end.linksDone, change);
          else toast.done(end.linksDone);
          close();
        },
      },
    );
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={end.linksTitle(inlineName(name))}
      action={end.linksAction}
      run={run}
      isRunning={rotate.isPending}
      harms
      line={wcdn("links rotate", [name], { wait: true })}
    >
      {end.linksDetail}
    </ConfirmDialog>
  );
}

function DeleteVault({ vault: { id, name, files, bytes: size }, close }: Props) {
  const told = useReceiptToast();
  const show = useUpdateSearch();
  const remove = useApiMutation("deleteVault", { outdates: FILE_QUERIES, failed: end.vaultFailed });
  const run = () =>
    remove.mutate(
      { id, files: true },
      {
        onSuccess: ({ changes, running }) => {
          // The last change's receipt covers the earlier ones.
          const last = changes.at(-1);
          const done = (running ? end.vaultRunning : end.vaultDone)(inlineName(name));
          if (last) told(done, last);
          else toast.done(done);
          close();
          show({ vault: undefined, prefix: undefined, id: undefined });
        },
      },
    );
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={end.vaultTitle(inlineName(name))}
      action={end.vaultAction}
      run={run}
      isRunning={remove.isPending}
      harms
      {...(files > 0 && { typed: end.vaultTyped })}
      reach={[
        [words.files, formatInteger(files)],
        [words.size, formatQuantity(bytes(size))],
      ]}
      line={wcdn("vaults delete", [name], { files: true, wait: true })}
    >
      {words.deleteDetail}
    </ConfirmDialog>
  );
}
