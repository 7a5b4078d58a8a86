/** The Purges page: purge history and receipts. It also shows the receipt of any other kind of change. */

import { getRouteApi, useNavigate } from "@tanstack/react-router";
import { ApiError, type Receipt } from "@wcdn/client";
import { Download, Plus } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { downloadFile } from "@/ui/download";
import { PageHeader, type PageStatus } from "@/ui/page-header";
import { Columns, Panel } from "@/ui/panel";
import { StateView } from "@/ui/state-view";
import { parsePurgeEntry } from "./audit-entry";
import { ChangeDetails } from "./details";
import { PurgeDialog } from "./form";
import { PurgeList } from "./list";
import { useReceipt } from "./receipt";
import { receiptStatus } from "./status";
import { ReceiptTable } from "./table";
import { words } from "./words";

const route = getRouteApi("/purges");

export function Purges() {
  const { id: chosen } = route.useSearch();
  const navigate = useNavigate();
  const [isAsking, setAsking] = useState(false);
  const mayPurge = useCanCall("purge");
  const log = useApiList("listAudit", { action: "purge", outcome: "done" }, { every: 30 });
  const purges = useMemo(
    () => log.items?.map((entry) => ({ ...entry, asked: parsePurgeEntry(entry) })),
    [log.items],
  );
  const id = chosen ?? purges?.find(({ asked }) => asked.change)?.asked.change;
  const entry = purges?.find(({ asked }) => asked.change === id);
  const receipt = useReceipt(id);
  const said = purgesStatus(receipt, purges?.length === 0);
  const open = (id: string) => void navigate({ to: "/purges", search: (all) => ({ ...all, id }) });
  const data = id === undefined ? undefined : receipt.data;
  return (
    <>
      <PageHeader
        name={frame.pages.purges}
        {...said}
        actions={
          <>
            {data && (
              <Button onClick={() => downloadFile(receiptToBlob(data), `receipt-${id}.json`)}>
                <Download /> {words.download}
              </Button>
            )}
            {mayPurge && (
              <Button kind="main" onClick={() => setAsking(true)}>
                <Plus /> {words.new}
              </Button>
            )}
          </>
        }
      />
      {id === undefined ? (
        <PurgeList log={log} purges={purges} open={open} openId={undefined} />
      ) : (
        <Columns aside={<ChangeDetails id={id} change={data?.change} entry={entry} />}>
          <Panel title={words.receipt} note={words.receiptNote} className="max-xl:order-first">
            <StateView query={receipt} what={words.theReceipt}>
              {(receipt) => <ReceiptTable receipt={receipt} />}
            </StateView>
          </Panel>
          <PurgeList log={log} purges={purges} open={open} openId={id} />
        </Columns>
      )}
      {mayPurge && <PurgeDialog isOpen={isAsking} close={() => setAsking(false)} made={open} />}
    </>
  );
}

function purgesStatus({ data, error }: ReturnType<typeof useReceipt>, isNone: boolean): PageStatus {
  const { say } = words;
  if (data) return receiptStatus(data);
  if (error instanceof ApiError && error.status === 404)
    return { tone: "warn", sentence: say.unknown, detail: say.unknownDetail };
  return { tone: "ok", sentence: isNone ? say.none : say.latest };
}

const receiptToBlob = (receipt: Receipt) =>
  new Blob([JSON.stringify(receipt, null, 2), "\n"], { type: "application/json" });
