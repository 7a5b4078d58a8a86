/** Explorer view of a file, found by ID or name. Shows the blob of its current version. */

import { useApiQuery } from "@/api/calls";
import { formatInlineName } from "@/format/escape";
import { fileLabel } from "@/format/files";
import { FileParts } from "@/pages/files/parts";
import { words as shellWords } from "@/shell/words";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { BlobLookupView } from "./blob";
import { parseLookupTarget } from "./target";
import { words } from "./words";

export function FileLookupView({ id }: { id: string }) {
  const query = useApiQuery("getFile", { id }, { pollSeconds: 30 });
  const file = query.data;
  const { statusText } = words;
  if (file?.blobId) {
    const isPatch = parseLookupTarget(file.blobId).kind === "patch";
    return <BlobLookupView id={file.blobId} isPatch={isPatch} file={file} />;
  }
  if (file?.split && (file.status === "certified" || file.status === "expired")) {
    return (
      <>
        <PageHeader
          name={shellWords.pages.explorer}
          tone={file.status === "expired" ? "warn" : "ok"}
          summary={statusText.split(formatInlineName(fileLabel(file)))}
        />
        <Panel>
          <FileParts file={file} />
        </Panel>
      </>
    );
  }
  if (file) {
    const hasFailed = file.status === "failed";
    const name = formatInlineName(file.siteUrl ? fileLabel(file) : file.name);
    return (
      <PageHeader
        name={shellWords.pages.explorer}
        tone={hasFailed ? "warn" : "ok"}
        summary={hasFailed ? statusText.failed(name) : statusText.notStored(name)}
        detail={file.problem}
      />
    );
  }
  return (
    <>
      <PageHeader
        name={shellWords.pages.explorer}
        summary={query.error ? statusText.lookupFailed : statusText.loading}
      />
      <Panel>
        <QueryStateView query={query} resourceName={words.fileNoun}>
          {() => null}
        </QueryStateView>
      </Panel>
    </>
  );
}
