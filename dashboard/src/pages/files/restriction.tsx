/** Explains why edges do not serve a vault's files: a traffic cap or a suspension. */

import { Link } from "@tanstack/react-router";
import type { TenantLimits, Vault } from "@wcdn/client";
import { escapeInvisible } from "@/format/escape";
import { useLimits } from "@/pages/sites/query";
import { buttonVariants } from "@/ui/button";
import { Notice } from "@/ui/notice";
import { words } from "./words";

export function RestrictionNotice({ vault }: { vault: Vault }) {
  // The restriction of a vault or site includes that of its owner.
  const restricted = useLimits()?.filter(({ restriction }) => restriction) ?? [];
  const find = (kind: string, name: string | null | undefined) =>
    restricted.find((limits) => limits.kind === kind && limits.name === name);
  const limits =
    find("vault", vault.name) ?? find("site", vault.hostedSite) ?? find("owner", vault.owner);
  if (!limits) return null;
  const open = (
    <Link to="/usage" className={buttonVariants()}>
      {words.restriction.viewLimits}
    </Link>
  );
  return (
    <Notice tone="bad" action={open}>
      <span className="wrap-anywhere">{describe(limits, escapeInvisible(vault.name))}</span>
    </Notice>
  );
}

function describe({ restriction }: TenantLimits, vault: string): string {
  if (restriction === "SUSPENDED") return words.restriction.suspended(vault);
  return words.restriction.capped(vault, restriction === "OWNER_TRAFFIC_CAP");
}
