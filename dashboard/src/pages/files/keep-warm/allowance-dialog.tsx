/** Dialog in which an operator sets a tenant's warm allowance. */

import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { formatInlineName } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { parseSize } from "@/pages/keys/draft";
import { Field, Input } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { words } from "./words";

const { allowance: text } = words;

/** Returns the allowance in bytes, null for the network's default, or undefined for invalid input. */
function parseAllowance(input: string): number | null | undefined {
  if (input === "default") return null;
  return input === "0" ? 0 : parseSize(input);
}

export function AllowanceDialog({ owner, close }: { owner: string; close: () => void }) {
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
      onSubmit={() => update.mutate({ body }, { onSuccess: close })}
      mutation={update}
      isReady={bytes !== undefined}
      command={wcdnCommand("tenants limit", [owner], {
        "warm-allowance": bytes === undefined ? "SIZE" : input.replace(/[\s,]/g, ""),
      })}
    >
      <Field label={text.label} hint={text.hint}>
        {(control) => (
          <Input {...control} value={input} onChange={({ target }) => setInput(target.value)} />
        )}
      </Field>
    </FormDialog>
  );
}
