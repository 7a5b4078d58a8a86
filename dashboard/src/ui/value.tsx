/** Components that show numbers with units, and timestamps. */

import { byteQuantity, formatQuantity, groupDigits, type Quantity } from "@/format/numbers";
import { formatRelative, formatTimestamp, useTimeZone, zoneName } from "@/format/times";

/** Shows a number with a smaller unit: `<QuantityValue value={rateQuantity(18_400)} />`. */
export function QuantityValue({ value }: { value: Quantity }) {
  return (
    <span className="whitespace-nowrap">
      {value.value}
      {value.unit && <span className="ml-0.5 text-xs text-muted-foreground">{value.unit}</span>}
    </span>
  );
}

/** Shows a size, with the exact byte count in the tooltip. */
export function FormattedByteSize({ value }: { value: number }) {
  return (
    <span title={`${groupDigits(value)} bytes`} className="whitespace-nowrap">
      {formatQuantity(byteQuantity(value))}
    </span>
  );
}

interface TimeProps {
  at: string | Date | null | undefined;
  /** Shows a relative time such as "8 minutes ago", with the exact time in the tooltip. */
  relative?: boolean;
}

/** Shows a timestamp in the user's chosen time zone. */
export function FormattedTimestamp({ at, relative = false }: TimeProps) {
  useTimeZone();
  if (!at) return <span className="text-muted-foreground">–</span>;
  const time = typeof at === "string" ? new Date(at) : at;
  const exact = `${formatTimestamp(time)} ${zoneName()}`;
  return (
    <time
      dateTime={time.toISOString()}
      title={relative ? exact : formatRelative(time)}
      className="whitespace-nowrap"
    >
      {relative ? formatRelative(time) : formatTimestamp(time)}
    </time>
  );
}
