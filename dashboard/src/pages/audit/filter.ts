/** Audit log filters. They are stored in the URL, so that a shared link shows the same entries. */

import type { Operations } from "@wcdn/client";
import { stringParamsValidator } from "@/format/search";

const FILTER_FIELDS = [
  "requestId",
  "key",
  "target",
  "action",
  "class",
  "outcome",
  "from",
  "until",
] as const;

export type FilterField = (typeof FILTER_FIELDS)[number];

/** Filter values. Dates are in the display time zone, and `until` is inclusive. */
export type AuditFilter = { [field in FilterField]?: string };

/** Validates the search parameters: the filters, and the sequence number of the open entry. */
export const parseAuditSearch = stringParamsValidator(...FILTER_FIELDS, "entry");

type AuditParams = Omit<Operations["exportAudit"]["takes"], "format">;

const ENTRY_CLASSES = ["authentication", "operation", "system"] as const;
const OUTCOMES = ["done", "refused", "failed"] as const;

export function isFiltered(filter: AuditFilter): boolean {
  return FILTER_FIELDS.some((field) => filter[field]);
}

/** Converts the filters to API parameters, omitting invalid values. */
export function toAuditParams(filter: AuditFilter, zone: "utc" | "local"): AuditParams {
  const { requestId, key, target, action } = filter;
  const params = {
    requestId,
    key,
    target,
    action,
    class: ENTRY_CLASSES.find((value) => value === filter.class),
    outcome: OUTCOMES.find((value) => value === filter.outcome),
    from: startOfDay(filter.from, zone),
    until: startOfDay(filter.until, zone, 1),
  };
  return Object.fromEntries(Object.entries(params).filter(([, value]) => value)) as AuditParams;
}

/** Returns the start of `day`, or of the day `extraDays` days after it. */
function startOfDay(
  day: string | undefined,
  zone: "utc" | "local",
  extraDays = 0,
): string | undefined {
  const [, year, month, date] = /^(\d{4})-(\d\d)-(\d\d)$/.exec(day ?? "")?.map(Number) ?? [];
  if (!year || !month || !date) return undefined;
  const time =
    zone === "utc"
      ? new Date(Date.UTC(year, month - 1, date + extraDays))
      : new Date(year, month - 1, date + extraDays);
  return time.toISOString();
}
