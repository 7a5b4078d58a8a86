/** The Webhooks page: outbound webhooks, their deliveries and inbound purge hooks. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import { Plus, Webhook as WebhookIcon } from "lucide-react";
import { useState } from "react";
import { useApiQuery } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { ListDetailLayout } from "@/ui/list-detail-layout";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, QueryStateView } from "@/ui/state-view";
import { DeliveriesPanel } from "./deliveries";
import { WebhookDetails } from "./details";
import { WebhookForm } from "./form";
import { PurgeHooksPanel } from "./hooks";
import { WebhookList } from "./list";
import { webhooksStatus } from "./status";
import { words } from "./words";

export function WebhooksPage() {
  const { id, delivery } = useSearch({ from: "/webhooks" });
  const navigate = useNavigate({ from: "/webhooks" });
  const [isCreating, setCreating] = useState(false);
  const list = useApiQuery("listWebhooks", {}, { pollSeconds: 10 });
  const canListHooks = useCanCall("listHooks");
  const items = list.data?.items;
  const pageStatus = items && webhooksStatus(items);
  // A link may identify the webhook by name instead of by ID.
  const selected = items?.find((webhook) => webhook.id === id || webhook.name === id);
  const open = (id?: string, delivery?: string) =>
    void navigate({ search: (search) => ({ ...search, id, delivery }), replace: true });
  return (
    <>
      <PageHeader
        name={shellWords.pages.webhooks}
        tone={pageStatus?.tone ?? "ok"}
        summary={pageStatus?.summary}
        detail={pageStatus?.detail}
        actions={
          <Button kind="primary" onClick={() => setCreating(true)}>
            <Plus /> {words.create}
          </Button>
        }
      />
      <ListDetailLayout
        openId={selected?.id}
        detail={
          selected && (
            <WebhookDetails
              key={selected.id}
              webhook={selected}
              close={() => open()}
              openDelivery={(delivery) => open(selected.id, delivery)}
            />
          )
        }
      >
        <Panel title={words.list} note={words.listNote}>
          <QueryStateView
            query={list}
            resourceName={words.webhooksNoun}
            empty={({ items }) =>
              items.length === 0 && (
                <EmptyState
                  icon={WebhookIcon}
                  title={words.none}
                  command="wcdn webhooks create cms https://cms.example.com/wcdn --event 'file.*' --vault photos"
                >
                  {words.noneDetail}
                </EmptyState>
              )
            }
          >
            {({ items }) => (
              <WebhookList
                items={items}
                openId={selected?.id}
                open={({ id }) => open(id === selected?.id ? undefined : id)}
              />
            )}
          </QueryStateView>
        </Panel>
        {selected && (
          <DeliveriesPanel
            key={selected.id}
            webhook={selected.id}
            openId={delivery}
            open={(delivery) => open(selected.id, delivery)}
          />
        )}
        {canListHooks && <PurgeHooksPanel />}
      </ListDetailLayout>
      {isCreating && <WebhookForm close={() => setCreating(false)} onCreated={open} />}
    </>
  );
}
