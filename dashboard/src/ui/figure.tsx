/** Components that show numbers with units, and timestamps. */

import { bytes, formatQuantity, groupDigits, type Quantity } from "@/format/numbers";
import { formatRelative, formatTimestamp, useZone, zoneName } from "@/format/times";

/** Shows a number with a smaller unit: `<Value of={rate(18_400)} />`. */
export function Value({ of }: { of: Quantity }) {
  return (
    <span className="whitespace-nowrap">
      {of.value}
      {of.unit && <span className="ml-0.5 text-xs text-muted-foreground">{of.unit}</span>}
    </span>
  );
}

/** Shows a size, with the exact byte count in the tooltip. */
export function Bytes({ of }: { of: number }) {
  return (
    <span title={`${groupDigits(of)} bytes`} className="whitespace-nowrap">
      {formatQuantity(bytes(of))}
    </span>
  );
}

interface TimeProps {
  at: string | Date | null | undefined;
  /** Shows a relative time such as "8 minutes ago", with the exact time in the tooltip. */
  ago?: boolean;
}

/** Shows a timestamp in the user's chosen time zone. */
export function Time({ at, ago = false }: TimeProps) {
  useZone();
  if (!at) return <span className="text-muted-foreground">–</span>;
  const time = typeof at === "string" ? new Date(at) : at;
  const exact = `${formatTimestamp(time)} ${zoneName()}`;
  return (
    <time
      dateTime={time.toISOString()}
      title={ago ? exact : formatRelative(time)}
      className="whitespace-nowrap"
    >
      {ago ? formatRelative(time) : formatTimestamp(time)}
    </time>
  );
}
