/** A file's version history, with rollback. */

import type { File } from "@wcdn/client";
import { History } from "lucide-react";
import { useApiList, useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { escapeInvisible } from "@/format/escape";
import { bytes, formatQuantity } from "@/format/numbers";
import { Tag } from "@/ui/badge";
import { Button } from "@/ui/button";
import { Id } from "@/ui/copy";
import { Time } from "@/ui/figure";
import { PanelFoot } from "@/ui/panel";
import { FILE_QUERIES } from "./change";
import { words } from "./words";

export function Versions({ file }: { file: File }) {
  const { items = [], hasNextPage, fetchNextPage } = useApiList("listVersions", { id: file.id });
  const use = useApiMutation("useVersion", {
    outdates: FILE_QUERIES,
    done: (_, { body }) => words.using(body.version),
    failed: words.notUsed,
  });
  const mayUse = useCanCall("useVersion") && !file.trashedAt;
  return (
    <section aria-label={words.versions}>
      <h3 className="border-t px-4 py-2 text-xs text-muted-foreground max-sm:px-3">
        {words.versions}
      </h3>
      <ol>
        {items.map((it) => (
          <li
            key={it.version}
            className="grid grid-cols-[24px_minmax(0,1fr)_auto] items-start gap-x-2 border-t px-4 py-2 max-sm:px-3"
          >
            <b>{it.version}</b>
            <div className="min-w-0">
              <Time at={it.uploadedAt} />
              <small className="block text-xs break-words text-muted-foreground">
                {escapeInvisible(it.uploadedBy)}, {formatQuantity(bytes(it.size))}
              </small>
              {it.blobId && <Id of={it.blobId} />}
            </div>
            {it.version === file.version && <Tag>{words.isCurrent}</Tag>}
            {it.version !== file.version && mayUse && (
              <Button
                disabled={use.isPending}
                onClick={() => use.mutate({ id: file.id, body: { version: it.version } })}
              >
                <History /> {words.use}
              </Button>
            )}
          </li>
        ))}
      </ol>
      {hasNextPage && (
        <Button kind="bare" className="mx-2 mb-2" onClick={() => void fetchNextPage()}>
          {words.older}
        </Button>
      )}
      <PanelFoot>{words.versionsFoot}</PanelFoot>
    </section>
  );
}
