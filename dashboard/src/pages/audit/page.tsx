/** The Audit log page: entries, filters, export and verification. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { AuditEntry } from "@wcdn/client";
import { ScrollText } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList } from "@/api/calls";
import { useZone } from "@/format/times";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { DataTable } from "@/ui/data-table";
import { ListDetailLayout } from "@/ui/list-detail-layout";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { COLUMNS } from "./columns";
import { EntryPanel } from "./entry-panel";
import { Export } from "./export";
import { isFiltered, toAuditParams } from "./filter";
import { Filters } from "./filters";
import { auditStatus } from "./status";
import { recordedNames } from "./target";
import { RecordedNames } from "./target-name";
import { Verify } from "./verify";
import { words } from "./words";

const idOf = ({ seq }: AuditEntry) => String(seq);

export function Audit() {
  const { region: _region, range: _range, entry, ...filter } = useSearch({ from: "/audit" });
  const navigate = useNavigate({ from: "/audit" });
  const [isVerifying, setVerifying] = useState(false);
  const [verified, setVerified] = useState<number>();
  const { zone } = useZone();
  const list = useApiList("listAudit", toAuditParams(filter, zone), { every: 10 });
  const known = { isFiltered: isFiltered(filter), hasMore: list.hasNextPage, verified };
  const said = list.items && auditStatus({ ...known, entries: list.items });
  const names = useMemo(() => recordedNames(list.items ?? []), [list.items]);
  const opened = list.items?.find((it) => idOf(it) === entry);
  const show = (change: Partial<typeof filter> & { entry?: string | undefined }) =>
    void navigate({ search: (search) => ({ ...search, ...change }), replace: true });
  return (
    <RecordedNames value={names}>
      <PageHeader
        name={frame.pages.audit}
        tone={said?.tone ?? "ok"}
        sentence={said?.sentence}
        detail={said?.detail}
        actions={
          <>
            <Export filter={filter} />
            <Button kind="main" onClick={() => setVerifying(true)}>
              {words.verify.open}
            </Button>
          </>
        }
      />
      <ListDetailLayout
        openId={opened && idOf(opened)}
        one={opened && <EntryPanel of={opened} close={() => show({ entry: undefined })} />}
      >
        <Panel title={words.list}>
          <Filters value={filter} change={show} />
          <StateView
            query={{ ...list, data: list.items }}
            what={words.theLog}
            empty={(items) =>
              items.length === 0 && (
                <EmptyState icon={ScrollText} title={words.none}>
                  {words.noneDetail}
                </EmptyState>
              )
            }
          >
            {(items) => (
              <DataTable
                label={words.list}
                items={items}
                columns={COLUMNS}
                idOf={idOf}
                open={(it) => show({ entry: idOf(it) === entry ? undefined : idOf(it) })}
                openId={entry}
                more={list}
              />
            )}
          </StateView>
        </Panel>
      </ListDetailLayout>
      {isVerifying && <Verify close={() => setVerifying(false)} verified={setVerified} />}
    </RecordedNames>
  );
}
