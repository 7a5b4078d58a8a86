/** Details of an API key: its scopes, restrictions and usage. */

import { Link } from "@tanstack/react-router";
import type { Key } from "@wcdn/client";
import type { ReactNode } from "react";
import { useSession } from "@/api/session";
import { Id } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Bytes, Time } from "@/ui/figure";
import { UntrustedText } from "@/ui/untrusted-text";
import { ScopeLabel } from "./scope-label";
import { describeScope, minimalScopes } from "./scopes";
import { words } from "./words";

const { about } = words;

/** Lists a key's properties, omitting optional ones that are not set. */
export function KeyProperties({ of: key }: { of: Key }) {
  const isOwn = useSession((session) => session.key?.id === key.id);
  const hasUploads = key.uploadedBytes > 0 || Boolean(key.maxBytes);
  const by = key.createdBy ? about.by(key.createdBy) : "";
  const from = key.usedFrom ? words.from(key.usedFrom) : "";
  const former = isFuture(key.previousUntil) ? key.previousUntil : undefined;
  return (
    <DescriptionList
      of={[
        [about.id, <Id key="id" of={key.id} />],
        [about.may, scopeList(key.scopes)],
        [about.where, renderList(vaultRestrictions(key))],
        [about.networks, renderList(key.networks.length > 0 ? key.networks : [about.anywhere])],
        [about.perMinute, key.perMinute ? about.perMinuteOf(key.perMinute) : undefined],
        [about.maxFile, size(key.maxFile)],
        [about.uploaded, hasUploads ? uploaded(key) : undefined],
        [about.created, renderTime(key.createdAt, by)],
        [about.used, renderTime(key.usedAt, from, true) ?? (isOwn ? about.now : words.unused)],
        [about.rotated, renderTime(key.rotatedAt)],
        [about.former, renderTime(former)],
        [about.rotate, renderTime(key.rotateAt, key.endsIfNotRotated ? about.orEnds : "")],
        [about.ends, renderTime(key.expiresAt) ?? words.never],
        [about.revoked, renderTime(key.revokedAt)],
      ]}
    />
  );
}

/** Link to the key's entries in the audit log. */
export function KeyAuditLink({ name }: { name: string }) {
  return (
    <Link to="/audit" search={{ key: name }} className="link">
      {about.log}
    </Link>
  );
}

function isFuture(at: string | null | undefined): boolean {
  return Boolean(at) && Date.parse(at ?? "") > Date.now();
}

function vaultRestrictions({ vaults, owners, memberOnly }: Key): readonly string[] {
  const all = [...vaults, ...owners.map(about.ownedBy), ...(memberOnly ? [about.shared] : [])];
  return all.length > 0 ? all : [about.allVaults];
}

function scopeList(scopes: readonly string[]): ReactNode {
  return (
    <ul className="grid gap-1">
      {minimalScopes(scopes).map((scope) => (
        <li key={scope}>
          <ScopeLabel name={scope}>{describeScope(scope)}</ScopeLabel>
        </li>
      ))}
    </ul>
  );
}

function renderList(of: readonly string[]): ReactNode {
  return (
    <ul className="max-h-60 overflow-auto">
      {of.map((line) => (
        <li key={line}>
          <UntrustedText fit="lines" of={line} />
        </li>
      ))}
    </ul>
  );
}

function renderTime(at: string | null | undefined, more = "", ago = false): ReactNode {
  if (!at) return undefined;
  return (
    <>
      <Time at={at} ago={ago} /> <UntrustedText of={more} className="text-muted-foreground" />
    </>
  );
}

function size(of: number | null | undefined): ReactNode {
  return of ? <Bytes of={of} /> : undefined;
}

function uploaded({ uploadedBytes, maxBytes }: Key): ReactNode {
  return (
    <>
      <Bytes of={uploadedBytes} /> {maxBytes ? about.ofMost : ""} {size(maxBytes)}
    </>
  );
}
