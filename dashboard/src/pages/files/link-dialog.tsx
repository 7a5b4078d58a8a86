/** Dialog that creates signed URLs for files, a folder or a whole vault. */

import { useMutation } from "@tanstack/react-query";
import type { File, LinkCoverage } from "@wcdn/client";
import { useState } from "react";
import { callApi, type RequestError, type ResponseOf } from "@/api/calls";
import { findVault, useListedVaults } from "@/api/vault";
import { useViewFilter } from "@/api/view";
import { escapeInvisible } from "@/format/escape";
import { wcdnCommand } from "@/format/shell";
import { appendTimeZone, formatTimestamp } from "@/format/times";
import { copyLinks, preferredUrl, publicUrl } from "@/pages/uploads/links";
import { Button } from "@/ui/button";
import { CopyableCommand, CopyButton } from "@/ui/copy";
import { Dialog } from "@/ui/dialog";
import { ErrorNotice } from "@/ui/error-notice";
import { Field, Input, Select } from "@/ui/field";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { Notice } from "@/ui/notice";
import { UntrustedText } from "@/ui/untrusted-text";
import { words } from "./words";

interface SigningTarget {
  /** The vault's name. */
  vault: string;
  /** A file name, a folder ending in "/", or "" for the whole vault. */
  path: string;
  covers: LinkCoverage;
}

export const toSigningTarget = ({ vault, name }: File): SigningTarget => ({
  vault,
  path: name,
  covers: "file",
});

/** Returns what a signed URL for this path covers. */
export function coverageOf(path: string): LinkCoverage {
  if (path === "" || path === "/") return "vault";
  return path.endsWith("/") ? "folder" : "file";
}

/** Signs one URL for each target. */
export function SignedUrlDialog({
  targets,
  close,
}: {
  targets: readonly SigningTarget[];
  close: () => void;
}) {
  const [expiresIn, setExpiresIn] = useState("1h");
  const [network, setNetwork] = useState("");
  const [isVaultConfirmed, setVaultConfirmed] = useState(false);
  const vaults = useListedVaults();
  const restricted = targets.filter(({ vault }) => findVault(vaults, vault)?.access !== "public");
  const coversVault = restricted.some(({ covers }) => covers === "vault");
  const limits = restricted.length > 0 ? { expiresIn, network: network.trim() || undefined } : {};
  const { region } = useViewFilter();
  const create = useMutation<ResponseOf<"createLink">[], RequestError>({
    mutationFn: async () => {
      const links = [];
      for (const target of targets) {
        const body = { ...target, ...limits };
        links.push(await callApi("createLink", { body }));
      }
      return links;
    },
  });
  const link = create.data?.[0];
  const until = create.data?.find((signed) => signed.until)?.until;
  // The response decides, because the list of vaults can be outdated or incomplete.
  const hasPublic =
    create.data?.some((signed) => signed.public) ?? restricted.length < targets.length;
  const urls = create.data?.map((signed) => preferredUrl(signed, region) ?? signed.path) ?? [];
  const globalUrl = link && publicUrl(link);
  const [first] = targets;
  const single = first && targets.length === 1 ? `${first.vault}/${first.path}` : undefined;
  const actions = (
    <>
      <Button kind="ghost" onClick={close}>
        {link ? words.close : words.cancel}
      </Button>
      {!link && (
        <Button
          kind="primary"
          disabled={coversVault && !isVaultConfirmed}
          onClick={() => create.mutate()}
        >
          {words.linkAction}
        </Button>
      )}
    </>
  );
  return (
    <Dialog
      isOpen
      close={close}
      title={words.linkTitle}
      actions={actions}
      preventDismiss={link != null}
      isBusy={create.isPending}
    >
      <div>
        <span className="text-muted-foreground">{words.linkTo}</span>
        <p className="break-words">
          {single ? escapeInvisible(single) : words.fileCount(targets.length)}
        </p>
      </div>
      {create.error && <ErrorNotice error={create.error} />}
      {hasPublic && <Notice tone="warn">{words.linkPublic}</Notice>}
      {link ? (
        <>
          {until && <p>{words.linkUntil(appendTimeZone(formatTimestamp(new Date(until))))}</p>}
          {single ? (
            <RegionUrls urls={globalUrl ? { [words.allRegions]: globalUrl } : link.urls} />
          ) : (
            <Button onClick={() => copyLinks(urls)}>{words.copyLinks}</Button>
          )}
        </>
      ) : (
        <>
          {coversVault && (
            <LabeledCheckbox checked={isVaultConfirmed} onCheckedChange={setVaultConfirmed}>
              {words.linkWholeVault}
            </LabeledCheckbox>
          )}
          {restricted.length > 0 && (
            <>
              <Field label={words.linkExpiry} hint={words.linkDetail}>
                {(control) => (
                  <Select
                    {...control}
                    value={expiresIn}
                    onChange={({ target }) => setExpiresIn(target.value)}
                  >
                    {Object.entries(words.linkDurations).map(([value, name]) => (
                      <option key={value} value={value}>
                        {name}
                      </option>
                    ))}
                  </Select>
                )}
              </Field>
              <Field label={words.linkNetwork} hint={words.linkNetworkHint}>
                {(control) => (
                  <Input
                    {...control}
                    value={network}
                    onChange={({ target }) => setNetwork(target.value)}
                  />
                )}
              </Field>
            </>
          )}
          {single && (
            <CopyableCommand>
              {wcdnCommand("links create", [single], {
                folder: single.endsWith("/") || undefined,
                expires: limits.expiresIn,
                network: limits.network,
              })}
            </CopyableCommand>
          )}
        </>
      )}
    </Dialog>
  );
}

/** Lists a URL for each region, with copy buttons. */
export function RegionUrls({ urls }: { urls: Record<string, string> }) {
  return (
    <ul className="grid grid-cols-[minmax(0,1fr)] gap-1">
      {Object.entries(urls).map(([region, url]) => (
        <li
          key={region}
          className="grid min-h-control grid-cols-[88px_minmax(0,1fr)_auto] items-center gap-2 rounded-sm bg-muted pl-2 text-xs"
        >
          <span className="truncate text-muted-foreground">{region}</span>
          <UntrustedText truncate="line" text={url} className="font-mono" />
          <CopyButton text={url} label={words.copyUrl(region)} className="mr-0.5" />
        </li>
      ))}
    </ul>
  );
}
