/** Details of an API key: its scopes, restrictions and usage. */

import { Link } from "@tanstack/react-router";
import type { Key } from "@wcdn/client";
import type { ReactNode } from "react";
import { minimalScopes } from "@/api/scopes";
import { useSession } from "@/api/session";
import { CopyableId } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedByteSize, FormattedTimestamp } from "@/ui/value";
import { ScopeLabel } from "./scope-label";
import { describeScope } from "./scopes";
import { words } from "./words";

const { properties: propertiesText } = words;

/** Lists a key's properties, omitting optional ones that are not set. */
export function KeyProperties({ apiKey: key }: { apiKey: Key }) {
  const isOwn = useSession((session) => session.key?.id === key.id);
  const hasUploads = key.uploadedBytes > 0 || Boolean(key.maxBytes);
  const by = key.createdBy ? propertiesText.by(key.createdBy) : "";
  const from = key.usedFrom ? words.from(key.usedFrom) : "";
  const previous = isFuture(key.previousUntil) ? key.previousUntil : undefined;
  return (
    <DescriptionList
      items={[
        [propertiesText.id, <CopyableId key="id" value={key.id} />],
        [propertiesText.scopes, scopeList(key.scopes)],
        [propertiesText.vaults, renderList(vaultRestrictions(key))],
        [
          propertiesText.networks,
          renderList(key.networks.length > 0 ? key.networks : [propertiesText.anywhere]),
        ],
        [
          propertiesText.perMinute,
          key.perMinute ? propertiesText.perMinuteOf(key.perMinute) : undefined,
        ],
        [propertiesText.maxFile, renderSize(key.maxFile)],
        [propertiesText.uploaded, hasUploads ? renderUploadUsage(key) : undefined],
        [propertiesText.created, renderTime(key.createdAt, by)],
        [
          propertiesText.used,
          renderTime(key.usedAt, from, true) ?? (isOwn ? propertiesText.now : words.unused),
        ],
        [propertiesText.rotated, renderTime(key.rotatedAt)],
        [propertiesText.oldSecretExpiry, renderTime(previous)],
        [
          propertiesText.rotate,
          renderTime(key.rotateAt, key.endsIfNotRotated ? propertiesText.expiresIfNotRotated : ""),
        ],
        [propertiesText.expires, renderTime(key.expiresAt) ?? words.never],
        [propertiesText.revoked, renderTime(key.revokedAt)],
      ]}
    />
  );
}

/** Link to the key's entries in the audit log. */
export function KeyAuditLink({ name }: { name: string }) {
  return (
    <Link to="/audit" search={{ key: name }} className="link">
      {propertiesText.log}
    </Link>
  );
}

function isFuture(at: string | null | undefined): boolean {
  return Boolean(at) && Date.parse(at ?? "") > Date.now();
}

export function vaultRestrictions({ vaults, owners, memberOnly }: Key): readonly string[] {
  const all = [
    ...vaults,
    ...owners.map(propertiesText.ownedBy),
    ...(memberOnly ? [propertiesText.shared] : []),
  ];
  return all.length > 0 ? all : [propertiesText.allVaults];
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

function renderList(values: readonly string[]): ReactNode {
  return (
    <ul className="max-h-60 overflow-auto">
      {values.map((line) => (
        <li key={line}>
          <UntrustedText truncate="lines" text={line} />
        </li>
      ))}
    </ul>
  );
}

function renderTime(at: string | null | undefined, suffix = "", ago = false): ReactNode {
  if (!at) return undefined;
  return (
    <>
      <FormattedTimestamp at={at} relative={ago} />{" "}
      <UntrustedText text={suffix} className="text-muted-foreground" />
    </>
  );
}

function renderSize(value: number | null | undefined): ReactNode {
  return value ? <FormattedByteSize value={value} /> : undefined;
}

function renderUploadUsage({ uploadedBytes, maxBytes }: Key): ReactNode {
  return (
    <>
      <FormattedByteSize value={uploadedBytes} /> {maxBytes ? propertiesText.ofQuota : ""}{" "}
      {renderSize(maxBytes)}
    </>
  );
}
