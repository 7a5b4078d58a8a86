/** Lists of vaults, with their access, renewal and storage usage. */

import { Link } from "@tanstack/react-router";
import type { Vault } from "@wcdn/client";
import { Folder } from "lucide-react";
import { escapeInvisible } from "@/format/escape";
import { byteQuantity, formatInteger, formatQuantity } from "@/format/numbers";
import { cn } from "@/ui/classes";
import { type Column, DataTable } from "@/ui/data-table";
import { Meter } from "@/ui/description-list";
import { UntrustedText } from "@/ui/untrusted-text";
import { EncryptedIcon } from "./encryption";
import { useUpdateSearchParams } from "./search";
import { words } from "./words";

const getId = ({ id }: Vault) => id;

const columns: Column<Vault>[] = [
  {
    id: "name",
    header: words.vault,
    width: "40%",
    sortKey: ({ name }) => name,
    cell: (vault) => <VaultLink vault={vault} />,
  },
  {
    id: "access",
    header: words.access,
    hidePriority: 3,
    sortKey: ({ access }) => access,
    cell: ({ access }) => words.accessLevels[access] ?? access,
  },
  {
    id: "site",
    header: words.website,
    hidePriority: 4,
    sortKey: ({ site }) => Number(site),
    cell: ({ site }) => (site ? words.yes : words.no),
  },
  { id: "renewal", header: words.renewal, hidePriority: 3, cell: describeRenewal },
  {
    id: "files",
    header: words.files,
    isNumeric: true,
    hidePriority: 2,
    sortKey: ({ files }) => files,
    cell: ({ files }) => formatInteger(files),
  },
  {
    id: "size",
    header: words.size,
    isNumeric: true,
    sortKey: ({ bytes }) => bytes,
    cell: (vault) => <VaultUsage vault={vault} />,
  },
];

/** Returns a vault's text in a picker of destinations. */
export function vaultOptionLabel({ name, access }: Vault): string {
  const shown = escapeInvisible(name);
  return access === "public" ? words.exposure.publicName(shown) : shown;
}

export function describeRenewal({ renew, backend }: Vault): string {
  if (backend) return words.byBackend(backend);
  return renew ? words.renewed : words.notRenewed;
}

export function VaultsTable({ vaults }: { vaults: readonly Vault[] }) {
  const updateSearch = useUpdateSearchParams();
  return (
    <DataTable
      label={words.vaults}
      items={vaults}
      columns={columns}
      getId={getId}
      sortedBy={{ id: "name" }}
      open={({ name }) => updateSearch({ vault: name })}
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
      <UntrustedText truncate="line" text={vault.name} className="min-w-0" />
    </Link>
  );
}

function VaultIcon({ vault: { encrypted, serverSideEncryption } }: { vault: Vault }) {
  if (encrypted || serverSideEncryption) return <EncryptedIcon />;
  return <Folder aria-hidden className="text-muted-foreground" />;
}

/** Shows a vault's size, with a meter if it has a quota. */
export function VaultUsage({ vault: { bytes: size, maxBytes } }: { vault: Vault }) {
  if (!maxBytes) return formatQuantity(byteQuantity(size));
  const ratio = size / maxBytes;
  const usageText = words.sizeOf(
    formatQuantity(byteQuantity(size)),
    formatQuantity(byteQuantity(maxBytes)),
  );
  return (
    <span className="inline-grid gap-1">
      <span>{usageText}</span>
      <Meter label={usageText} value={size} max={maxBytes} tone={ratio >= 0.9 ? "warn" : "ok"} />
    </span>
  );
}

/** Vault navigation beside the file list, shown on wide screens. */
export function VaultSideNav({
  vaults,
  selected,
}: {
  vaults: readonly Vault[];
  selected?: Vault | undefined;
}) {
  return (
    <nav aria-label={words.vaults} className="sticky top-16 max-[1399px]:hidden">
      <ul className="grid max-h-[calc(100vh-6rem)] grid-cols-[minmax(0,1fr)] overflow-y-auto">
        {vaults.map((vault) => (
          <li key={vault.id}>
            <Link
              to="/files"
              search={{ vault: vault.name }}
              aria-current={vault.id === selected?.id ? "page" : undefined}
              className={cn(
                "grid min-h-[30px] grid-cols-[16px_minmax(0,1fr)_auto] items-center gap-2 rounded-sm px-2 hover:bg-muted",
                vault.id === selected?.id && "bg-accent font-semibold",
              )}
            >
              <VaultIcon vault={vault} />
              <UntrustedText truncate="line" text={vault.name} />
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
