/** Confirmation of a rollback or a promotion. */

import { ApiError, type Deploy } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { wcdnCommand } from "@/format/shell";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { toast } from "@/ui/toast";
import { INVALIDATED_BY_SITE_CHANGE, useChangeToast } from "./change";
import { words } from "./words";

export const switchText = ({ state }: Deploy) =>
  state === "preview" ? words.promote : words.rollBack;

export function SwitchDialog({ deploy, close }: { deploy: Deploy; close: () => void }) {
  const { site, id } = deploy;
  // Only the control plane can tell whether a switch ends a protection.
  const [isProtected, setIsProtected] = useState(false);
  const [makePublic, setMakePublic] = useState(false);
  const showChange = useChangeToast();
  const rollBack = useApiMutation("rollBackSite", { invalidates: INVALIDATED_BY_SITE_CHANGE });
  const confirm = async () => {
    // An older control plane rejects the field, even if it is false.
    const body = makePublic ? { deploy: id, makePublic } : { deploy: id };
    try {
      const { change } = await rollBack.mutateAsync({ site, body });
      showChange(words.switched(id), change);
    } catch (error) {
      if (error instanceof ApiError && error.code === "DEPLOY_PROTECTED") {
        setIsProtected(true);
        return;
      }
      toast.error(words.switchFailed, error);
    }
    close();
  };
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={switchText(deploy).title(site, id)}
      confirmLabel={switchText(deploy).action}
      onConfirm={confirm}
      isRunning={rollBack.isPending}
      isReady={!isProtected || makePublic}
      isDestructive={isProtected}
      command={wcdnCommand("promote", [id], { site, "make-public": makePublic })}
    >
      {isProtected ? (
        <div className="grid gap-3">
          <p role="alert">{words.switchProtected}</p>
          <LabeledCheckbox checked={makePublic} onCheckedChange={setMakePublic}>
            {words.makePublic}
          </LabeledCheckbox>
        </div>
      ) : (
        words.switchDetail
      )}
    </ConfirmDialog>
  );
}
