/** Link to a vault's files, or to the site that the vault belongs to. */

import { Link } from "@tanstack/react-router";
import { useListedVault } from "@/api/vault";
import { Tag } from "@/ui/badge";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

/** A deleted vault, or one that the key cannot list, is shown without a link. */
export function VaultLink({ name, expires }: { name: string; expires?: "7d" | "30d" | "90d" }) {
  const vault = useListedVault(name);
  if (!vault) return <UntrustedText text={name} />;
  if (vault.hostedSite) {
    return (
      <>
        <Link to="/sites" search={{ site: vault.hostedSite }} className="link wrap-anywhere">
          {vault.hostedSite}
        </Link>{" "}
        <Tag>{words.kinds.site}</Tag>
      </>
    );
  }
  return (
    <Link to="/files" search={{ vault: vault.name, expires }} className="link">
      <UntrustedText text={vault.name} />
    </Link>
  );
}
