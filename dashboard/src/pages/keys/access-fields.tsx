/** Form fields for the tenants and vaults that a key can access. */

import { useEffect } from "react";
import { useApiList } from "@/api/calls";
import { useListedVaults } from "@/api/vault";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { MultiValueInput, MultiValueSelect } from "@/ui/multi-value-input";
import { Notice } from "@/ui/notice";
import { SegmentedControl } from "@/ui/segments";
import { describeAccess, hasAccess, type KeyFieldsProps } from "./draft";
import { words } from "./words";

const { access: text } = words;

export function AccessFields({ draft, onChange, problems }: KeyFieldsProps) {
  return (
    <fieldset className="grid min-w-0 grid-cols-[minmax(0,1fr)] gap-2">
      <legend className="mb-1 font-medium">{text.label}</legend>
      <SegmentedControl
        label={text.label}
        value={draft.allTenants ? "all" : "some"}
        onChange={(choice) => onChange({ allTenants: choice === "all" })}
        options={[
          ["some", text.selected],
          ["all", text.all],
        ]}
      />
      {!draft.allTenants && <GrantFields draft={draft} onChange={onChange} problems={problems} />}
      {hasAccess(draft) && (
        <Notice tone={draft.allTenants ? "warn" : "ok"}>
          <span className="wrap-anywhere">{describeAccess(draft)}</span>
        </Notice>
      )}
    </fieldset>
  );
}

function GrantFields({ draft, onChange, problems }: KeyFieldsProps) {
  const vaults = useListedVaults();
  const tenants = useTenantNames();
  return (
    <>
      <MultiValueSelect
        label={text.tenants}
        hint={text.tenantsHint}
        placeholder={tenants.names?.length === 0 ? text.noTenants : text.addTenant}
        problem={problems.owners ?? tenants.error?.message}
        value={draft.owners}
        onChange={(owners) => onChange({ owners })}
        options={tenants.names ?? []}
      />
      <MultiValueInput
        label={text.vaults}
        hint={text.vaultsHint}
        problem={problems.vaults}
        value={draft.vaults}
        onChange={(vaults) => onChange({ vaults })}
        suggestions={vaults?.map(({ name }) => name) ?? []}
      />
      {draft.owners.length + draft.vaults.length === 0 && (
        <LabeledCheckbox
          checked={draft.memberOnly}
          onCheckedChange={(memberOnly) => onChange({ memberOnly })}
        >
          {text.sharedOnly}
        </LabeledCheckbox>
      )}
    </>
  );
}

/** Loads every page of tenants, because the form accepts no other name. */
function useTenantNames() {
  const list = useApiList("listTenants", { limit: 1_000 });
  const { items, error, fetchNextPage } = list;
  const needsNextPage = list.hasNextPage && !list.isFetching && !error;
  useEffect(() => {
    if (needsNextPage) void fetchNextPage();
  }, [needsNextPage, fetchNextPage]);
  // The list also has the owners of unrestricted keys' own vaults, which are not tenants.
  const names = items?.filter(({ state }) => state !== "api_key").map(({ name }) => name);
  return { names, error };
}
