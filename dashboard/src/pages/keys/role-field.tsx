/** Selects one of the control plane's presets of scopes. */

import { useApiQuery } from "@/api/calls";
import { hasScope } from "@/api/scopes";
import { Field, Select } from "@/ui/field";
import { words } from "./words";

interface Props {
  scopes: readonly string[];
  /** The signed-in key's scopes, which limit the roles that it can grant. */
  ownScopes: readonly string[];
  onChange: (scopes: string[]) => void;
}

const covers = (held: readonly string[], wanted: readonly string[]) =>
  wanted.every((scope) => hasScope(held, scope));

export function RoleField({ scopes, ownScopes, onChange }: Props) {
  const all = useApiQuery("getCaller").data?.keyRoles ?? [];
  const roles = all.filter((role) => covers(ownScopes, role.scopes));
  if (roles.length === 0) return null;
  const current = roles.find((role) => covers(scopes, role.scopes) && covers(role.scopes, scopes));
  const select = (name: string) => onChange(roles.find((role) => role.name === name)?.scopes ?? []);
  return (
    <Field label={words.form.role} hint={current?.description ?? words.form.roleHint}>
      {(control) => (
        <Select
          {...control}
          value={current?.name ?? ""}
          onChange={(event) => select(event.target.value)}
        >
          <option value="">{words.form.customRole}</option>
          {roles.map(({ name }) => (
            <option key={name}>{name}</option>
          ))}
        </Select>
      )}
    </Field>
  );
}
