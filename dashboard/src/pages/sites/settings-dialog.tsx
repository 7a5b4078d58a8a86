/** Dialog that edits a site's primary domain, HTTPS redirect and password protection. */

import type { Site, SiteProtection, SiteUpdate } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { MasterKeyNotice } from "@/pages/files/encryption";
import { Field, Input, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { INVALIDATED_BY_SITE_CHANGE, useChangeToast } from "./change";
import { words } from "./words";

const { settings: text } = words;

export function SiteSettingsDialog({ site, close }: { site: Site; close: () => void }) {
  // Only the edited fields are sent.
  const [edits, setEdits] = useState<SiteUpdate>({});
  const [password, setPassword] = useState("");
  const hasPassword = site.protection !== "none";
  const isProtected = (edits.protection ?? site.protection) !== "none";
  const body = isProtected && password ? { ...edits, password } : edits;
  const showChange = useChangeToast();
  const update = useApiMutation("updateSite", { invalidates: INVALIDATED_BY_SITE_CHANGE });
  const save = () =>
    update.mutate(
      { site: site.name, body },
      {
        onSuccess: ({ change }) => {
          showChange(text.saved, change);
          close();
        },
      },
    );
  return (
    <FormDialog
      title={text.title(site.name)}
      submitLabel={text.save}
      close={close}
      onSubmit={save}
      mutation={update}
      isReady={Object.keys(body).length > 0}
    >
      <Field label={text.primaryDomain} hint={text.primaryDomainHint}>
        {(control) => (
          <Select
            {...control}
            defaultValue={site.primaryDomain ?? ""}
            onChange={({ target }) => setEdits({ ...edits, primaryDomain: target.value })}
            className="max-w-full"
          >
            <option value="">{text.none}</option>
            {site.domains.map((host) => (
              <option key={host}>{host}</option>
            ))}
          </Select>
        )}
      </Field>
      <LabeledCheckbox
        defaultChecked={site.forceHttps}
        onCheckedChange={(forceHttps) => setEdits({ ...edits, forceHttps })}
      >
        {text.forceHttps}
      </LabeledCheckbox>
      <Field
        label={text.protection}
        hint={hasPassword && !isProtected ? text.unprotectHint : text.protectionHint}
      >
        {(control) => (
          <Select
            {...control}
            defaultValue={site.protection}
            onChange={({ target }) =>
              setEdits({ ...edits, protection: target.value as SiteProtection })
            }
            className="max-w-full"
          >
            {Object.entries(text.protectionLevels).map(([value, label]) => (
              <option key={value} value={value}>
                {label}
              </option>
            ))}
          </Select>
        )}
      </Field>
      {isProtected && (
        <Field label={text.password} hint={hasPassword ? text.keepPasswordHint : text.passwordHint}>
          {(control) => (
            <Input
              {...control}
              type="password"
              autoComplete="new-password"
              required={!hasPassword}
              value={password}
              onChange={({ target }) => setPassword(target.value)}
            />
          )}
        </Field>
      )}
      <MasterKeyNotice error={update.error} />
    </FormDialog>
  );
}
