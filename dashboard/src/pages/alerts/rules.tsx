/** Panel that lists alert rules with their conditions and runbook notes. */

import type { AlertRule, AlertRules } from "@wcdn/client";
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
import { AlertNote } from "./note";
import { RuleDialog } from "./rule-dialog";
import { severityName } from "./severity";
import { words } from "./words";

export function RulesPanel() {
  const rules = useApiQuery("listRules");
  const canEdit = useCanCall("setRule");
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
        sortKey: ({ name }) => name,
        cell: (rule) => <RuleName rule={rule} />,
      },
      {
        id: "when",
        header: words.conditionHeader,
        width: "55%",
        cell: (rule) => (
          <>
            <span className="wrap-anywhere">{describeCondition(rule, data.figures)}</span>
            {rule.note && (
              <small className="line-clamp-3 text-xs wrap-anywhere text-muted-foreground">
                <AlertNote>{rule.note}</AlertNote>
              </small>
            )}
          </>
        ),
      },
      {
        id: "severity",
        header: words.severity,
        hidePriority: 3,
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
                  <Button
                    kind="ghost"
                    aria-label={words.editRule(rule.name)}
                    onClick={() => setEditing(rule)}
                  >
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
        command={`wcdn alerts delete ${restored}`}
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

function RuleName({ rule: { name, builtIn, enabled = true } }: { rule: AlertRule }) {
  return (
    <>
      <span className="break-words">{name}</span>
      <span className="flex flex-wrap gap-1">
        {!builtIn && <Tag>{words.custom}</Tag>}
        {!enabled && <Tag>{words.disabled}</Tag>}
      </span>
    </>
  );
}
