/** A file's version history, with rollback and deletion. */

import type { File } from "@wcdn/client";
import { History } from "lucide-react";
import { useApiList, useApiMutation } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { escapeInvisible } from "@/format/escape";
import { byteQuantity, formatQuantity } from "@/format/numbers";
import { Tag } from "@/ui/badge";
import { Button } from "@/ui/button";
import { CopyableId } from "@/ui/copy";
import { PanelFoot } from "@/ui/panel";
import { FormattedTimestamp } from "@/ui/value";
import { INVALIDATED_BY_FILE_CHANGE } from "./change";
import { DeleteVersionButton } from "./delete-version";
import { words } from "./words";

export function FileVersions({ file }: { file: File }) {
  const { items = [], hasNextPage, fetchNextPage } = useApiList("listVersions", { id: file.id });
  const rollback = useApiMutation("useVersion", {
    invalidates: INVALIDATED_BY_FILE_CHANGE,
    successMessage: (_, { body }) => words.rolledBack(body.version),
    errorMessage: words.rollbackFailed,
  });
  const canRollBack = useCanCall("useVersion") && !file.trashedAt;
  return (
    <section aria-label={words.versions}>
      <h3 className="border-t px-4 py-2 text-xs text-muted-foreground max-sm:px-3">
        {words.versions}
      </h3>
      <ol>
        {items.map((version) => (
          <li
            key={version.version}
            className="grid grid-cols-[24px_minmax(0,1fr)_auto] items-start gap-x-2 border-t px-4 py-2 max-sm:px-3"
          >
            <b>{version.version}</b>
            <div className="min-w-0">
              <FormattedTimestamp at={version.uploadedAt} />
              <small className="block text-xs break-words text-muted-foreground">
                {escapeInvisible(version.uploadedBy)}, {formatQuantity(byteQuantity(version.size))}
              </small>
              {version.serverSideEncryption && (
                <small className="block text-xs text-muted-foreground">{words.encrypted}</small>
              )}
              {version.blobId && <CopyableId value={version.blobId} />}
            </div>
            {version.version === file.version && <Tag>{words.isCurrent}</Tag>}
            {version.version !== file.version && version.status === "expired" && (
              <Tag>{words.expired}</Tag>
            )}
            {version.version !== file.version && version.status !== "expired" && canRollBack && (
              <Button
                disabled={rollback.isPending}
                onClick={() => rollback.mutate({ id: file.id, body: { version: version.version } })}
              >
                <History /> {words.rollBack}
              </Button>
            )}
            <DeleteVersionButton file={file} version={version.version} />
          </li>
        ))}
      </ol>
      {hasNextPage && (
        <Button kind="ghost" className="mx-2 mb-2" onClick={() => void fetchNextPage()}>
          {words.older}
        </Button>
      )}
      <PanelFoot>{words.versionsFoot}</PanelFoot>
    </section>
  );
}
