/** Dialog that edits the delivery settings of a vault or site. */

import type { Vault } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { changedFields, hasChanges, type Snapshot } from "@/api/snapshot";
import { wcdnCommand } from "@/format/shell";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { SnapshotLoader } from "@/ui/snapshot-loader";
import { words } from "./words";

export function DeliveryDialog({ id, close }: { id: string; close: () => void }) {
  return (
    <SnapshotLoader operation="getVault" id={id} close={close}>
      {(snapshot) => <DeliveryForm snapshot={snapshot} close={close} />}
    </SnapshotLoader>
  );
}

function DeliveryForm({ snapshot, close }: { snapshot: Snapshot<Vault>; close: () => void }) {
  const { resource: vault, ifMatch } = snapshot;
  const before = {
    resizeImages: Boolean(vault.resizeImages),
    strictImages: Boolean(vault.strictImages),
    hideOldVersions: Boolean(vault.hideOldVersions),
    allowedReferrers: vault.allowedReferrers ?? [],
  };
  const [resizeImages, setResizeImages] = useState(before.resizeImages);
  const [strictChoice, setStrictChoice] = useState<boolean>();
  // Turning on resizing also turns on strict images, unless the request says otherwise.
  const strictDefault = before.strictImages || (resizeImages && !before.resizeImages);
  const strictImages = (resizeImages ? strictChoice : undefined) ?? strictDefault;
  const [hideOldVersions, setHideOldVersions] = useState(before.hideOldVersions);
  const [input, setInput] = useState(before.allowedReferrers.join(", "));
  const allowedReferrers = input.split(/[\s,]+/).filter(Boolean);
  const update = useApiMutation("updateVault", {
    invalidates: ["getVault", "listVaults"],
    successMessage: () => words.saved,
  });
  const body = changedFields(
    { resizeImages, strictImages, hideOldVersions, allowedReferrers },
    { ...before, strictImages: strictDefault },
  );
  const noun = vault.hostedSite ? "sites" : "vaults";
  const command = wcdnCommand(`${noun} update`, [vault.hostedSite ?? vault.name], {
    [`resize-images=${resizeImages}`]: "resizeImages" in body,
    [`strict-images=${strictImages}`]: "strictImages" in body,
    [`hide-old-versions=${hideOldVersions}`]: "hideOldVersions" in body,
    "allowed-referrers": body.allowedReferrers && (allowedReferrers.join(",") || "any"),
  });
  return (
    <FormDialog
      title={words.title}
      submitLabel={words.save}
      close={close}
      onSubmit={() => update.mutate({ id: vault.id, ifMatch, body }, { onSuccess: close })}
      mutation={update}
      isReady={hasChanges(body)}
      command={hasChanges(body) ? command : undefined}
    >
      <LabeledCheckbox checked={resizeImages} onCheckedChange={setResizeImages}>
        {words.resizing.enable}
      </LabeledCheckbox>
      {resizeImages && (
        <LabeledCheckbox checked={strictImages} onCheckedChange={setStrictChoice}>
          {words.strict.enable}
        </LabeledCheckbox>
      )}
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
