/** Form fields for a key's scopes, vaults and allowed networks. */

import { useApiQuery } from "@/api/calls";
import { hasScope } from "@/api/scopes";
import { useCanCall, useSession } from "@/api/session";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { MultiValueInput } from "@/ui/multi-value-input";
import { SegmentedControl } from "@/ui/segments";
import type { Draft, FieldErrors } from "./draft";
import { ScopeLabel } from "./scope-label";
import { SCOPES, type Scope } from "./scopes";
import { words } from "./words";

export interface PermissionFieldsProps {
  draft: Draft;
  change: (part: Partial<Draft>) => void;
  problems: FieldErrors;
}

const { form } = words;

export function PermissionFields({ draft, change, problems }: PermissionFieldsProps) {
  const own = useSession(({ key }) => key?.scopes) ?? [];
  const vaults = useApiQuery("listVaults", { limit: 1_000 }, { enabled: useCanCall("listVaults") });
  return (
    <>
      <ScopePicker draft={draft} change={change} own={own} problem={problems.scopes} />
      <MultiValueInput
        label={form.vaults}
        hint={form.vaultsHint}
        problem={problems.vaults}
        value={draft.vaults}
        change={(vaults) => change({ vaults })}
        known={vaults.data?.items.map(({ name }) => name) ?? []}
      />
      <MultiValueInput
        label={form.networks}
        hint={form.networksHint}
        problem={problems.networks}
        value={draft.networks}
        change={(networks) => change({ networks })}
      />
    </>
  );
}

interface ScopePickerProps extends Omit<PermissionFieldsProps, "problems"> {
  own: readonly string[];
  problem: string | undefined;
}

function ScopePicker({ draft, change, own, problem }: ScopePickerProps) {
  const turn = (scope: Scope, isOn: boolean) =>
    change({
      scopes: isOn ? [...draft.scopes, scope] : draft.scopes.filter((it) => it !== scope),
    });
  return (
    <fieldset className="grid gap-2">
      <legend className="mb-1 font-medium">{form.may}</legend>
      {own.includes("*") && (
        <SegmentedControl
          label={form.may}
          value={draft.isAll ? "all" : "some"}
          change={(choice) => change({ isAll: choice === "all" })}
          of={[
            ["some", form.some],
            ["all", form.everything],
          ]}
        />
      )}
      {!draft.isAll && (
        <div className="grid gap-x-4 gap-y-0.5 sm:grid-cols-2">
          {SCOPES.filter((scope) => hasScope(own, scope)).map((scope) => {
            const isImplied = !draft.scopes.includes(scope) && hasScope(draft.scopes, scope);
            return (
              <LabeledCheckbox
                key={scope}
                checked={isImplied || draft.scopes.includes(scope)}
                disabled={isImplied}
                change={(isOn) => turn(scope, isOn)}
              >
                <ScopeLabel name={scope}>{words.scopes[scope]}</ScopeLabel>
              </LabeledCheckbox>
            );
          })}
        </div>
      )}
      <p className={problem ? "text-xs text-destructive" : "text-xs text-muted-foreground"}>
        {problem ?? form.mayHint}
      </p>
    </fieldset>
  );
}
