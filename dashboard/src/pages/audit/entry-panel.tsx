/** Detail panel of an audit entry: actor, action, target and changed fields. */

import { Link } from "@tanstack/react-router";
import type { AuditEntry } from "@wcdn/client";
import type { ReactNode } from "react";
import { CloseButton } from "@/ui/button";
import { Id } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Time } from "@/ui/figure";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { Action, Actor } from "./columns";
import { type Difference, difference } from "./difference";
import { errorCode, targetOf } from "./target";
import { TargetName } from "./target-name";
import { words } from "./words";

const { entry: labels } = words;

export function EntryPanel({ of: entry, close }: { of: AuditEntry; close: () => void }) {
  const { seq, keyId, target, address, requestId, detail } = entry;
  const { before, after, ...more } = detail;
  const code = errorCode(entry);
  const name = targetOf(entry).text;
  const hasChanged = "before" in detail || "after" in detail;
  return (
    <Panel title={labels.title(seq)} aside={<CloseButton close={close} />}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-4">
        <Action of={entry} />
        <DescriptionList
          of={[
            [labels.who, <Actor key="who" of={entry} />],
            [labels.keyId, keyId ? <Id key="key" of={keyId} /> : undefined],
            [labels.reason, code],
            [labels.target, name && !code ? <TargetName key={seq} of={entry} /> : undefined],
            [
              target?.startsWith("chg_") ? labels.changeId : labels.targetId,
              target && !code ? targetId(target) : undefined,
            ],
            [labels.at, <Time key="at" at={entry.at} />],
            [labels.address, text(address)],
            [labels.request, requestId ? request(requestId) : undefined],
            [labels.hash, <Id key="hash" of={entry.hash} />],
            [labels.previous, <Id key="previous" of={entry.previous} />],
          ]}
        />
        {hasChanged && <FieldChanges of={difference(before, after)} />}
        {Object.keys(more).length > 0 && (
          <section className="grid grid-cols-[minmax(0,1fr)] gap-1.5">
            <h3>{labels.more}</h3>
            <DescriptionList
              of={Object.entries(more).map(([name, value]) => [label(name), renderValue(value)])}
            />
          </section>
        )}
      </PanelBody>
    </Panel>
  );
}

function text(of: string | null | undefined): ReactNode {
  return of ? <UntrustedText of={of} /> : undefined;
}

function label(field: string): string {
  return (Object.hasOwn(labels.fields, field) && labels.fields[field]) || field;
}

function renderValue(value: unknown): ReactNode {
  if (Array.isArray(value) && value.every((it) => typeof it === "string"))
    return text(value.join(", "));
  return text(
    typeof value === "string" ? value : JSON.stringify(value, null, 1).replace(/\n */g, " "),
  );
}

function targetId(id: string): ReactNode {
  return (
    <>
      <UntrustedText of={id} className="font-mono text-xs" />{" "}
      <Link to="/audit" search={{ target: id }} className="link block w-fit">
        {labels.sameTarget}
      </Link>
    </>
  );
}

function request(id: string): ReactNode {
  return (
    <>
      <Id of={id} />{" "}
      <Link to="/audit" search={{ requestId: id }} className="link block w-fit">
        {labels.same}
      </Link>
    </>
  );
}

function FieldChanges({ of }: { of: readonly Difference[] }) {
  return (
    <section className="grid grid-cols-[minmax(0,1fr)] gap-1.5">
      <h3>{labels.changed}</h3>
      {of.length === 0 && <p className="text-muted-foreground">{labels.nothing}</p>}
      {of.map(({ field, removed, added }) => (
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
      <UntrustedText of={children} className={isAdded ? "" : "line-through"} />
    </li>
  );
}
