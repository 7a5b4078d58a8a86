/** Snapshots for edit forms: a resource with its version, so that saving cannot overwrite a newer change. */

import { ApiError, type TenantLimits } from "@wcdn/client";
import type { ResponseOf } from "./calls";
import { useSession } from "./session";

/** Operations whose response has an ETag that the resource's update accepts. */
export type VersionedOperation = "getFile" | "getKey" | "getVault";

export interface Snapshot<Resource> {
  resource: Resource;
  /** The `If-Match` value that limits an update to this version. */
  ifMatch: string;
}

export function revisionTag(revision: number | string): string {
  return `"r${revision}"`;
}

/** Returns the ETag of a subject's limits. A subject without limits is not listed, and is at revision 1. */
export function limitsTag(limits: TenantLimits | undefined): string {
  return revisionTag(limits?.revision ?? 1);
}

export async function fetchSnapshot<Name extends VersionedOperation>(
  name: Name,
  id: string,
): Promise<Snapshot<ResponseOf<Name>>> {
  const response = await useSession.getState().client.callRaw<VersionedOperation>(name, { id });
  // Rebuild the ETag from its revision, because compressing proxies weaken it or add a suffix.
  const revision = /"r(\d+)/.exec(response.headers.get("etag") ?? "")?.[1];
  if (revision === undefined) {
    throw new Error("the response has no ETag header; check that no proxy removes it");
  }
  return { resource: await response.json(), ifMatch: revisionTag(revision) };
}

/** Returns the values that differ from those that the form started with. A missing value equals null. */
export function changedFields<Values extends object>(
  values: Values,
  before: object,
): Partial<Values> {
  const serialize = (value: unknown) => JSON.stringify(value ?? null);
  const changed = Object.entries(values).filter(
    ([field, value]) => serialize(value) !== serialize(Reflect.get(before, field)),
  );
  return Object.fromEntries(changed) as Partial<Values>;
}

export function hasChanges(patch: object): boolean {
  return Object.keys(patch).length > 0;
}

export function isConflict(error: Error): boolean {
  return error instanceof ApiError && error.status === 412;
}
