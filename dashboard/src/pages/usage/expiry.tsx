/** Panel of the next storage expiry of each site and vault, with the cost of renewal. */

import type { NextExpiry } from "@wcdn/client";
import { Clock } from "lucide-react";
import { formatWal } from "@/format/cost";
import { formatInteger } from "@/format/numbers";
import { formatDate, formatRelative } from "@/format/times";
import { Badge } from "@/ui/badge";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { type Column, Table } from "@/ui/table";
import { expiresWithin, isAtRisk } from "./status";
import { VaultLink } from "./vault-link";
import { words } from "./words";

const { expiry: text } = words;

export function ExpiryPanel({ expiries }: { expiries: readonly NextExpiry[] }) {
  return (
    <Panel title={text.title}>
      {expiries.length === 0 ? (
        <PanelBody className="text-muted-foreground">{text.none}</PanelBody>
      ) : (
        <>
          <Table label={text.title} items={expiries} columns={COLUMNS} getId={(it) => it.vault} />
          <PanelFoot>{text.note}</PanelFoot>
        </>
      )}
    </Panel>
  );
}

/** Returns the narrowest expiry filter of the Files page that includes these files. */
function expiryFilter(expiry: NextExpiry) {
  const filters = ["7d", "30d", "90d"] as const;
  return filters.find((days) => expiresWithin(expiry, Number.parseInt(days, 10)));
}

const COLUMNS: readonly Column<NextExpiry>[] = [
  {
    id: "name",
    header: words.name,
    cell: (expiry) => <VaultLink name={expiry.vault} expires={expiryFilter(expiry)} />,
  },
  {
    id: "date",
    header: text.date,
    cell: ({ expiresAt, endEpoch }) =>
      expiresAt ? (
        <time dateTime={expiresAt} className="whitespace-nowrap">
          {formatDate(new Date(expiresAt))}
          <small className="block text-xs text-muted-foreground">
            {formatRelative(new Date(expiresAt))}
          </small>
        </time>
      ) : (
        text.epoch(endEpoch)
      ),
  },
  {
    id: "files",
    header: text.files,
    isNumeric: true,
    hidePriority: 2,
    cell: ({ files }) => formatInteger(files),
  },
  {
    id: "renewal",
    header: text.renewal,
    isNumeric: true,
    cell: (expiry) => (
      <>
        <div>{formatWal(expiry.estimatedRenewalFrost)}</div>
        <Badge
          tone={isAtRisk(expiry) ? "warn" : "ok"}
          icon={expiry.renews ? undefined : Clock}
          className="text-xs"
        >
          {expiry.renews ? text.renews : text.expires}
        </Badge>
      </>
    ),
  },
];
