/** Panel of the vaults that would renew for less with repacking. */

import type { RepackSaving } from "@wcdn/client";
import { formatWal } from "@/format/cost";
import { Panel, PanelFoot } from "@/ui/panel";
import { type Column, Table } from "@/ui/table";
import { VaultLink } from "./vault-link";
import { words } from "./words";

const { savings: text } = words;

export function SavingsPanel({ savings }: { savings: readonly RepackSaving[] }) {
  if (savings.length === 0) return null;
  return (
    <Panel title={text.title}>
      <Table label={text.title} items={savings} columns={COLUMNS} getId={(it) => it.vault} />
      <PanelFoot>{text.note}</PanelFoot>
    </Panel>
  );
}

const COLUMNS: readonly Column<RepackSaving>[] = [
  { id: "name", header: words.name, cell: ({ vault }) => <VaultLink name={vault} /> },
  {
    id: "saving",
    header: text.perRenewal,
    isNumeric: true,
    cell: ({ savingFrost }) => formatWal(savingFrost),
  },
];
