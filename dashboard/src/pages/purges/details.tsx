/** Details of a change: its target, who requested it, and the CLI command that waits for it. */

import { Link } from "@tanstack/react-router";
import type { Change } from "@wcdn/client";
import { useCanCall } from "@/api/session";
import { BlobName } from "@/pages/explorer/blob-name";
import { CopyableCommand, CopyableId } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { FormattedTimestamp } from "@/ui/value";
import type { PurgeAuditEntry } from "./list";
import { words } from "./words";

interface Props {
  id: string;
  change: Change | null | undefined;
  /** The change's audit entry, if it is a purge and is among the loaded entries. */
  entry: PurgeAuditEntry | undefined;
}

export function CacheChangeDetails({ id, change, entry }: Props) {
  const purge = entry?.purge;
  const by = change?.by || entry?.keyName;
  const position = change?.last ?? purge?.position;
  return (
    <>
      <Panel title={words.changeDetails}>
        <PanelBody>
          <DescriptionList
            items={[
              [words.change, <CopyableId key="id" value={id} />],
              [words.kind, change?.kind],
              [
                words.target,
                purge ? <UntrustedText key="what" text={purge.targetLabel} /> : undefined,
              ],
              [
                words.requestedBy,
                by ? <RequesterAuditLink key="by" name={by} address={entry?.address} /> : undefined,
              ],
              [words.time, <FormattedTimestamp key="at" at={change?.committedAt ?? entry?.at} />],
              [words.position, position ?? undefined],
              [words.forced, purge?.isForced ? words.forcedValue : undefined],
            ]}
          />
        </PanelBody>
        {purge && purge.sampleIds.length > 0 && (
          <ul className="border-t px-4 py-2 max-sm:px-3">
            {purge.sampleIds.map((blob) => (
              <li key={blob} className="flex min-h-6 items-center justify-between gap-2">
                <BlobName id={blob} />
                <Link to="/explorer" search={{ id: blob }} className="link flex-none">
                  {words.explore}
                </Link>
              </li>
            ))}
            {purge.ids > purge.sampleIds.length && (
              <li className="text-xs text-muted-foreground">
                {words.andMore(purge.ids - purge.sampleIds.length)}
              </li>
            )}
          </ul>
        )}
      </Panel>
      <Panel title={words.cliTitle}>
        <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-2">
          <CopyableCommand>{`wcdn edges receipt ${id} --wait`}</CopyableCommand>
          <p className="text-muted-foreground">{words.cliNote}</p>
        </PanelBody>
      </Panel>
    </>
  );
}

function RequesterAuditLink({
  name,
  address,
}: {
  name: string;
  address: string | null | undefined;
}) {
  if (!useCanCall("listAudit")) return <UntrustedText text={name} />;
  return (
    <>
      <Link to="/audit" search={{ key: name }} className="link">
        <UntrustedText text={name} />
      </Link>
      {address && <small className="block text-xs text-muted-foreground">{address}</small>}
    </>
  );
}
