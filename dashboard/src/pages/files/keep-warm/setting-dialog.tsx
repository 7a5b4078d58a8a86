/** Dialog that chooses the regions in which a vault or site is kept warm. */

import type { KeepWarmStatus } from "@wcdn/client";
import { useState } from "react";
import { useApiMutation } from "@/api/calls";
import { revisionTag } from "@/api/snapshot";
import { shellQuote, wcdnCommand } from "@/format/shell";
import { Field, Input, Select } from "@/ui/field";
import { FormDialog } from "@/ui/form-dialog";
import { words } from "./words";

export interface WarmSubject {
  vaultId: string;
  /** The noun of the equivalent CLI command. */
  noun: "vaults" | "sites";
  name: string;
}

interface Props {
  subject: WarmSubject;
  status: KeepWarmStatus;
  close: () => void;
}

const MODES = ["all", "chosen", "off", "default"] as const;
type Mode = (typeof MODES)[number];

function modeOf({ isDefault, enabled, regions }: KeepWarmStatus): Mode {
  if (isDefault) return "default";
  if (!enabled) return "off";
  return regions.length > 0 ? "chosen" : "all";
}

function cliOption(mode: Mode, regions: string[]): string {
  if (mode === "all") return "keep-warm";
  const value = { chosen: regions.join(",") || "REGIONS", off: "false", default: "default" }[mode];
  return `keep-warm=${shellQuote(value)}`;
}

export function SettingDialog({ subject: { vaultId, noun, name }, status, close }: Props) {
  const [before] = useState(status);
  const [mode, setMode] = useState(modeOf(before));
  const [input, setInput] = useState(before.regions.join(", "));
  const enabled = mode === "default" ? null : mode !== "off";
  const regions = mode === "chosen" ? input.split(/[\s,]+/).filter(Boolean) : [];
  const update = useApiMutation("setKeepWarm", {
    invalidates: ["getKeepWarm"],
    successMessage: () => words.saved,
  });
  const body = { enabled, regions };
  const ifMatch = revisionTag(before.revision);
  const isChanged =
    mode !== modeOf(before) || (mode === "chosen" && regions.join() !== before.regions.join());
  return (
    <FormDialog
      title={words.title}
      submitLabel={words.save}
      close={close}
      onSubmit={() => update.mutate({ id: vaultId, ifMatch, body }, { onSuccess: close })}
      mutation={update}
      isReady={isChanged && (mode !== "chosen" || regions.length > 0)}
      command={wcdnCommand(`${noun} update`, [name], { [cliOption(mode, regions)]: true })}
    >
      <Field label={words.setting}>
        {(control) => (
          <Select {...control} value={mode} onChange={(e) => setMode(e.target.value as Mode)}>
            {MODES.map((choice) => (
              <option key={choice} value={choice}>
                {words.modes[choice]}
              </option>
            ))}
          </Select>
        )}
      </Field>
      {mode === "chosen" && (
        <Field label={words.regions} hint={words.regionsHint}>
          {(control) => (
            <Input {...control} value={input} onChange={({ target }) => setInput(target.value)} />
          )}
        </Field>
      )}
    </FormDialog>
  );
}
