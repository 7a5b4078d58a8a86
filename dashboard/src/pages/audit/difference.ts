/** Values removed from and added to one field, between an audit entry's `before` and `after`. */

export interface Difference {
  field: string;
  removed: string[];
  added: string[];
}

type Fields = Record<string, unknown>;

export function isRecord(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Compares two objects, omitting unchanged fields and list items that are in both. */
export function difference(before: unknown, after: unknown): Difference[] {
  const [former, latter] = [isRecord(before) ? before : {}, isRecord(after) ? after : {}];
  const fields = [...new Set([...Object.keys(former), ...Object.keys(latter)])];
  return fields.flatMap((field) => {
    const [removed, added] = [toLines(field, former[field]), toLines(field, latter[field])];
    const difference = {
      field,
      removed: removed.filter((it) => !added.includes(it)),
      added: added.filter((it) => !removed.includes(it)),
    };
    return difference.removed.length + difference.added.length > 0 ? [difference] : [];
  });
}

/** Formats a value as lines. Null, undefined, "", 0 and false all count as unset. */
function toLines(field: string, value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap((it) => toLines(field, it));
  if (value === null || value === undefined || value === "" || value === 0 || value === false)
    return [];
  if (typeof value === "number" && field.endsWith("Ms")) return [timeOf(value)];
  if (isRecord(value)) {
    const parts = Object.entries(value).map(([name, it]) => `${name}: ${stringify(it)}`);
    return [parts.join(", ")];
  }
  return [stringify(value)];
}

function stringify(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

function timeOf(ms: number): string {
  const at = new Date(ms);
  return Number.isNaN(at.getTime()) ? String(ms) : at.toISOString();
}
