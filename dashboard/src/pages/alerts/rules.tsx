/** Panel that lists alert rules with their conditions and runbook notes. */

import type { AlertRule, AlertRules, Figure } from "@wcdn/client";
import { Ellipsis, Plus, Undo2 } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiMutation, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { Tag } from "@/ui/badge";
import { Button } from "@/ui/button";
import { ConfirmDialog } from "@/ui/confirm-dialog";
import { type Column, DataTable } from "@/ui/data-table";
import { Menu, MenuItem } from "@/ui/menu";
import { Panel } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { describeCondition } from "./condition";
import { ruleLabel } from "./labels";
import { AlertNote } from "./note";
import { RuleDialog } from "./rule-dialog";
import { severityName } from "./severity";
import { words } from "./words";

export function RulesPanel() {
  const rules = useApiQuery("listRules");
  const canEdit = useCanCall("updateRule");
  /** The rule being edited, or "new" while creating one. */
  const [editing, setEditing] = useState<AlertRule | "new">();
  return (
    <Panel
      title={words.rules}
      aside={
        canEdit && (
          <Button onClick={() => setEditing("new")}>
            <Plus /> {words.newRule}
          </Button>
        )
      }
    >
      <QueryStateView query={rules} resourceName={words.rulesNoun}>
        {(data) => <RuleList data={data} edit={canEdit ? setEditing : undefined} />}
      </QueryStateView>
      {editing && rules.data && (
        <RuleDialog
          rule={editing === "new" ? undefined : editing}
          metrics={rules.data.figures}
          close={() => setEditing(undefined)}
        />
      )}
    </Panel>
  );
}

function RuleList({
  data,
  edit: setEditing,
}: {
  data: AlertRules;
  edit: ((rule: AlertRule) => void) | undefined;
}) {
  const [restored, restore] = useState<string>();
  const deleteMutation = useApiMutation("deleteRule", {
    invalidates: ["listRules", "listAlerts"],
    successMessage: (_, { id }) => words.toasts.ruleDeleted(id),
    errorMessage: words.toasts.ruleDeleteFailed,
  });
  const columns = useMemo(
    (): Column<AlertRule>[] => [
      {
        id: "name",
        header: words.rule,
        sortKey: ({ name }) => ruleLabel(name),
        cell: (rule) => <RuleSummary rule={rule} metrics={data.figures} />,
      },
      {
        id: "severity",
        header: words.severity,
        hidePriority: 2,
        sortKey: ({ severity }) => severity ?? "",
        cell: ({ severity }) => severityName(severity),
      },
      ...(setEditing
        ? [
            {
              id: "edit",
              header: "",
              isNumeric: true,
              cell: (rule: AlertRule) => (
                <span className="inline-flex justify-end gap-1">
                  <Button aria-label={words.editRule(rule.name)} onClick={() => setEditing(rule)}>
                    {words.edit}
                  </Button>
                  {!rule.builtIn && (
                    <Menu
                      trigger={
                        <Button kind="ghost" size="icon" aria-label={words.moreActions(rule.name)}>
                          <Ellipsis />
                        </Button>
                      }
                    >
                      <MenuItem icon={Undo2} onSelect={() => restore(rule.name)}>
                        {words.resetRule}
                      </MenuItem>
                    </Menu>
                  )}
                </span>
              ),
            },
          ]
        : []),
    ],
    [data.figures, setEditing],
  );
  return (
    <>
      <DataTable
        label={words.rules}
        items={data.items}
        columns={columns}
        getId={({ name }) => name}
      />
      <ConfirmDialog
        isOpen={restored !== undefined}
        close={() => restore(undefined)}
        title={words.confirm.restoreTitle(restored ?? "")}
        confirmLabel={words.confirm.restoreAction}
        command={`wcdn alerts rules delete ${restored}`}
        isRunning={deleteMutation.isPending}
        onConfirm={() =>
          deleteMutation.mutate({ id: restored ?? "" }, { onSettled: () => restore(undefined) })
        }
      >
        {words.confirm.restore}
      </ConfirmDialog>
    </>
  );
}

/** Shows a rule's title and condition. It expands to the name that the CLI uses, and the runbook note. */
function RuleSummary({ rule, metrics }: { rule: AlertRule; metrics: readonly Figure[] }) {
  const { name, note, builtIn, enabled = true } = rule;
  return (
    <details className="py-1 wrap-anywhere">
      <summary className="cursor-pointer">
        <span className="font-medium">{ruleLabel(name)}</span>{" "}
        {!builtIn && <Tag>{words.custom}</Tag>} {!enabled && <Tag>{words.disabled}</Tag>}
        <small className="block text-xs text-muted-foreground">
          {describeCondition(rule, metrics)}
        </small>
      </summary>
      <p className="mt-1 text-xs">
        <code className="block font-mono text-muted-foreground">{name}</code>
        {note && <AlertNote>{note}</AlertNote>}
      </p>
    </details>
  );
}
