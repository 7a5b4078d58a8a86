/** Dialog that edits a site's primary domain and HTTPS redirect. */

import type { Site } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { Field, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { INVALIDATED_BY_SITE_CHANGE, useChangeToast } from "./change";
import { words } from "./words";

const { settings: text } = words;

export function SiteSettingsDialog({ site, close }: { site: Site; close: () => void }) {
  // Only the edited fields are sent.
  const [body, setBody] = useState<{ primaryDomain?: string; forceHttps?: boolean }>({});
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
            onChange={({ target }) => setBody({ ...body, primaryDomain: target.value })}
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
        onCheckedChange={(forceHttps) => setBody({ ...body, forceHttps })}
      >
        {text.forceHttps}
      </LabeledCheckbox>
    </FormDialog>
  );
}
