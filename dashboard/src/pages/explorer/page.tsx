/** The Explorer page: identifies an ID, URL or name, and shows its cache status and actions. */

import { getRouteApi, Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { isUrl } from "@/shell/recognise";
import { words as shellWords } from "@/shell/words";
import { buttonVariants } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { BlobLookupView } from "./blob";
import { CidLookupView } from "./cid";
import { FileLookupView } from "./file";
import { LookupForm } from "./find";
import { MatchingFiles } from "./matches";
import { type LookupTarget, objectPath, parseLookupTarget } from "./target";
import { UrlLookupView } from "./url";
import { words } from "./words";

const route = getRouteApi("/explorer");

export function ExplorerPage() {
  const { id: text = "" } = route.useSearch();
  const url = isUrl(text) ? text.trim() : objectPath(text);
  return (
    // The result renders the page header, which is displayed above the search form.
    <div className="contents [&>header]:-order-1">
      <LookupForm key={`find ${text}`} text={text} />
      {/* Remount per search, so that the previous blob is not shown while this one loads. */}
      {url ? (
        <UrlLookupView key={text} url={url} render={(target) => <LookupResult target={target} />} />
      ) : (
        <LookupResult key={text} target={parseLookupTarget(text)} />
      )}
    </div>
  );
}

const { statusText } = words;

function LookupResult({ target }: { target: LookupTarget }): ReactNode {
  const name = shellWords.pages.explorer;
  switch (target.kind) {
    case "nothing":
      return <PageHeader name={name} summary={statusText.start} detail={statusText.startDetail} />;
    case "blob":
    case "patch":
      return <BlobLookupView id={target.id} isPatch={target.kind === "patch"} />;
    case "cid":
      return <CidLookupView cid={target.id} />;
    case "file":
      return <FileLookupView id={target.id} />;
    case "words":
      return <MatchingFiles text={target.text} />;
    case "change": {
      const open = (
        <Link
          to="/purges"
          search={{ id: target.id }}
          className={buttonVariants({ kind: "primary" })}
        >
          {words.openReceipt}
        </Link>
      );
      return <PageHeader name={name} summary={statusText.change} actions={open} />;
    }
    case "request": {
      const open = (
        <Link
          to="/audit"
          search={{ requestId: target.id }}
          className={buttonVariants({ kind: "primary" })}
        >
          {words.openAudit}
        </Link>
      );
      return <PageHeader name={name} summary={statusText.request} actions={open} />;
    }
  }
}
