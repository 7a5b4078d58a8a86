/** Detail panel of an audit entry: actor, action, target and changed fields. */

import { Link } from "@tanstack/react-router";
import type { AuditEntry } from "@wcdn/client";
import type { ReactNode } from "react";
import { CloseButton } from "@/ui/button";
import { CopyableId, CopyButton } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import { ActionCell, ActorCell } from "./columns";
import { diffFields, type FieldDiff } from "./difference";
import { describeTarget, errorCode } from "./target";
import { TargetName } from "./target-name";
import { words } from "./words";

const { entry: labels } = words;

export function EntryPanel({ entry, close }: { entry: AuditEntry; close: () => void }) {
  const { seq, keyId, target, address, requestId, detail } = entry;
  const { before, after, ...extraFields } = detail;
  const code = errorCode(entry);
  const name = describeTarget(entry).text;
  const hasChanged = "before" in detail || "after" in detail;
  return (
    <Panel title={labels.title(seq)} aside={<CloseButton close={close} />}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-4">
        <ActionCell entry={entry} />
        <DescriptionList
          items={[
            [labels.actor, <ActorCell key="who" entry={entry} />],
            [labels.keyId, keyId ? <CopyableId key="key" value={keyId} /> : undefined],
            [labels.reason, code],
            [labels.target, name && !code ? <TargetName key={seq} entry={entry} /> : undefined],
            [
              target?.startsWith("chg_") ? labels.changeId : labels.targetId,
              target && !code ? targetId(target) : undefined,
            ],
            [labels.at, <FormattedTimestamp key="at" at={entry.at} />],
            [labels.address, renderOptionalText(address)],
            [labels.request, requestId ? renderRequestId(requestId) : undefined],
            [labels.hash, <CopyableId key="hash" value={entry.hash} />],
            [labels.previous, <CopyableId key="previous" value={entry.previous} />],
          ]}
        />
        {hasChanged && <FieldChanges differences={diffFields(before, after)} />}
        {Object.keys(extraFields).length > 0 && (
          <section className="grid grid-cols-[minmax(0,1fr)] gap-1.5">
            <h3>{labels.details}</h3>
            <DescriptionList
              items={Object.entries(extraFields).map(([name, value]) => [
                fieldLabel(name),
                renderDetailValue(value),
              ])}
            />
          </section>
        )}
      </PanelBody>
    </Panel>
  );
}

function renderOptionalText(value: string | null | undefined): ReactNode {
  return value ? <UntrustedText text={value} /> : undefined;
}

function fieldLabel(field: string): string {
  return (Object.hasOwn(labels.fields, field) && labels.fields[field]) || field;
}

function renderDetailValue(value: unknown): ReactNode {
  if (Array.isArray(value) && value.every((item) => typeof item === "string"))
    return renderOptionalText(value.join(", "));
  return renderOptionalText(
    typeof value === "string" ? value : JSON.stringify(value, null, 1).replace(/\n */g, " "),
  );
}

function targetId(id: string): ReactNode {
  return (
    <>
      <UntrustedText text={id} className="font-mono text-xs" />
      <CopyButton text={id} />
      <Link to="/audit" search={{ target: id }} className="link block w-fit">
        {labels.sameTarget}
      </Link>
    </>
  );
}

function renderRequestId(id: string): ReactNode {
  return (
    <>
      <CopyableId value={id} />{" "}
      <Link to="/audit" search={{ requestId: id }} className="link block w-fit">
        {labels.sameRequest}
      </Link>
    </>
  );
}

function FieldChanges({ differences }: { differences: readonly FieldDiff[] }) {
  return (
    <section className="grid grid-cols-[minmax(0,1fr)] gap-1.5">
      <h3>{labels.changed}</h3>
      {differences.length === 0 && <p className="text-muted-foreground">{labels.noChanges}</p>}
      {differences.map(({ field, removed, added }) => (
        <div
          key={field}
          className="grid grid-cols-[minmax(0,1fr)] overflow-hidden rounded-sm border"
        >
          <h4 className="bg-muted px-2 py-1 text-xs text-muted-foreground">{field}</h4>
          <ul className="font-mono text-xs">
            {removed.map((line) => (
              <DiffLine key={line} sign="−" name={labels.removed}>
                {line}
              </DiffLine>
            ))}
            {added.map((line) => (
              <DiffLine key={line} sign="+" name={labels.added}>
                {line}
              </DiffLine>
            ))}
          </ul>
        </div>
      ))}
    </section>
  );
}

/** One line of a diff. A sign and a strikethrough mark the change, so that it does not rely on color. */
function DiffLine({ sign, name, children }: { sign: "+" | "−"; name: string; children: string }) {
  const isAdded = sign === "+";
  return (
    <li className={`flex gap-2 px-2 py-1 ${isAdded ? "bg-accent" : "text-muted-foreground"}`}>
      <span aria-hidden>{sign}</span>
      <span className="sr-only">{name}</span>
      <UntrustedText text={children} className={isAdded ? "" : "line-through"} />
    </li>
  );
}
