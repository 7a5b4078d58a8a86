/** Form state of an API key, and its conversion to API requests. */

import { ApiError, type Key, type KeyPatch, type NewKey } from "@wcdn/client";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { words } from "./words";

export interface KeyDraft {
  name: string;
  isAll: boolean;
  scopes: string[];
  vaults: string[];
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
  vaults: [],
  networks: [],
  expiryDays: "",
  rotationDays: "",
  expireIfNotRotated: false,
  perMinute: "",
  maxFile: "",
  maxBytes: "",
};

export type FieldErrors = { [field: string]: string };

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
    vaults: draft.vaults,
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
    vaults: key.vaults,
    networks: key.networks,
    perMinute: key.perMinute ? String(key.perMinute) : "",
    maxFile: size(key.maxFile),
    maxBytes: size(key.maxBytes),
  };
}

const EDITABLE_FIELDS = ["vaults", "networks", "perMinute", "maxFile", "maxBytes"] as const;

/** Builds a patch of the edited fields. Unedited sizes are omitted, because the form holds only rounded values. */
export function patchFromDraft(
  draft: KeyDraft,
  before: KeyDraft,
): { patch: KeyPatch; problems: FieldErrors } {
  const { key, problems } = keyFromDraft(draft);
  const fields = EDITABLE_FIELDS.filter((field) => draft[field] !== before[field]);
  const scopesChanged = draft.isAll !== before.isAll || draft.scopes !== before.scopes;
  const patch: KeyPatch = Object.fromEntries(fields.map((field) => [field, key[field]]));
  return { patch: scopesChanged ? { ...patch, scopes: key.scopes } : patch, problems };
}

/** Extracts the per-field validation errors from an API error. */
export function fieldErrors(error: Error | null): FieldErrors {
  if (!(error instanceof ApiError)) return {};
  return Object.fromEntries(
    error.fields.map(({ field, problem }) => [field.split(/[.[]/)[0], problem]),
  );
}
