/** Table of the trust rules for CI jobs, and the dialog that deletes one. */

import type { TrustRule } from "@wcdn/client";
import { useMemo, useState } from "react";
import { type useApiList, useApiMutation } from "@/api/calls";
import { minimalScopes } from "@/api/scopes";
import { wcdnCommand } from "@/format/shell";
import { vaultRestrictions } from "@/pages/keys/properties";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { CopyableCommand } from "@/ui/copy";
import { type Column, DataTable } from "@/ui/data-table";
import { Panel, PanelBody } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { words } from "./words";

const { trust: text } = words;

const CREATE_COMMAND = wcdnCommand("team trust create", ["NAME"], {
  site: "SITE",
  claim: ["repository_id=ID", "repository_owner_id=ID"],
});

const getId = ({ name }: TrustRule) => name;

const timeOrNever = (at: string | null | undefined) =>
  at ? <FormattedTimestamp at={at} relative /> : text.never;

const ruleColumns = (onDelete: (name: string) => void): readonly Column<TrustRule>[] => [
  {
    id: "name",
    header: words.name,
    sortKey: ({ name }) => name,
    cell: ({ name }) => <UntrustedText truncate="lines" text={name} className="font-medium" />,
  },
  {
    id: "conditions",
    header: text.conditions,
    width: "35%",
    hidePriority: 2,
    cell: ({ issuer, claims }) => (
      <div className="grid py-1">
        <UntrustedText text={issuer} />
        {Object.entries(claims).map(([name, value]) => (
          <UntrustedText key={name} text={`${name}=${value}`} className="font-mono text-xs" />
        ))}
      </div>
    ),
  },
  {
    id: "access",
    header: text.access,
    cell: ({ key }) => (
      <div className="grid">
        <UntrustedText text={vaultRestrictions(key).join(", ")} />
        <span className="font-mono text-xs">{minimalScopes(key.scopes).join(", ")}</span>
      </div>
    ),
  },
  { id: "used", header: text.used, hidePriority: 3, cell: ({ key }) => timeOrNever(key.usedAt) },
  {
    id: "expires",
    header: words.expires,
    hidePriority: 4,
    cell: ({ key }) => timeOrNever(key.expiresAt),
  },
  {
    id: "actions",
    header: words.actions,
    isNumeric: true,
    cell: ({ name }) => (
      <Button aria-label={text.openLabel(name)} onClick={() => onDelete(name)}>
        {text.open}
      </Button>
    ),
  },
];

export function TrustRulesPanel({
  list,
}: {
  list: ReturnType<typeof useApiList<"listTrustRules">>;
}) {
  const [selected, setSelected] = useState<string>();
  const columns = useMemo(() => ruleColumns(setSelected), []);
  return (
    <Panel title={text.title}>
      <QueryStateView query={{ ...list, data: list.items }} resourceName={text.noun}>
        {(items) =>
          items.length > 0 && (
            <DataTable
              label={text.title}
              items={items}
              columns={columns}
              getId={getId}
              pagination={list}
            />
          )
        }
      </QueryStateView>
      <PanelBody className="grid gap-2">
        <p className="text-muted-foreground">{text.help}</p>
        <CopyableCommand>{CREATE_COMMAND}</CopyableCommand>
      </PanelBody>
      {selected && <DeleteRuleDialog name={selected} close={() => setSelected(undefined)} />}
    </Panel>
  );
}

function DeleteRuleDialog({ name, close }: { name: string; close: () => void }) {
  const remove = useApiMutation("deleteTrustRule", {
    invalidates: ["listTrustRules", "listSessions"],
    successMessage: () => text.done(name),
    errorMessage: text.failed,
  });
  return (
    <ConfirmDialog
      isOpen
      close={close}
      title={text.confirm(name)}
      confirmLabel={text.action}
      onConfirm={() => remove.mutate({ id: name }, { onSuccess: close })}
      isRunning={remove.isPending}
      isDestructive
      command={wcdnCommand("team trust delete", [name])}
    >
      {text.detail}
    </ConfirmDialog>
  );
}
