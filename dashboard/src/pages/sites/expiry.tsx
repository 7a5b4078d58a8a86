/** The date when a deploy's storage expires unless it is renewed. */

import { formatDate, formatRelative } from "@/format/times";
import { words } from "./words";

interface Props {
  at: string | null | undefined;
  /** Whether the storage is renewed automatically. A date in the past is shown regardless. */
  renews?: boolean;
}

export function Expiry({ at, renews = false }: Props) {
  if (!at) return <span className="text-muted-foreground">–</span>;
  const date = new Date(at);
  if (renews && date.getTime() > Date.now()) {
    return <span title={words.paidUntil(formatDate(date))}>{words.renews}</span>;
  }
  return (
    <time dateTime={at} className="whitespace-nowrap">
      {formatDate(date)}
      <small className="block text-xs text-muted-foreground">{formatRelative(date)}</small>
    </time>
  );
}
