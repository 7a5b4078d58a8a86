/** Dialog that edits the delivery settings of a vault or site. */

import type { Vault } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { wcdnCommand } from "@/format/shell";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { words } from "./words";

export function DeliveryDialog({ vault, close }: { vault: Vault; close: () => void }) {
  const [initial] = useState(vault);
  const initialInput = initial.allowedReferrers?.join(", ") ?? "";
  const [resizeImages, setResizeImages] = useState(Boolean(initial.resizeImages));
  const [strictImages, setStrictImages] = useState(Boolean(initial.strictImages));
  const [hideOldVersions, setHideOldVersions] = useState(Boolean(initial.hideOldVersions));
  const [input, setInput] = useState(initialInput);
  const allowedReferrers = input.split(/[\s,]+/).filter(Boolean);
  const update = useApiMutation("updateVault", {
    invalidates: ["getVault", "listVaults"],
    successMessage: () => words.saved,
  });
  // Send only the changed fields, so that concurrent changes to other fields are kept.
  const body = {
    ...(resizeImages !== Boolean(initial.resizeImages) && { resizeImages }),
    ...(strictImages !== Boolean(initial.strictImages) && { strictImages }),
    ...(hideOldVersions !== Boolean(initial.hideOldVersions) && { hideOldVersions }),
    ...(input !== initialInput && { allowedReferrers }),
  };
  const noun = vault.hostedSite ? "sites" : "vaults";
  const command = wcdnCommand(`${noun} update`, [vault.hostedSite ?? vault.name], {
    [`resize-images=${resizeImages}`]: true,
    [`strict-images=${strictImages}`]: true,
    [`hide-old-versions=${hideOldVersions}`]: !vault.hostedSite,
    "allowed-referrers": allowedReferrers.join(",") || "any",
  });
  return (
    <FormDialog
      title={words.title}
      submitLabel={words.save}
      close={close}
      onSubmit={() => update.mutate({ id: vault.id, ifMatch: "*", body }, { onSuccess: close })}
      mutation={update}
      isReady={Object.keys(body).length > 0}
      command={command}
    >
      <LabeledCheckbox checked={resizeImages} onCheckedChange={setResizeImages}>
        {words.resizing.enable}
      </LabeledCheckbox>
      <LabeledCheckbox checked={strictImages} onCheckedChange={setStrictImages}>
        {words.strict.enable}
      </LabeledCheckbox>
      {!vault.hostedSite && (
        <LabeledCheckbox checked={hideOldVersions} onCheckedChange={setHideOldVersions}>
          {words.versions.hide}
        </LabeledCheckbox>
      )}
      <Field label={words.referrers.field} hint={words.referrers.hint}>
        {(control) => (
          <Input {...control} value={input} onChange={({ target }) => setInput(target.value)} />
        )}
      </Field>
    </FormDialog>
  );
}
