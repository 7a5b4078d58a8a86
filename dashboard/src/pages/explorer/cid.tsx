/** Explorer view of an IPFS CID, with probes that show how edges serve it. */

import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { isServing } from "@/format/nodes";
import { words as shellWords } from "@/shell/words";
import { PageHeader } from "@/ui/page-header";
import { useIdResponse } from "./id-response";
import { EdgeProbePanel } from "./paths";
import { UrlResponsePanel } from "./response";
import { words } from "./words";

interface Props {
  cid: string;
  /** Set if the page already shows the response to the URL that was looked up. */
  hidesResponse?: boolean;
}

export function CidLookupView({ cid, hidesResponse }: Props) {
  const path = `/ipfs/${cid}`;
  const { response } = useIdResponse(hidesResponse ? undefined : path);
  const nodes = useApiQuery("listNodes", {}, { pollSeconds: 30, enabled: useCanCall("listNodes") });
  const serving = nodes.data?.items.filter(isServing) ?? [];
  return (
    <>
      <PageHeader
        name={shellWords.pages.explorer}
        summary={words.statusText.cid}
        detail={words.cidNote}
      />
      {response && <UrlResponsePanel explanation={response} isById />}
      {serving.length > 0 && <EdgeProbePanel nodes={serving} path={path} />}
    </>
  );
}
