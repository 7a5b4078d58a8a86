/** Details of a change: its target, who requested it, and the CLI command that waits for it. */

import { Link } from "@tanstack/react-router";
import type { Change } from "@wcdn/client";
import { CopyLine, Id } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Time } from "@/ui/figure";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import type { Purge } from "./list";
import { words } from "./words";

interface Props {
  id: string;
  change: Change | null | undefined;
  /** The change's audit entry, if it is a purge and is among the loaded entries. */
  entry: Purge | undefined;
}

export function ChangeDetails({ id, change, entry }: Props) {
  const asked = entry?.asked;
  const by = change?.by || entry?.keyName;
  const position = change?.last ?? asked?.position;
  return (
    <>
      <Panel title={words.asked}>
        <PanelBody>
          <DescriptionList
            of={[
              [words.change, <Id key="id" of={id} />],
              [words.kind, change?.kind],
              [words.what, asked ? <UntrustedText key="what" of={asked.what} /> : undefined],
              [
                words.by,
                by ? <Requester key="by" name={by} address={entry?.address} /> : undefined,
              ],
              [words.when, <Time key="at" at={change?.committedAt ?? entry?.at} />],
              [words.position, position ?? undefined],
              [words.forced, asked?.isForced ? words.forcedValue : undefined],
            ]}
          />
        </PanelBody>
        {asked && asked.some.length > 0 && (
          <ul className="border-t px-4 py-2 max-sm:px-3">
            {asked.some.map((blob) => (
              <li key={blob} className="flex min-h-6 items-center justify-between gap-2">
                <Id of={blob} />
                <Link to="/explorer" search={{ id: blob }} className="link">
                  {words.explore}
                </Link>
              </li>
            ))}
            {asked.ids > asked.some.length && (
              <li className="text-xs text-muted-foreground">
                {words.andMore(asked.ids - asked.some.length)}
              </li>
            )}
          </ul>
        )}
      </Panel>
      <Panel title={words.elsewhere}>
        <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-2">
          <CopyLine>{`wcdn receipt ${id} --wait`}</CopyLine>
          <p className="text-muted-foreground">{words.elsewhereNote}</p>
        </PanelBody>
      </Panel>
    </>
  );
}

function Requester({ name, address }: { name: string; address: string | null | undefined }) {
  return (
    <>
      <Link to="/audit" search={{ key: name }} className="link">
        <UntrustedText of={name} />
      </Link>
      {address && <small className="block text-xs text-muted-foreground">{address}</small>}
    </>
  );
}
