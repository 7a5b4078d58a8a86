/** Dialog in which an operator sets a tenant's warm allowance. */

import type { UsageSummary } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { limitsTag } from "@/api/snapshot";
import { formatInlineName } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { parseSize } from "@/pages/keys/draft";
import { findTenantLimits } from "@/pages/tenants/status";
import { DescriptionList } from "@/ui/description-list";
import { ErrorNotice } from "@/ui/error-notice";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { FormattedByteSize } from "@/ui/value";
import { words } from "./words";

const { allowance: text } = words;

/** Returns the allowance in bytes, null for the network's default, or undefined for invalid input. */
function parseAllowance(input: string): number | null | undefined {
  if (input === "default") return null;
  return input === "0" ? 0 : parseSize(input);
}

export function AllowanceDialog({ owner, close }: { owner: string; close: () => void }) {
  // A key that cannot read the limits saves unconditionally.
  const canRead = useCanCall("getUsageSummary");
  const usage = useApiQuery("getUsageSummary", { owner }, { enabled: canRead });
  // The dialog keeps the first current response, so a later refetch cannot hide a conflict.
  const [shown, setShown] = useState<UsageSummary>();
  if (!shown && usage.isSuccess && !usage.isFetching) setShown(usage.data);
  const limits = findTenantLimits(shown?.limits, owner);
  const precondition = shown && { ifMatch: limitsTag(limits) };
  const current = limits?.warmAllowanceBytes;
  const currentValue =
    current === undefined ? words.modes.default : <FormattedByteSize value={current} />;
  const [input, setInput] = useState("");
  const bytes = parseAllowance(input.trim());
  const update = useApiMutation("setLimits", {
    invalidates: ["getKeepWarm", "getUsageSummary"],
    successMessage: () => text.saved,
  });
  const body = { owner, warmAllowanceBytes: bytes };
  return (
    <FormDialog
      title={text.title(formatInlineName(owner))}
      submitLabel={text.save}
      close={close}
      onSubmit={() => update.mutate({ ...precondition, body }, { onSuccess: close })}
      mutation={update}
      isReady={bytes !== undefined && (shown !== undefined || !canRead)}
      command={wcdnCommand("tenants limit", [owner], {
        "warm-allowance": bytes === undefined ? "SIZE" : input.replace(/[\s,]/g, ""),
      })}
    >
      {usage.error && <ErrorNotice error={usage.error} />}
      {shown && <DescriptionList items={[[text.current, currentValue]]} />}
      <Field label={text.label} hint={text.hint}>
        {(control) => (
          <Input {...control} value={input} onChange={({ target }) => setInput(target.value)} />
        )}
      </Field>
    </FormDialog>
  );
}
