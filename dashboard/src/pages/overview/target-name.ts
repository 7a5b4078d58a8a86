/** Resolves the ID in an audit entry to a name. */

import { useQuery } from "@tanstack/react-query";
import type { AuditEntry } from "@wcdn/client";
import { callApi } from "@/api/calls";
import { canCall } from "@/api/session";
import { recordedTargetName } from "./describe-event";

function targetNameLookup({ action, outcome, target }: AuditEntry) {
  if (outcome !== "done" || !target) return undefined;
  if (target.startsWith("vlt_")) return "getVault";
  if (target.startsWith("fil_")) return "getFile";
  if (action.startsWith("key.") && action !== "key.sign_in") return "getKey";
  return action.startsWith("webhook.") ? "getWebhook" : undefined;
}

/** Returns the target's name, or undefined if the entry records one, the target is gone or the key may not read it. */
export function useTargetName(entry: AuditEntry): string | undefined {
  const call = recordedTargetName(entry) ? undefined : targetNameLookup(entry);
  const id = entry.target ?? "";
  const { data } = useQuery({
    queryKey: ["target name", call, id],
    queryFn: async ({ signal }) => (call ? (await callApi(call, { id }, signal)).name : ""),
    enabled: call !== undefined && canCall(call),
    staleTime: Number.POSITIVE_INFINITY,
  });
  return data;
}
