/** Form fields for a key's scopes, access and allowed networks. */

import { hasScope } from "@/api/scopes";
import { useSession } from "@/api/session";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { MultiValueInput } from "@/ui/multi-value-input";
import { SegmentedControl } from "@/ui/segments";
import { AccessFields } from "./access-fields";
import type { KeyFieldsProps } from "./draft";
import { RoleField } from "./role-field";
import { ScopeLabel } from "./scope-label";
import { SCOPES, type Scope } from "./scopes";
import { words } from "./words";

const { form } = words;

export function PermissionFields({ draft, onChange, problems }: KeyFieldsProps) {
  const ownScopes = useSession(({ key }) => key?.scopes) ?? [];
  return (
    <>
      <RoleField
        scopes={draft.isAll ? ["*"] : draft.scopes}
        ownScopes={ownScopes}
        onChange={(scopes) => onChange({ scopes, isAll: false })}
      />
      <ScopePicker
        draft={draft}
        onChange={onChange}
        ownScopes={ownScopes}
        problem={problems.scopes}
      />
      <AccessFields draft={draft} onChange={onChange} problems={problems} />
      <MultiValueInput
        label={form.networks}
        hint={form.networksHint}
        problem={problems.networks}
        value={draft.networks}
        onChange={(networks) => onChange({ networks })}
      />
    </>
  );
}

interface ScopePickerProps extends Omit<KeyFieldsProps, "problems"> {
  ownScopes: readonly string[];
  problem: string | undefined;
}

function ScopePicker({ draft, onChange, ownScopes, problem }: ScopePickerProps) {
  const toggle = (scope: Scope, isOn: boolean) =>
    onChange({
      scopes: isOn ? [...draft.scopes, scope] : draft.scopes.filter((value) => value !== scope),
    });
  return (
    <fieldset className="grid gap-2">
      <legend className="mb-1 font-medium">{form.scopes}</legend>
      {ownScopes.includes("*") && (
        <SegmentedControl
          label={form.scopes}
          value={draft.isAll ? "all" : "some"}
          onChange={(choice) => onChange({ isAll: choice === "all" })}
          options={[
            ["some", form.selectedScopes],
            ["all", form.everything],
          ]}
        />
      )}
      {!draft.isAll && (
        <div className="grid gap-x-4 gap-y-0.5 sm:grid-cols-2">
          {SCOPES.filter((scope) => hasScope(ownScopes, scope)).map((scope) => {
            const isImplied = !draft.scopes.includes(scope) && hasScope(draft.scopes, scope);
            return (
              <LabeledCheckbox
                key={scope}
                checked={isImplied || draft.scopes.includes(scope)}
                disabled={isImplied}
                onCheckedChange={(isOn) => toggle(scope, isOn)}
              >
                <ScopeLabel name={scope}>{words.scopes[scope]}</ScopeLabel>
              </LabeledCheckbox>
            );
          })}
        </div>
      )}
      <p className={problem ? "text-xs text-destructive" : "text-xs text-muted-foreground"}>
        {problem ?? form.scopesHint}
      </p>
    </fieldset>
  );
}

/** Explains why the form cannot be submitted yet. */
export function MissingInput({ steps }: { steps: readonly string[] }) {
  if (steps.length === 0) return null;
  return (
    <p role="status" className="text-muted-foreground">
      {steps.join(" ")}
    </p>
  );
}
