/** What ends: all links to a vault, or the vault itself with what is in it. */

import type { Vault } from "@wcdn/client";
import { Ellipsis, Link, Trash2 } from "lucide-react";
import { useState } from "react";
import { useChange } from "@/api/calls";
import { useMay } from "@/api/session";
import { bytes, text, whole } from "@/format/numbers";
import { wcdn } from "@/format/shell";
import { named } from "@/format/visible";
import { useTold } from "@/pages/purges/told";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { Menu, MenuItem } from "@/ui/menu";
import { toast } from "@/ui/toast";
import { ABOUT_FILES } from "./change";
import { useShow } from "./search";
import { words } from "./words";

const { end } = words;

export function EndOfVault({ vault }: { vault: Vault }) {
  const [asked, setAsked] = useState<"links" | "vault">();
  const mayWithdraw = useMay("rotateLinkKey");
  const mayDelete = useMay("deleteVault");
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
      {asked === "links" && <WithdrawLinks vault={vault} close={close} />}
      {asked === "vault" && <DeleteVault vault={vault} close={close} />}
    </>
  );
}

interface Props {
  vault: Vault;
  close: () => void;
}

function WithdrawLinks({ vault: { id, name }, close }: Props) {
  const told = useTold();
  const rotate = useChange("rotateLinkKey", { failed: end.linksFailed });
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
      title={end.linksTitle(named(name))}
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
  const told = useTold();
  const show = useShow();
  const remove = useChange("deleteVault", { outdates: ABOUT_FILES, failed: end.vaultFailed });
  const run = () =>
    remove.mutate(
      { id, files: true },
      {
        onSuccess: ({ changes, running }) => {
          // The last one tells of all.
          const last = changes.at(-1);
          const done = (running ? end.vaultRunning : end.vaultDone)(named(name));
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
      title={end.vaultTitle(named(name))}
      action={end.vaultAction}
      run={run}
      isRunning={remove.isPending}
      harms
      {...(files > 0 && { typed: end.vaultTyped })}
      reach={[
        [words.files, whole(files)],
        [words.size, text(bytes(size))],
      ]}
      line={wcdn("vaults delete", [name], { files: true, wait: true })}
    >
      {words.deleteDetail}
    </ConfirmDialog>
  );
}
