/** The Audit log page: entries, filters, export and verification. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { AuditEntry } from "@wcdn/client";
import { ScrollText } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList } from "@/api/calls";
import { useTimeZone } from "@/format/times";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { DataTable } from "@/ui/data-table";
import { ListDetailLayout } from "@/ui/list-detail-layout";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { COLUMNS } from "./columns";
import { EntryPanel } from "./entry-panel";
import { AuditExportMenu } from "./export";
import { isFiltered, toAuditParams } from "./filter";
import { AuditFilterBar } from "./filters";
import { auditStatus } from "./status";
import { collectTargetNamesById } from "./target";
import { TargetNamesContext } from "./target-name";
import { VerifyChainDialog } from "./verify";
import { words } from "./words";

const getId = ({ seq }: AuditEntry) => String(seq);

export function AuditPage() {
  const { region: _region, range: _range, entry, ...filter } = useSearch({ from: "/audit" });
  const navigate = useNavigate({ from: "/audit" });
  const [isVerifying, setVerifying] = useState(false);
  const [verified, setVerified] = useState<number>();
  const { zone } = useTimeZone();
  const list = useApiList("listAudit", toAuditParams(filter, zone), { pollSeconds: 10 });
  const context = { isFiltered: isFiltered(filter), hasMore: list.hasNextPage, verified };
  const pageStatus = list.items && auditStatus({ ...context, entries: list.items });
  const names = useMemo(() => collectTargetNamesById(list.items ?? []), [list.items]);
  const selected = list.items?.find((candidate) => getId(candidate) === entry);
  const show = (change: Partial<typeof filter> & { entry?: string | undefined }) =>
    void navigate({ search: (search) => ({ ...search, ...change }), replace: true });
  return (
    <TargetNamesContext value={names}>
      <PageHeader
        name={shellWords.pages.audit}
        tone={pageStatus?.tone ?? "ok"}
        summary={pageStatus?.summary}
        detail={pageStatus?.detail}
        actions={
          <>
            <AuditExportMenu filter={filter} />
            <Button kind="primary" onClick={() => setVerifying(true)}>
              {words.verify.open}
            </Button>
          </>
        }
      />
      <ListDetailLayout
        openId={selected && getId(selected)}
        detail={
          selected && <EntryPanel entry={selected} close={() => show({ entry: undefined })} />
        }
      >
        <Panel title={words.list}>
          <AuditFilterBar value={filter} onChange={show} />
          <QueryStateView
            query={{ ...list, data: list.items }}
            resourceName={words.logNoun}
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
                getId={getId}
                open={(candidate) =>
                  show({ entry: getId(candidate) === entry ? undefined : getId(candidate) })
                }
                openId={entry}
                pagination={list}
              />
            )}
          </QueryStateView>
        </Panel>
      </ListDetailLayout>
      {isVerifying && (
        <VerifyChainDialog close={() => setVerifying(false)} onVerified={setVerified} />
      )}
    </TargetNamesContext>
  );
}
