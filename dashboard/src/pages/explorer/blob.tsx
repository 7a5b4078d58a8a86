/** Explorer view of a blob or quilt patch. */

import type { File } from "@wcdn/client";
import { ExternalLink } from "lucide-react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { useViewFilter } from "@/api/view";
import { isServing } from "@/format/nodes";
import { words as shellWords } from "@/shell/words";
import { buttonVariants } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { Panel, TwoColumnLayout } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { BlobActions } from "./actions";
import { useBlobFiles } from "./blob-files";
import { CacheStatus } from "./cache-status";
import { edgeUrlForPath } from "./edges";
import { BlobProperties } from "./facts";
import { EdgeProbePanel } from "./paths";
import { explorerStatus } from "./status";
import { words } from "./words";

interface Props {
  id: string;
  isPatch: boolean;
  /** The file through which the blob was looked up, if any. */
  file?: File;
}

export function BlobLookupView({ id, isPatch, file }: Props) {
  const { region } = useViewFilter();
  const query = useApiQuery("explain", { id }, { pollSeconds: 10 });
  const nodes = useApiQuery("listNodes", {}, { pollSeconds: 30, enabled: useCanCall("listNodes") });
  const serving = nodes.data?.items.filter(isServing) ?? [];
  const nearest = serving.find((node) => !region || node.region === region) ?? serving[0];
  const path = `/cdn/${id}`;
  const explanation = query.data;
  const stored = useBlobFiles(file ? undefined : id);
  const version = file ?? stored.version;
  const onlyFile = stored.files?.find(({ blobId }, _, all) => all.length === 1 && blobId === id);
  const isCiphertext = version?.blobId === id && version.serverSideEncryption;
  const host = explanation?.publicUrl ? { edgeUrl: explanation.publicUrl } : nearest;
  const isServed = !explanation?.blobUrlRejected;
  const url = host && isServed && !isCiphertext ? edgeUrlForPath(host, path) : undefined;
  const { statusText } = words;
  const pageStatus = explanation
    ? explorerStatus({ explanation, isPatch, file: file ?? onlyFile, version })
    : { summary: query.error ? statusText.lookupFailed : statusText.loading };
  return (
    <>
      <PageHeader
        name={shellWords.pages.explorer}
        {...pageStatus}
        actions={
          url &&
          !query.isPending &&
          !explanation?.blocked && (
            <a href={url} target="_blank" rel="noreferrer" className={buttonVariants()}>
              <ExternalLink /> {words.open}
            </a>
          )
        }
      />
      {explanation ? (
        <TwoColumnLayout
          aside={
            <>
              <BlobProperties
                explanation={explanation}
                isPatch={isPatch}
                files={file ? { files: [file], hasMore: false, version } : stored}
                url={url}
              />
              <BlobActions explanation={explanation} isPatch={isPatch} />
            </>
          }
        >
          {isServed && serving.length > 0 && <EdgeProbePanel nodes={serving} path={path} />}
          <CacheStatus explanation={explanation} />
        </TwoColumnLayout>
      ) : (
        <Panel>
          <QueryStateView query={query} resourceName={words.blobNoun}>
            {() => null}
          </QueryStateView>
        </Panel>
      )}
    </>
  );
}
