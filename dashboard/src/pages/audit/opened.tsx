/** One entry: who did what to what, and how it was before and after. */

import { Link } from "@tanstack/react-router";
import type { AuditEntry } from "@wcdn/client";
import type { ReactNode } from "react";
import { CloseButton } from "@/ui/button";
import { Id } from "@/ui/copy";
import { Facts } from "@/ui/facts";
import { Time } from "@/ui/figure";
import { Foreign } from "@/ui/foreign";
import { Panel, PanelBody } from "@/ui/panel";
import { Action, Who } from "./columns";
import { type Difference, difference } from "./difference";
import { errorCode, targetOf } from "./target";
import { TargetName } from "./target-name";
import { words } from "./words";

const { entry: told } = words;

export function OpenedEntry({ of: entry, close }: { of: AuditEntry; close: () => void }) {
  const { seq, keyId, target, address, requestId, detail } = entry;
  const { before, after, ...more } = detail;
  const code = errorCode(entry);
  const name = targetOf(entry).text;
  const hasChanged = "before" in detail || "after" in detail;
  return (
    <Panel title={told.title(seq)} aside={<CloseButton close={close} />}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-4">
        <Action of={entry} />
        <Facts
          of={[
            [told.who, <Who key="who" of={entry} />],
            [told.keyId, keyId ? <Id key="key" of={keyId} /> : undefined],
            [told.reason, code],
            [told.target, name && !code ? <TargetName key={seq} of={entry} /> : undefined],
            [
              target?.startsWith("chg_") ? told.changeId : told.targetId,
              target && !code ? targetId(target) : undefined,
            ],
            [told.at, <Time key="at" at={entry.at} />],
            [told.address, text(address)],
            [told.request, requestId ? request(requestId) : undefined],
            [told.hash, <Id key="hash" of={entry.hash} />],
            [told.previous, <Id key="previous" of={entry.previous} />],
          ]}
        />
        {hasChanged && <Changed of={difference(before, after)} />}
        {Object.keys(more).length > 0 && (
          <section className="grid grid-cols-[minmax(0,1fr)] gap-1.5">
            <h3>{told.more}</h3>
            <Facts
              of={Object.entries(more).map(([name, value]) => [label(name), written(value)])}
            />
          </section>
        )}
      </PanelBody>
    </Panel>
  );
}

function text(of: string | null | undefined): ReactNode {
  return of ? <Foreign of={of} /> : undefined;
}

function label(field: string): string {
  return (Object.hasOwn(told.fields, field) && told.fields[field]) || field;
}

function written(value: unknown): ReactNode {
  if (Array.isArray(value) && value.every((it) => typeof it === "string"))
    return text(value.join(", "));
  return text(
    typeof value === "string" ? value : JSON.stringify(value, null, 1).replace(/\n */g, " "),
  );
}

function targetId(id: string): ReactNode {
  return (
    <>
      <Foreign of={id} className="font-mono text-xs" />{" "}
      <Link to="/audit" search={{ target: id }} className="link block w-fit">
        {told.sameTarget}
      </Link>
    </>
  );
}

function request(id: string): ReactNode {
  return (
    <>
      <Id of={id} />{" "}
      <Link to="/audit" search={{ requestId: id }} className="link block w-fit">
        {told.same}
      </Link>
    </>
  );
}

function Changed({ of }: { of: readonly Difference[] }) {
  return (
    <section className="grid grid-cols-[minmax(0,1fr)] gap-1.5">
      <h3>{told.changed}</h3>
      {of.length === 0 && <p className="text-muted-foreground">{told.nothing}</p>}
      {of.map(({ field, removed, added }) => (
        <div
          key={field}
          className="grid grid-cols-[minmax(0,1fr)] overflow-hidden rounded-sm border"
        >
          <h4 className="bg-muted px-2 py-1 text-xs text-muted-foreground">{field}</h4>
          <ul className="font-mono text-xs">
            {removed.map((line) => (
              <Line key={line} sign="−" name={told.removed}>
                {line}
              </Line>
            ))}
            {added.map((line) => (
              <Line key={line} sign="+" name={told.added}>
                {line}
              </Line>
            ))}
          </ul>
        </div>
      ))}
    </section>
  );
}

/** Told by a sign, and by a stroke for what is gone: never by colour alone. */
function Line({ sign, name, children }: { sign: "+" | "−"; name: string; children: string }) {
  const isAdded = sign === "+";
  return (
    <li className={`flex gap-2 px-2 py-1 ${isAdded ? "bg-accent" : "text-muted-foreground"}`}>
      <span aria-hidden>{sign}</span>
      <span className="sr-only">{name}</span>
      <Foreign of={children} className={isAdded ? "" : "line-through"} />
    </li>
  );
}
