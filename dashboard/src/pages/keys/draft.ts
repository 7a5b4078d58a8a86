/** Form state of an API key, and its conversion to API requests. */

import { ApiError, type Key, type KeyPatch, type NewKey } from "@wcdn/client";
import { isRestrictedKey } from "@/api/permissions";
import { changedFields } from "@/api/snapshot";
import { formatInlineName } from "@/format/escape";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { words } from "./words";

export interface KeyDraft {
  name: string;
  isAll: boolean;
  scopes: string[];
  /** Whether the user chose an unrestricted key. If so, the next three fields are ignored. */
  allTenants: boolean;
  owners: string[];
  vaults: string[];
  memberOnly: boolean;
  networks: string[];
  /** Days until expiry, as text. Empty means never. */
  expiryDays: string;
  rotationDays: string;
  expireIfNotRotated: boolean;
  perMinute: string;
  maxFile: string;
  maxBytes: string;
}

export const EMPTY_DRAFT: KeyDraft = {
  name: "",
  isAll: false,
  scopes: [],
  allTenants: false,
  owners: [],
  vaults: [],
  memberOnly: false,
  networks: [],
  expiryDays: "",
  rotationDays: "",
  expireIfNotRotated: false,
  perMinute: "",
  maxFile: "",
  maxBytes: "",
};

export type FieldErrors = { [field: string]: string };

/** Props of a group of form fields. */
export interface KeyFieldsProps {
  draft: KeyDraft;
  onChange: (part: Partial<KeyDraft>) => void;
  problems: FieldErrors;
}

/** Returns whether the user chose what the key can access. Empty lists never mean every tenant. */
export function hasAccess({ allTenants, owners, vaults, memberOnly }: KeyDraft): boolean {
  return allTenants || owners.length > 0 || vaults.length > 0 || memberOnly;
}

/** Describes the sum of the draft's grants. */
export function describeAccess({ allTenants, owners, vaults }: KeyDraft): string {
  const { summary } = words.access;
  if (allTenants) return summary.all;
  return summary.grants([
    ...owners.map(formatInlineName).map(summary.tenant),
    ...vaults.map(formatInlineName).map(summary.vault),
    summary.shared,
  ]);
}

/** Returns what the user must still choose before the draft's permissions can be saved. */
export function missingPermissions(draft: KeyDraft): string[] {
  return [
    ...(draft.isAll || draft.scopes.length > 0 ? [] : [words.form.missingScope]),
    ...(hasAccess(draft) ? [] : [words.access.missing]),
  ];
}

/** Parses a size in binary or decimal units, such as "50 MiB" or "50 MB", to bytes. */
export function parseSize(text: string): number | undefined {
  const ungrouped = text.trim().replace(/,(?=\d{3}(?!\d))/g, "");
  const [, value, prefix, binary] = /^([\d.]+)\s*(?:([kmgtp])(i)?)?b$/i.exec(ungrouped) ?? [];
  const power = prefix ? "kmgtp".indexOf(prefix.toLowerCase()) + 1 : 0;
  const size = Math.round(Number(value) * (binary ? 1_024 : 1_000) ** power);
  return Number.isSafeInteger(size) && size > 0 ? size : undefined;
}

export function daysFromNow(days: string, now = Date.now()): string {
  return new Date(now + Number(days) * 86_400_000).toISOString();
}

/** Converts a draft to a create request. Reports validation errors by field, as the control plane does. */
export function keyFromDraft(
  draft: KeyDraft,
  now = Date.now(),
): { key: NewKey; problems: FieldErrors } {
  const problems: FieldErrors = {};
  const read = <Value>(field: keyof KeyDraft, value: Value | undefined, problem: string) => {
    if (draft[field] === "") return null;
    if (value === undefined) problems[field] = problem;
    return value ?? null;
  };
  const perMinute = Number(draft.perMinute);
  const isCount = Number.isInteger(perMinute) && perMinute > 0;
  const { invalidCount, invalidSize } = words.form;
  const expireIfNotRotated = draft.rotationDays !== "" && draft.expireIfNotRotated;
  const key: NewKey = {
    name: draft.name.trim(),
    scopes: draft.isAll ? ["*"] : draft.scopes,
    ...(draft.allTenants
      ? { allTenants: true, owners: [], vaults: [], memberOnly: false }
      : { owners: draft.owners, vaults: draft.vaults, memberOnly: draft.memberOnly }),
    networks: draft.networks,
    perMinute: read("perMinute", isCount ? perMinute : undefined, invalidCount),
    maxFile: read("maxFile", parseSize(draft.maxFile), invalidSize),
    maxBytes: read("maxBytes", parseSize(draft.maxBytes), invalidSize),
    rotateEveryDays: draft.rotationDays === "" ? null : Number(draft.rotationDays),
    endsIfNotRotated: expireIfNotRotated,
    expiresAt:
      draft.expiryDays === "" || expireIfNotRotated ? null : daysFromNow(draft.expiryDays, now),
  };
  return { key, problems };
}

/** Converts an existing key to a draft. */
export function draftFromKey(key: Key): KeyDraft {
  const size = (value: number | null | undefined) =>
    value ? formatQuantity(byteQuantity(value)) : "";
  return {
    ...EMPTY_DRAFT,
    name: key.name,
    isAll: key.scopes.includes("*"),
    scopes: key.scopes.filter((scope) => scope !== "*"),
    allTenants: !isRestrictedKey(key),
    owners: key.owners,
    vaults: key.vaults,
    memberOnly: key.memberOnly,
    networks: key.networks,
    perMinute: key.perMinute ? String(key.perMinute) : "",
    maxFile: size(key.maxFile),
    maxBytes: size(key.maxBytes),
  };
}

/** Builds a patch of the edited fields. Unedited sizes are omitted, because the form holds only rounded values. */
export function patchFromDraft(
  draft: KeyDraft,
  before: KeyDraft,
): { patch: KeyPatch; problems: FieldErrors } {
  const { key, problems } = keyFromDraft(draft);
  return { patch: changedFields(key, keyFromDraft(before).key), problems };
}

/** Extracts the per-field validation errors from an API error. */
export function fieldErrors(error: Error | null): FieldErrors {
  if (!(error instanceof ApiError)) return {};
  return Object.fromEntries(
    error.fields.map(({ field, problem }) => [field.split(/[.[]/)[0], problem]),
  );
}
