/** The Tenants page: each tenant's content and state. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { Tenant } from "@wcdn/client";
import { Building2, Plus } from "lucide-react";
import { useMemo, useState } from "react";
import { useApiList, useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { DataTable } from "@/ui/data-table";
import { ListDetailLayout } from "@/ui/list-detail-layout";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { tenantColumns } from "./columns";
import { CreateTenantDialog } from "./dialogs";
import { isAmbiguous, tenantsStatus } from "./status";
import { TenantPanel } from "./tenant-panel";
import { words } from "./words";

const getId = ({ name }: Tenant) => name;

export function TenantsPage() {
  const { name } = useSearch({ from: "/tenants" });
  const navigate = useNavigate({ from: "/tenants" });
  const [isCreating, setCreating] = useState(false);
  const canCreate = useCanCall("createTenant");
  const canReadUsage = useCanCall("getUsageSummary");
  const list = useApiList("listTenants", {}, { pollSeconds: 60 });
  const limits = useApiQuery("getUsageSummary", {}, { enabled: canReadUsage }).data?.limits;
  const columns = useMemo(() => tenantColumns(limits), [limits]);
  const status = list.items && !list.hasNextPage ? tenantsStatus(list.items, limits) : undefined;
  const show = (name?: string) =>
    void navigate({ search: (search) => ({ ...search, name }), replace: true });
  return (
    <>
      <PageHeader
        name={shellWords.pages.tenants}
        tone={status?.tone ?? "ok"}
        summary={status?.summary}
        detail={status?.detail}
        actions={
          canCreate && (
            <Button kind="primary" onClick={() => setCreating(true)}>
              <Plus /> {words.create.open}
            </Button>
          )
        }
      />
      <ListDetailLayout
        openId={name}
        detail={name && <TenantPanel key={name} name={name} close={() => show()} />}
      >
        <Panel title={words.list}>
          <QueryStateView
            query={{ ...list, data: list.items }}
            resourceName={words.listNoun}
            empty={(items) =>
              items.length === 0 && (
                <EmptyState
                  icon={Building2}
                  title={words.none}
                  {...(canCreate && { command: "wcdn tenants create NAME" })}
                >
                  {words.noneDetail}
                </EmptyState>
              )
            }
          >
            {(items) => (
              <DataTable
                label={words.list}
                items={items}
                columns={columns}
                getId={getId}
                needsAttention={isAmbiguous}
                open={(tenant) => show(tenant.name === name ? undefined : tenant.name)}
                openId={name}
                pagination={list}
              />
            )}
          </QueryStateView>
        </Panel>
      </ListDetailLayout>
      {isCreating && <CreateTenantDialog close={() => setCreating(false)} onCreated={show} />}
    </>
  );
}
