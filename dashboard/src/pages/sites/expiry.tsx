/** The date when a deploy's storage expires unless it is renewed. */

import { formatDate, formatRelative } from "@/format/times";

export function Expiry({ at }: { at: string | null | undefined }) {
  if (!at) return <span className="text-muted-foreground">–</span>;
  const date = new Date(at);
  return (
    <time dateTime={at} className="whitespace-nowrap">
      {formatDate(date)}
      <small className="block text-xs text-muted-foreground">{formatRelative(date)}</small>
    </time>
  );
}
