/** Values removed from and added to one field, between an audit entry's `before` and `after`. */

export interface FieldDiff {
  field: string;
  removed: string[];
  added: string[];
}

type FieldValues = Record<string, unknown>;

export function isRecord(value: unknown): value is FieldValues {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Compares two objects, omitting unchanged fields and list items that are in both. */
export function diffFields(before: unknown, after: unknown): FieldDiff[] {
  const [previous, next] = [isRecord(before) ? before : {}, isRecord(after) ? after : {}];
  const fields = [...new Set([...Object.keys(previous), ...Object.keys(next)])];
  return fields.flatMap((field) => {
    const [removed, added] = [
      formatFieldAsLines(field, previous[field]),
      formatFieldAsLines(field, next[field]),
    ];
    const difference = {
      field,
      removed: removed.filter((value) => !added.includes(value)),
      added: added.filter((value) => !removed.includes(value)),
    };
    return difference.removed.length + difference.added.length > 0 ? [difference] : [];
  });
}

/** Formats a value as lines. Null, undefined, "", 0 and false all count as unset. */
function formatFieldAsLines(field: string, value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => formatFieldAsLines(field, item));
  if (value === null || value === undefined || value === "" || value === 0 || value === false)
    return [];
  if (typeof value === "number" && field.endsWith("Ms")) return [toIsoTime(value)];
  if (isRecord(value)) {
    const parts = Object.entries(value).map(([name, it]) => `${name}: ${toDisplayString(it)}`);
    return [parts.join(", ")];
  }
  return [toDisplayString(value)];
}

function toDisplayString(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

function toIsoTime(ms: number): string {
  const date = new Date(ms);
  return Number.isNaN(date.getTime()) ? String(ms) : date.toISOString();
}
