/** Explorer view of a file, found by ID or name. Shows the blob of its current version. */

import { useApiQuery } from "@/api/calls";
import { inlineName } from "@/format/escape";
import { words as frame } from "@/shell/words";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { StateView } from "@/ui/state-view";
import { ExploredBlob } from "./blob";
import { targetOf } from "./target";
import { words } from "./words";

export function ExploredFile({ id }: { id: string }) {
  const query = useApiQuery("getFile", { id }, { every: 30 });
  const file = query.data;
  const { say } = words;
  if (file?.blobId) {
    const isPatch = targetOf(file.blobId).kind === "patch";
    return <ExploredBlob id={file.blobId} isPatch={isPatch} file={file} />;
  }
  if (file) {
    const hasFailed = file.status === "failed";
    const name = inlineName(file.name);
    return (
      <PageHeader
        name={frame.pages.explorer}
        tone={hasFailed ? "warn" : "ok"}
        sentence={hasFailed ? say.failed(name) : say.notStored(name)}
        detail={file.problem}
      />
    );
  }
  return (
    <>
      <PageHeader
        name={frame.pages.explorer}
        sentence={query.error ? say.unreadable : say.reading}
      />
      <Panel>
        <StateView query={query} what={words.theFile}>
          {() => null}
        </StateView>
      </Panel>
    </>
  );
}
