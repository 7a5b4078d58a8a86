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
import { StateView } from "@/ui/state-view";
import { describeCondition } from "./condition";
import { Note } from "./note";
import { RuleDialog } from "./rule-dialog";
import { severityName } from "./severity";
import { words } from "./words";

export function Rules() {
  const rules = useApiQuery("listRules");
  const mayEdit = useCanCall("setRule");
  /** The rule being edited, or "new" while creating one. */
  const [edited, edit] = useState<AlertRule | "new">();
  return (
    <Panel
      title={words.rules}
      aside={
        mayEdit && (
          <Button onClick={() => edit("new")}>
            <Plus /> {words.newRule}
          </Button>
        )
      }
    >
      <StateView query={rules} what={words.theRules}>
        {(data) => <List data={data} edit={mayEdit ? edit : undefined} />}
      </StateView>
      {edited && rules.data && (
        <RuleDialog
          rule={edited === "new" ? undefined : edited}
          figures={rules.data.figures}
          close={() => edit(undefined)}
        />
      )}
    </Panel>
  );
}

function List({ data, edit }: { data: AlertRules; edit: ((rule: AlertRule) => void) | undefined }) {
  const [restored, restore] = useState<string>();
  const forget = useApiMutation("deleteRule", {
    outdates: ["listRules", "listAlerts"],
    done: (_, { id }) => words.done.ruleGone(id),
    failed: words.done.notRule,
  });
  const columns = useMemo(
    (): Column<AlertRule>[] => [
      {
        id: "name",
        head: words.rule,
        sort: ({ name }) => name,
        cell: (rule) => <Name of={rule} />,
      },
      {
        id: "when",
        head: words.when,
        width: "55%",
        cell: (rule) => (
          <>
            <span className="wrap-anywhere">{describeCondition(rule, data.figures)}</span>
            {rule.note && (
              <small className="line-clamp-3 text-xs wrap-anywhere text-muted-foreground">
                <Note>{rule.note}</Note>
              </small>
            )}
          </>
        ),
      },
      {
        id: "severity",
        head: words.severity,
        rank: 3,
        sort: ({ severity }) => severity ?? "",
        cell: ({ severity }) => severityName(severity),
      },
      ...(edit
        ? [
            {
              id: "edit",
              head: "",
              isFigure: true,
              cell: (rule: AlertRule) => (
                <span className="inline-flex justify-end gap-1">
                  <Button
                    kind="bare"
                    aria-label={words.editRule(rule.name)}
                    onClick={() => edit(rule)}
                  >
                    {words.edit}
                  </Button>
                  {!rule.builtIn && (
                    <Menu
                      trigger={
                        <Button kind="bare" size="icon" aria-label={words.moreOf(rule.name)}>
                          <Ellipsis />
                        </Button>
                      }
                    >
                      <MenuItem icon={Undo2} run={() => restore(rule.name)}>
                        {words.restore}
                      </MenuItem>
                    </Menu>
                  )}
                </span>
              ),
            },
          ]
        : []),
    ],
    [data.figures, edit],
  );
  return (
    <>
      <DataTable
        label={words.rules}
        items={data.items}
        columns={columns}
        idOf={({ name }) => name}
      />
      <ConfirmDialog
        isOpen={restored !== undefined}
        close={() => restore(undefined)}
        title={words.ask.restoreTitle(restored ?? "")}
        action={words.ask.restoreAction}
        line={`wcdn alerts delete ${restored}`}
        isRunning={forget.isPending}
        run={() => forget.mutate({ id: restored ?? "" }, { onSettled: () => restore(undefined) })}
      >
        {words.ask.restore}
      </ConfirmDialog>
    </>
  );
}

function Name({ of: { name, builtIn, enabled = true } }: { of: AlertRule }) {
  return (
    <>
      <span className="break-words">{name}</span>
      <span className="flex flex-wrap gap-1">
        {!builtIn && <Tag>{words.changed}</Tag>}
        {!enabled && <Tag>{words.off}</Tag>}
      </span>
    </>
  );
}
