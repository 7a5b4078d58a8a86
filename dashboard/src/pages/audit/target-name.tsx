/** Shows the target of an audit entry by name, and asks the API for names that the log lacks. */

import { useQuery } from "@tanstack/react-query";
import type { AuditEntry } from "@wcdn/client";
import { createContext, useContext, useEffect, useState } from "react";
import { callApi } from "@/api/calls";
import { UntrustedText } from "@/ui/untrusted-text";
import { describeTarget } from "./target";
import { words } from "./words";

/** Names by ID, from the entries that are loaded. */
export const TargetNamesContext = createContext<ReadonlyMap<string, string>>(new Map());

/** Rows that scroll past faster than this cause no requests, which protects the key's rate limit. */
const LOOKUP_DELAY_MS = 200;
const NAME_TTL_MS = 300_000;

export function TargetName({ entry, isShort }: { entry: AuditEntry; isShort?: boolean }) {
  const { text, lookup, others } = describeTarget(entry);
  const name = useTargetName(lookup) ?? text;
  const isGroup = name?.endsWith(words.target.shared);
  const full = others && !isGroup ? `${name} ${words.target.more(others)}` : name;
  if (!full) return null;
  return isShort ? (
    <UntrustedText truncate="lines" text={full} className="line-clamp-1" />
  ) : (
    <UntrustedText text={full} />
  );
}

function useTargetName(id: string | undefined): string | undefined {
  const recorded = useContext(TargetNamesContext).get(id ?? "");
  const [isSettled, setSettled] = useState(false);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(true), LOOKUP_DELAY_MS);
    return () => clearTimeout(timer);
  }, []);
  const { data } = useQuery({
    queryKey: ["auditTargetName", id],
    // The object may be deleted, or the key may not read it. The ID is shown then.
    queryFn: () => fetchTargetName(id ?? "").catch(() => null),
    enabled: isSettled && id !== undefined && recorded === undefined,
    staleTime: NAME_TTL_MS,
  });
  return recorded ?? data ?? undefined;
}

async function fetchTargetName(id: string): Promise<string | null> {
  if (id.startsWith("vlt_")) return (await callApi("getVault", { id })).name;
  if (id.startsWith("fil_")) {
    const { vault, name } = await callApi("getFile", { id });
    return `${vault}/${name}`;
  }
  if (id.length < 43) return null;
  const [file, another] = (await callApi("listFiles", { blobId: id, limit: 2 })).items;
  if (!file) return null;
  return `${file.vault}/${file.name}${another ? ` ${words.target.shared}` : ""}`;
}
