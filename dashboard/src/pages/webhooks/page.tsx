/** The Webhooks page: outbound webhooks, their deliveries and inbound purge hooks. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import type { MadeWebhook } from "@wcdn/client";
import { Plus, Webhook as WebhookIcon } from "lucide-react";
import { useState } from "react";
import { useApiQuery } from "@/api/calls";
import { inlineName } from "@/format/escape";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { ListDetailLayout } from "@/ui/list-detail-layout";
import { OneTimeSecretDialog } from "@/ui/one-time-secret";
import { PageHeader } from "@/ui/page-header";
import { Panel } from "@/ui/panel";
import { EmptyState, StateView } from "@/ui/state-view";
import { Deliveries } from "./deliveries";
import { WebhookDetails } from "./details";
import { WebhookForm } from "./form";
import { PurgeHooks } from "./hooks";
import { WebhookList } from "./list";
import { webhooksStatus } from "./status";
import { words } from "./words";

export function Webhooks() {
  const { id, delivery } = useSearch({ from: "/webhooks" });
  const navigate = useNavigate({ from: "/webhooks" });
  const [isMaking, setMaking] = useState(false);
  const [made, setMade] = useState<MadeWebhook>();
  const list = useApiQuery("listWebhooks", {}, { every: 10 });
  const items = list.data?.items;
  const said = items && webhooksStatus(items);
  // A link may identify the webhook by name instead of by ID.
  const opened = items?.find((it) => it.id === id || it.name === id);
  const open = (id?: string, delivery?: string) =>
    void navigate({ search: (search) => ({ ...search, id, delivery }), replace: true });
  return (
    <>
      <PageHeader
        name={frame.pages.webhooks}
        tone={said?.tone ?? "ok"}
        sentence={said?.sentence}
        detail={said?.detail}
        actions={
          <Button kind="main" onClick={() => setMaking(true)}>
            <Plus /> {words.make}
          </Button>
        }
      />
      <ListDetailLayout
        openId={opened?.id}
        one={
          opened && (
            <WebhookDetails
              key={opened.id}
              of={opened}
              close={() => open()}
              openDelivery={(delivery) => open(opened.id, delivery)}
            />
          )
        }
      >
        <Panel title={words.list} note={words.listNote}>
          <StateView
            query={list}
            what={words.theWebhooks}
            empty={({ items }) =>
              items.length === 0 && (
                <EmptyState
                  icon={WebhookIcon}
                  title={words.none}
                  line="wcdn webhooks create cms https://cms.example.com/wcdn"
                >
                  {words.noneDetail}
                </EmptyState>
              )
            }
          >
            {({ items }) => (
              <WebhookList
                items={items}
                openId={opened?.id}
                open={({ id }) => open(id === opened?.id ? undefined : id)}
              />
            )}
          </StateView>
        </Panel>
        {opened && (
          <Deliveries
            key={opened.id}
            webhook={opened.id}
            openId={delivery}
            open={(delivery) => open(opened.id, delivery)}
          />
        )}
        <PurgeHooks />
      </ListDetailLayout>
      {isMaking && (
        <WebhookForm
          close={() => setMaking(false)}
          made={(webhook) => {
            setMaking(false);
            setMade(webhook);
            open(webhook.webhook?.id);
          }}
        />
      )}
      {made && (
        <OneTimeSecretDialog
          title={words.once.title(inlineName(made.webhook?.name ?? ""))}
          secrets={[[words.once.secret, made.secret]]}
          stored={() => setMade(undefined)}
        >
          {words.once.why}
        </OneTimeSecretDialog>
      )}
    </>
  );
}
