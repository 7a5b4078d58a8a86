/** Lists of vaults, with their access, renewal and storage usage. */

import { Link } from "@tanstack/react-router";
import type { Vault } from "@wcdn/client";
import { Folder, Lock } from "lucide-react";
import { bytes, formatInteger, formatQuantity } from "@/format/numbers";
import { cn } from "@/ui/classes";
import { type Column, DataTable } from "@/ui/data-table";
import { Meter } from "@/ui/description-list";
import { UntrustedText } from "@/ui/untrusted-text";
import { useUpdateSearch } from "./search";
import { words } from "./words";

const idOf = ({ id }: Vault) => id;

const columns: Column<Vault>[] = [
  {
    id: "name",
    head: words.vault,
    width: "40%",
    sort: ({ name }) => name,
    cell: (vault) => <VaultLink vault={vault} />,
  },
  {
    id: "access",
    head: words.access,
    rank: 3,
    sort: ({ access }) => access,
    cell: ({ access }) => words.accesses[access] ?? access,
  },
  {
    id: "site",
    head: words.website,
    rank: 4,
    sort: ({ site }) => Number(site),
    cell: ({ site }) => (site ? words.yes : words.no),
  },
  { id: "renewal", head: words.renewal, rank: 3, cell: renewal },
  {
    id: "files",
    head: words.files,
    isFigure: true,
    rank: 2,
    sort: ({ files }) => files,
    cell: ({ files }) => formatInteger(files),
  },
  {
    id: "size",
    head: words.size,
    isFigure: true,
    sort: ({ bytes }) => bytes,
    cell: (vault) => <VaultUsage of={vault} />,
  },
];

export function renewal({ renew, backend }: Vault): string {
  if (backend) return words.byBackend(backend);
  return renew ? words.renewed : words.notRenewed;
}

export function Vaults({ vaults }: { vaults: readonly Vault[] }) {
  const show = useUpdateSearch();
  return (
    <DataTable
      label={words.vaults}
      items={vaults}
      columns={columns}
      idOf={idOf}
      sortedBy={{ id: "name" }}
      open={({ name }) => show({ vault: name })}
    />
  );
}

function VaultLink({ vault }: { vault: Vault }) {
  return (
    <Link
      to="/files"
      search={{ vault: vault.name }}
      className="flex w-0 min-w-full items-center gap-2"
    >
      <VaultIcon vault={vault} />
      <UntrustedText fit="line" of={vault.name} className="min-w-0" />
    </Link>
  );
}

function VaultIcon({ vault: { encrypted } }: { vault: Vault }) {
  if (encrypted) return <Lock aria-label={words.encrypted} className="text-muted-foreground" />;
  return <Folder aria-hidden className="text-muted-foreground" />;
}

/** Shows a vault's size, with a meter if it has a quota. */
export function VaultUsage({ of: { bytes: size, maxBytes } }: { of: Vault }) {
  if (!maxBytes) return formatQuantity(bytes(size));
  const share = size / maxBytes;
  const said = words.sizeOf(formatQuantity(bytes(size)), formatQuantity(bytes(maxBytes)));
  return (
    <span className="inline-grid gap-1">
      <span>{said}</span>
      <Meter label={said} value={size} most={maxBytes} tone={share >= 0.9 ? "warn" : "ok"} />
    </span>
  );
}

/** Vault navigation beside the file list, shown on wide screens. */
export function VaultList({
  vaults,
  chosen,
}: {
  vaults: readonly Vault[];
  chosen?: Vault | undefined;
}) {
  return (
    <nav aria-label={words.vaults} className="sticky top-16 max-[1399px]:hidden">
      <ul className="grid max-h-[calc(100vh-6rem)] grid-cols-[minmax(0,1fr)] overflow-y-auto">
        {vaults.map((vault) => (
          <li key={vault.id}>
            <Link
              to="/files"
              search={{ vault: vault.name }}
              aria-current={vault.id === chosen?.id ? "page" : undefined}
              className={cn(
                "grid min-h-[30px] grid-cols-[16px_minmax(0,1fr)_auto] items-center gap-2 rounded-sm px-2 hover:bg-muted",
                vault.id === chosen?.id && "bg-accent font-semibold",
              )}
            >
              <VaultIcon vault={vault} />
              <UntrustedText fit="line" of={vault.name} />
              <span className="text-xs font-normal text-muted-foreground">
                {formatInteger(vault.files)}
              </span>
            </Link>
          </li>
        ))}
      </ul>
    </nav>
  );
}
