/** The Explorer page: identifies an ID, URL or name, and shows its cache status and actions. */

import { getRouteApi, Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { words as shellWords } from "@/shell/words";
import { button } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { ExploredBlob } from "./blob";
import { ExploredCid } from "./cid";
import { ExploredFile } from "./file";
import { LookupForm } from "./find";
import { Matches } from "./matches";
import { type Target, targetOf } from "./target";
import { words } from "./words";

const route = getRouteApi("/explorer");

export function Explorer() {
  const { id: text = "" } = route.useSearch();
  return (
    // The result renders the page header, which is displayed above the search form.
    <div className="contents [&>header]:-order-1">
      <LookupForm key={`find ${text}`} text={text} />
      {/* Remount per search, so that the previous blob is not shown while this one loads. */}
      <LookupResult key={text} target={targetOf(text)} />
    </div>
  );
}

const { statusText } = words;

function LookupResult({ target }: { target: Target }): ReactNode {
  const name = shellWords.pages.explorer;
  switch (target.kind) {
    case "nothing":
      return <PageHeader name={name} summary={statusText.start} detail={statusText.startDetail} />;
    case "blob":
    case "patch":
      return <ExploredBlob id={target.id} isPatch={target.kind === "patch"} />;
    case "cid":
      return <ExploredCid cid={target.id} />;
    case "file":
      return <ExploredFile id={target.id} />;
    case "words":
      return <Matches text={target.text} />;
    case "change": {
      const open = (
        <Link to="/purges" search={{ id: target.id }} className={button({ kind: "primary" })}>
          {words.openReceipt}
        </Link>
      );
      return <PageHeader name={name} summary={statusText.change} actions={open} />;
    }
    case "request": {
      const open = (
        <Link to="/audit" search={{ requestId: target.id }} className={button({ kind: "primary" })}>
          {words.openAudit}
        </Link>
      );
      return <PageHeader name={name} summary={statusText.request} actions={open} />;
    }
  }
}
