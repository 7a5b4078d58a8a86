/** Panel of the cost of renewals in the next twelve months. */

import type { RenewalForecast, RenewalMonth } from "@wcdn/client";
import { formatWal } from "@/format/cost";
import { formatSentence } from "@/format/words";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { type Column, Table } from "@/ui/table";
import { words } from "./words";

const { forecast: text } = words;

export function RenewalsPanel({ renewals }: { renewals: RenewalForecast }) {
  const { warning, months, prices, shrunkBudgets = [] } = renewals;
  const due = months.filter(({ costFrost }) => costFrost > 0);
  return (
    <Panel title={text.title}>
      {warning && (
        <PanelBody>
          <Notice tone="warn">{formatSentence(warning)}</Notice>
        </PanelBody>
      )}
      {shrunkBudgets.map(({ owner, maxFrostPerDay, equivalentFrostPerDay }) => (
        <PanelBody key={owner ?? ""}>
          <Notice tone="warn">
            {text.shrunkBudget(owner, formatWal(maxFrostPerDay), formatWal(equivalentFrostPerDay))}
          </Notice>
        </PanelBody>
      ))}
      {months.length > 0 && due.length === 0 && (
        <PanelBody className="text-muted-foreground">{text.none}</PanelBody>
      )}
      {due.length > 0 && (
        <>
          <Table label={text.title} items={due} columns={COLUMNS} getId={(it) => it.month} />
          <PanelFoot>
            {text.note} {prices && text.priceSources[prices.source]}
          </PanelFoot>
        </>
      )}
    </Panel>
  );
}

const COLUMNS: readonly Column<RenewalMonth>[] = [
  { id: "month", header: words.month, cell: ({ month }) => month },
  {
    id: "cost",
    header: words.expiry.renewal,
    isNumeric: true,
    cell: ({ costFrost }) => formatWal(costFrost),
  },
];
