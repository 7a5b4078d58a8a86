/** Explorer view of a URL. The control plane resolves it, because a site owns every path on its host. */

import type { UseQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { type RequestError, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { words as shellWords } from "@/shell/words";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { BlobLookupView } from "./blob";
import { CidLookupView } from "./cid";
import { UrlResponsePanel } from "./response";
import { type LookupTarget, parseLookupTarget } from "./target";
import { words } from "./words";

interface Props {
  url: string;
  render: (target: LookupTarget) => ReactNode;
}

export function UrlLookupView({ url, render }: Props): ReactNode {
  const canReadCache = useCanCall("explain");
  const canExplain = useCanCall("explainUrl");
  const cache = useApiQuery("explain", { id: url }, { enabled: canReadCache });
  const response = useApiQuery("explainUrl", { body: { url } }, { enabled: canExplain });
  const byPath = parseLookupTarget(url);
  if (!canReadCache && !canExplain) return render(byPath);

  let content: ReactNode;
  // The control plane does not resolve paths in IPFS folders. That view only probes edges.
  if (byPath.kind === "cid" && (cache.data ? !cache.data.resolvedByHost : cache.error)) {
    content = <CidLookupView cid={byPath.id} hidesResponse />;
  } else if (cache.data) {
    const { id } = cache.data;
    const isPatch = parseLookupTarget(id).kind === "patch";
    content = <BlobLookupView id={id} isPatch={isPatch} hidesResponse />;
  } else if (response.data) {
    const summary = words.urlResponse.status(response.data.status);
    content = <PageHeader name={shellWords.pages.explorer} summary={summary} />;
  } else {
    content = <PendingLookup query={canExplain ? response : cache} />;
  }
  return (
    <>
      {response.data && <UrlResponsePanel explanation={response.data} />}
      {content}
    </>
  );
}

function PendingLookup({ query }: { query: UseQueryResult<unknown, RequestError> }) {
  const { lookupFailed, loading } = words.statusText;
  return (
    <>
      <PageHeader name={shellWords.pages.explorer} summary={query.error ? lookupFailed : loading} />
      <Panel>
        <QueryStateView query={query} resourceName={words.urlNoun}>
          {() => null}
        </QueryStateView>
      </Panel>
    </>
  );
}
