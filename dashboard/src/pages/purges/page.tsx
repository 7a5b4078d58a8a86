/** The Purges page: purge history and receipts. It also shows the receipt of any other kind of change. */

import { getRouteApi, useNavigate } from "@tanstack/react-router";
import { ApiError, type Receipt } from "@wcdn/client";
import { Download, Plus } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { downloadFile } from "@/ui/download";
import { PageHeader, type PageStatus } from "@/ui/page-header";
import { Panel, TwoColumnLayout } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { parsePurgeEntry } from "./audit-entry";
import { CacheChangeDetails } from "./details";
import { PurgeDialog } from "./form";
import { NoHistoryPanel, PurgeList } from "./list";
import { useReceipt } from "./receipt";
import { receiptStatus } from "./status";
import { ReceiptTable } from "./table";
import { words } from "./words";

const route = getRouteApi("/purges");

export function PurgesPage() {
  const { id: selected } = route.useSearch();
  const navigate = useNavigate();
  const [isFormOpen, setFormOpen] = useState(false);
  const canPurge = useCanCall("purge");
  const canAudit = useCanCall("listAudit");
  const log = useApiList(
    "listAudit",
    { action: "purge", outcome: "done" },
    { pollSeconds: 30, enabled: canAudit },
  );
  const purges = useMemo(
    () => log.items?.map((entry) => ({ ...entry, purge: parsePurgeEntry(entry) })),
    [log.items],
  );
  const id = selected ?? purges?.find(({ purge }) => purge.change)?.purge.change;
  const entry = purges?.find(({ purge }) => purge.change === id);
  const receipt = useReceipt(id);
  const pageStatus = purgesStatus(receipt, purges?.length === 0, canAudit);
  const open = (id: string) => void navigate({ to: "/purges", search: (all) => ({ ...all, id }) });
  const data = id === undefined ? undefined : receipt.data;
  const history = canAudit && <PurgeList log={log} purges={purges} open={open} openId={id} />;
  return (
    <>
      <PageHeader
        name={shellWords.pages.purges}
        {...pageStatus}
        actions={
          <>
            {data && (
              <Button
                onClick={() => downloadFile(receiptToJsonDownload(data), `receipt-${id}.json`)}
              >
                <Download /> {words.download}
              </Button>
            )}
            {canPurge && (
              <Button kind="primary" onClick={() => setFormOpen(true)}>
                <Plus /> {words.new}
              </Button>
            )}
          </>
        }
      />
      {id === undefined ? (
        history || <NoHistoryPanel canPurge={canPurge} />
      ) : (
        <TwoColumnLayout aside={<CacheChangeDetails id={id} change={data?.change} entry={entry} />}>
          <Panel title={words.receipt} note={words.receiptNote} className="max-xl:order-first">
            <QueryStateView query={receipt} resourceName={words.receiptNoun}>
              {(receipt) => <ReceiptTable receipt={receipt} />}
            </QueryStateView>
          </Panel>
          {history}
        </TwoColumnLayout>
      )}
      {canPurge && (
        <PurgeDialog isOpen={isFormOpen} close={() => setFormOpen(false)} onCreated={open} />
      )}
    </>
  );
}

function purgesStatus(
  { data, error }: ReturnType<typeof useReceipt>,
  isEmpty: boolean,
  canAudit: boolean,
): PageStatus {
  const { statusText } = words;
  if (data) return receiptStatus(data);
  if (error instanceof ApiError && error.status === 404)
    return { tone: "warn", summary: statusText.unknown, detail: statusText.unknownDetail };
  if (!canAudit) return { tone: "ok", summary: statusText.noHistory };
  return { tone: "ok", summary: isEmpty ? statusText.none : statusText.latest };
}

const receiptToJsonDownload = (receipt: Receipt) =>
  new Blob([JSON.stringify(receipt, null, 2), "\n"], { type: "application/json" });
