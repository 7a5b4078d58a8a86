/** Explorer view of a URL. The control plane resolves it, because a site owns every path on its host. */

import type { ReactNode } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { words as shellWords } from "@/shell/words";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { BlobLookupView } from "./blob";
import { type LookupTarget, parseLookupTarget } from "./target";
import { words } from "./words";

interface Props {
  url: string;
  render: (target: LookupTarget) => ReactNode;
}

export function UrlLookupView({ url, render }: Props): ReactNode {
  const canExplain = useCanCall("explain");
  const query = useApiQuery("explain", { id: url }, { enabled: canExplain });
  const byPath = parseLookupTarget(url);
  if (!canExplain) return render(byPath);
  if (query.data) {
    const { id, resolvedByHost } = query.data;
    if (!resolvedByHost && byPath.kind === "cid") return render(byPath);
    return <BlobLookupView id={id} isPatch={parseLookupTarget(id).kind === "patch"} />;
  }
  // The control plane does not resolve paths in IPFS folders. This view only probes edges.
  if (query.error && byPath.kind === "cid") return render(byPath);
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
