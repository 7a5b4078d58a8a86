/** The operations that an API key may call. A test compares these rules with the control plane's operation table. */

import { type Key, OPERATIONS, type Operations } from "@wcdn/client";
import { hasScope } from "./scopes";

/** Scopes that are useful within a vault. The others apply only to the whole network. */
const VAULT_SCOPES = /^(files:|sites:|analytics:|hooks:|cache:purge$)/;

/** Operations that accept one of `VAULT_SCOPES`, but reject restricted keys. */
const OPERATOR_OPERATIONS: readonly (keyof Operations)[] = [
  "beginImport",
  "createHook",
  "createTenant",
  "deleteHook",
  "getImport",
  "listAlerts",
  "listChannels",
  "listHooks",
  "listImportFiles",
  "listImports",
  "listReservedNames",
  "listRules",
  "listSilences",
  "listWalrusSites",
  "refreshWalrusSites",
  "releaseReservedName",
  "reserveName",
  "stopImport",
  "watchTraffic",
];

/** Returns whether a key is restricted to some tenants or vaults. */
export function isRestrictedKey(key: Key | undefined): boolean {
  return key !== undefined && (key.memberOnly || key.owners.length > 0 || key.vaults.length > 0);
}

/** Returns the error code with which the control plane would reject the call, or undefined if the key may make it. */
export function rejectionCode(key: Key | undefined, operation: keyof Operations) {
  const [, , accepted] = OPERATIONS[operation];
  if (accepted.length === 0) return undefined;
  if (!key || !accepted.some((scope) => hasScope(key.scopes, scope))) return "SCOPE_MISSING";
  if (!isRestrictedKey(key)) return undefined;
  const isForOperators =
    OPERATOR_OPERATIONS.includes(operation) || !accepted.some((scope) => VAULT_SCOPES.test(scope));
  // A new vault or site must belong to one of the key's tenants.
  const lacksTenant =
    (operation === "createVault" || operation === "createSite") && key.owners.length === 0;
  return isForOperators || lacksTenant ? "KEY_LIMITED_TO_VAULTS" : undefined;
}
