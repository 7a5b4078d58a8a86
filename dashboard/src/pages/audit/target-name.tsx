/** Shows the target of an audit entry by name, and asks the API for names that the log lacks. */

import type { AuditEntry } from "@wcdn/client";
import { createContext, useContext } from "react";
import { useResourceName, withOthers } from "@/pages/explorer/resource-name";
import { UntrustedText } from "@/ui/untrusted-text";
import { describeTarget } from "./target";

/** Names by ID, from the entries that are loaded. */
export const TargetNamesContext = createContext<ReadonlyMap<string, string>>(new Map());

export function TargetName({ entry, isShort }: { entry: AuditEntry; isShort?: boolean }) {
  const { text, lookup, others } = describeTarget(entry);
  const recorded = useContext(TargetNamesContext).get(lookup ?? "");
  const found = useResourceName(recorded ? undefined : lookup, others);
  const full = found ?? withOthers(recorded ?? text, others);
  if (!full) return null;
  return isShort ? (
    <UntrustedText truncate="lines" text={full} className="line-clamp-1" />
  ) : (
    <UntrustedText text={full} />
  );
}
