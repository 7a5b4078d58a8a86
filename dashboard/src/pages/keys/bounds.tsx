/** What a key may do, on which vaults, and from where. */

import { useCall } from "@/api/calls";
import { has } from "@/api/scopes";
import { useMay, useSession } from "@/api/session";
import { Segments } from "@/ui/segments";
import { Several } from "@/ui/several";
import { Tick } from "@/ui/tick";
import type { Draft, Problems } from "./draft";
import { ScopeLabel } from "./scope-label";
import { SCOPES, type Scope } from "./scopes";
import { words } from "./words";

export interface BoundsProps {
  draft: Draft;
  change: (part: Partial<Draft>) => void;
  problems: Problems;
}

const { form } = words;

export function Bounds({ draft, change, problems }: BoundsProps) {
  const own = useSession(({ key }) => key?.scopes) ?? [];
  const vaults = useCall("listVaults", { limit: 1_000 }, { enabled: useMay("listVaults") });
  return (
    <>
      <Rights draft={draft} change={change} own={own} problem={problems.scopes} />
      <Several
        label={form.vaults}
        hint={form.vaultsHint}
        problem={problems.vaults}
        value={draft.vaults}
        change={(vaults) => change({ vaults })}
        known={vaults.data?.items.map(({ name }) => name) ?? []}
      />
      <Several
        label={form.networks}
        hint={form.networksHint}
        problem={problems.networks}
        value={draft.networks}
        change={(networks) => change({ networks })}
      />
    </>
  );
}

interface RightsProps extends Omit<BoundsProps, "problems"> {
  own: readonly string[];
  problem: string | undefined;
}

function Rights({ draft, change, own, problem }: RightsProps) {
  const turn = (scope: Scope, isOn: boolean) =>
    change({
      scopes: isOn ? [...draft.scopes, scope] : draft.scopes.filter((it) => it !== scope),
    });
  return (
    <fieldset className="grid gap-2">
      <legend className="mb-1 font-medium">{form.may}</legend>
      {own.includes("*") && (
        <Segments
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
          {SCOPES.filter((scope) => has(own, scope)).map((scope) => {
            const isImplied = !draft.scopes.includes(scope) && has(draft.scopes, scope);
            return (
              <Tick
                key={scope}
                checked={isImplied || draft.scopes.includes(scope)}
                disabled={isImplied}
                change={(isOn) => turn(scope, isOn)}
              >
                <ScopeLabel name={scope}>{words.scopes[scope]}</ScopeLabel>
              </Tick>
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
