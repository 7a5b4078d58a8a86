/** A site's monthly traffic cap, and the dialog that sets it. */

import type { TenantLimits } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { isRestrictedKey } from "@/api/permissions";
import { useCanCall, useSession } from "@/api/session";
import { limitsTag } from "@/api/snapshot";
import { wcdnCommand } from "@/format/shell";
import { parseSize } from "@/pages/keys/draft";
import { Button } from "@/ui/button";
import { DescriptionList } from "@/ui/description-list";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody } from "@/ui/panel";
import { FormattedByteSize } from "@/ui/value";
import { useChangeToast } from "./change";
import { useLimits } from "./query";
import { words } from "./words";

const { cap: text } = words;

const capValue = (bytes = 0) => (bytes > 0 ? <FormattedByteSize value={bytes} /> : text.none);

type Limits = readonly TenantLimits[] | undefined;

const findSiteLimits = (limits: Limits, site: string) =>
  limits?.find(({ kind, name }) => kind === "site" && name === site);

export function TrafficCapPanel({ site }: { site: string }) {
  const [isEditing, setEditing] = useState(false);
  const canRead = useCanCall("getUsageSummary");
  const canEdit = useCanCall("setLimits");
  const limits = useLimits();
  const own = findSiteLimits(limits, site);
  if (!canRead && !canEdit) return null;
  return (
    <Panel title={text.title}>
      <PanelBody className="grid justify-items-start gap-3">
        <p className="text-muted-foreground">
          {text.detail} {!canRead && text.unreadable}
        </p>
        {limits && (
          <DescriptionList
            items={[
              [text.tenant, capValue(own?.tenantCapBytes)],
              [text.operator, capValue(own?.operatorCapBytes)],
              [text.used, own && <FormattedByteSize key="used" value={own.trafficBytes} />],
            ]}
          />
        )}
        {canEdit && (
          <Button disabled={canRead && !limits} onClick={() => setEditing(true)}>
            {text.open}
          </Button>
        )}
      </PanelBody>
      {isEditing && <CapDialog site={site} limits={limits} close={() => setEditing(false)} />}
    </Panel>
  );
}

interface DialogProps {
  site: string;
  /** Undefined if the API key cannot read them. The cap is then saved unconditionally. */
  limits: Limits;
  close: () => void;
}

function CapDialog({ site, limits, close }: DialogProps) {
  const own = findSiteLimits(limits, site);
  const usedBytes = own?.trafficBytes ?? 0;
  const [precondition] = useState(limits && { ifMatch: limitsTag(own) });
  const [input, setInput] = useState("");
  const bytes = input.trim() === "0" ? 0 : parseSize(input);
  // The API chooses which of the two caps to set from the key.
  const isTenant = useSession(({ key }) => isRestrictedKey(key));
  const showChange = useChangeToast();
  const update = useApiMutation("setLimits", { invalidates: ["getUsageSummary"] });
  const save = () =>
    update.mutate(
      { ...precondition, body: { site, trafficCapBytes: bytes } },
      {
        onSuccess: ({ change }) => {
          showChange(bytes === 0 ? text.removed : text.saved, change);
          close();
        },
      },
    );
  return (
    <FormDialog
      title={text.dialogTitle(site)}
      submitLabel={bytes === 0 ? text.remove : text.save}
      close={close}
      onSubmit={save}
      mutation={update}
      isReady={bytes !== undefined}
      command={wcdnCommand("sites limit", [site], {
        traffic: bytes === undefined ? "SIZE" : input.replace(/[\s,]/g, ""),
      })}
    >
      <Field label={isTenant ? text.tenant : text.operator} hint={text.hint}>
        {(control) => (
          <Input {...control} value={input} onChange={({ target }) => setInput(target.value)} />
        )}
      </Field>
      {bytes && bytes <= usedBytes ? <Notice tone="warn">{text.belowUsage}</Notice> : null}
    </FormDialog>
  );
}
