/** Explorer view of an IPFS CID, with probes that show how edges serve it. */

import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { isServing } from "@/format/nodes";
import { words as shellWords } from "@/shell/words";
import { PageHeader } from "@/ui/page-header";
import { EdgeProbePanel } from "./paths";
import { words } from "./words";

export function CidLookupView({ cid }: { cid: string }) {
  const nodes = useApiQuery("listNodes", {}, { pollSeconds: 30, enabled: useCanCall("listNodes") });
  const serving = nodes.data?.items.filter(isServing) ?? [];
  return (
    <>
      <PageHeader
        name={shellWords.pages.explorer}
        summary={words.statusText.cid}
        detail={words.cidNote}
      />
      {serving.length > 0 && <EdgeProbePanel nodes={serving} path={`/ipfs/${cid}`} />}
    </>
  );
}
