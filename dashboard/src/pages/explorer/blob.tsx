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
import { useIdResponse } from "./id-response";
import { EdgeProbePanel } from "./paths";
import { UrlResponsePanel } from "./response";
import { explorerStatus } from "./status";
import { words } from "./words";

interface Props {
  id: string;
  isPatch: boolean;
  /** The file through which the blob was looked up, if any. */
  file?: File;
  /** Set if the page already shows the response to the URL that was looked up. */
  hidesResponse?: boolean;
}

export function BlobLookupView({ id, isPatch, file, hidesResponse }: Props) {
  const { region } = useViewFilter();
  const canReadCache = useCanCall("explain");
  const query = useApiQuery("explain", { id }, { pollSeconds: 10 });
  const nodes = useApiQuery("listNodes", {}, { pollSeconds: 30, enabled: useCanCall("listNodes") });
  const serving = nodes.data?.items.filter(isServing) ?? [];
  const nearest = serving.find((node) => !region || node.region === region) ?? serving[0];
  const path = `/cdn/${id}`;
  const { response, isRefused } = useIdResponse(path);
  const explanation = query.data;
  const stored = useBlobFiles(file ? undefined : id);
  const version = file ?? stored.version;
  const onlyFile = stored.files?.find(({ blobId }, _, all) => all.length === 1 && blobId === id);
  const isCiphertext = version?.blobId === id && version.serverSideEncryption;
  const host = explanation?.publicUrl ? { edgeUrl: explanation.publicUrl } : nearest;
  const isServed = !explanation?.blobUrlRejected && !isRefused;
  const url = host && isServed && !isCiphertext ? edgeUrlForPath(host, path) : undefined;
  const { statusText } = words;
  const panel = response && !hidesResponse && <UrlResponsePanel explanation={response} isById />;
  // A tenant's key cannot read the cache status.
  if (response && !canReadCache) {
    const summary = words.urlResponse.idStatus(response.status);
    return (
      <>
        <PageHeader name={shellWords.pages.explorer} summary={summary} />
        {panel}
      </>
    );
  }
  const status = response?.status;
  const pageStatus = explanation
    ? explorerStatus({ explanation, isPatch, file: file ?? onlyFile, version, status })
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
      {panel}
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
