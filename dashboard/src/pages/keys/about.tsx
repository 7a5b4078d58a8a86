/** One key: what it may do, in sentences, and its bounds. */

import { Link } from "@tanstack/react-router";
import type { Key } from "@wcdn/client";
import type { ReactNode } from "react";
import { useSession } from "@/api/session";
import { Id } from "@/ui/copy";
import { Facts } from "@/ui/facts";
import { Bytes, Time } from "@/ui/figure";
import { Foreign } from "@/ui/foreign";
import { ScopeLabel } from "./scope-label";
import { describeScope, rights } from "./scopes";
import { words } from "./words";

const { about } = words;

/** Left out is what is as it is for every key. */
export function AboutKey({ of: key }: { of: Key }) {
  const isOwn = useSession((session) => session.key?.id === key.id);
  const hasUploads = key.uploadedBytes > 0 || Boolean(key.maxBytes);
  const by = key.createdBy ? about.by(key.createdBy) : "";
  const from = key.usedFrom ? words.from(key.usedFrom) : "";
  const former = isAhead(key.previousUntil) ? key.previousUntil : undefined;
  return (
    <Facts
      of={[
        [about.id, <Id key="id" of={key.id} />],
        [about.may, scopeList(key.scopes)],
        [about.where, lines(bounds(key))],
        [about.networks, lines(key.networks.length > 0 ? key.networks : [about.anywhere])],
        [about.perMinute, key.perMinute ? about.perMinuteOf(key.perMinute) : undefined],
        [about.maxFile, size(key.maxFile)],
        [about.uploaded, hasUploads ? uploaded(key) : undefined],
        [about.created, when(key.createdAt, by)],
        [about.used, when(key.usedAt, from, true) ?? (isOwn ? about.now : words.unused)],
        [about.rotated, when(key.rotatedAt)],
        [about.former, when(former)],
        [about.rotate, when(key.rotateAt, key.endsIfNotRotated ? about.orEnds : "")],
        [about.ends, when(key.expiresAt) ?? words.never],
        [about.revoked, when(key.revokedAt)],
      ]}
    />
  );
}

/** The way to what it did. */
export function LogOfKey({ name }: { name: string }) {
  return (
    <Link to="/audit" search={{ key: name }} className="link">
      {about.log}
    </Link>
  );
}

function isAhead(at: string | null | undefined): boolean {
  return Boolean(at) && Date.parse(at ?? "") > Date.now();
}

function bounds({ vaults, owners, memberOnly }: Key): readonly string[] {
  const all = [...vaults, ...owners.map(about.ownedBy), ...(memberOnly ? [about.shared] : [])];
  return all.length > 0 ? all : [about.allVaults];
}

function scopeList(scopes: readonly string[]): ReactNode {
  return (
    <ul className="grid gap-1">
      {rights(scopes).map((scope) => (
        <li key={scope}>
          <ScopeLabel name={scope}>{describeScope(scope)}</ScopeLabel>
        </li>
      ))}
    </ul>
  );
}

function lines(of: readonly string[]): ReactNode {
  return (
    <ul className="max-h-60 overflow-auto">
      {of.map((line) => (
        <li key={line}>
          <Foreign fit="lines" of={line} />
        </li>
      ))}
    </ul>
  );
}

function when(at: string | null | undefined, more = "", ago = false): ReactNode {
  if (!at) return undefined;
  return (
    <>
      <Time at={at} ago={ago} /> <Foreign of={more} className="text-muted-foreground" />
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
