//! `wcdn webhooks`: manages and tests webhooks, and lists their deliveries.

use serde::Serialize;
use serde_json::{Value, value::to_raw_value};
use tonic_types::FieldViolation;
use wcdn_json::webhooks as json;
use wcdn_proto::pb::admin::v1::{
    CreateWebhookRequest, DeleteWebhookRequest, Delivery, DeliveryState, GetWebhookRequest,
    ListDeliveriesRequest, ListWebhooksRequest, ResendDeliveryRequest, RotateWebhookSecretRequest,
    SendEventRequest, TestWebhookRequest, UpdateWebhookRequest, Webhook, WebhookEvents,
};

use super::site_option;
use crate::{
    args::{DeliveryStateArg, EventFilterArgs, WebhooksArgs, WebhooksCommand},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::{Cell, Table, Tone},
    text::{self, NOTHING},
};

const WEBHOOK_LABEL: &str = "the webhook";
const DELIVERY_LABEL: &str = "the delivery";

#[derive(Debug, Serialize)]
struct WebhookListJson {
    webhooks: Vec<json::Webhook>,
}

#[derive(Debug, Serialize)]
struct DeliveryListJson {
    deliveries: Vec<json::Delivery>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    mut args: WebhooksArgs,
) -> Result<CommandOutcome, Failure> {
    use WebhooksCommand as C;
    if let Some(C::Create { wanted, .. } | C::Set { wanted, .. }) = &mut args.command {
        for site in std::mem::take(&mut wanted.sites) {
            let vault = site_option::vault_of(client, Some(site)).await?;
            wanted.vaults.extend(vault);
        }
        if wanted.any_event {
            wanted.events.push("*".to_owned());
        }
    }
    match args.command {
        None | Some(C::List) => list(client, output).await,
        Some(C::Create { name, url, wanted: filters }) => {
            let EventFilterArgs { events, vaults, any_vault: all_vaults, .. } = filters;
            let request = CreateWebhookRequest { name, url, events, vaults, all_vaults };
            create(client, output, request).await
        }
        Some(C::Show { webhook }) => {
            let rpc = async |admin: &mut Admin, request| admin.webhooks.get_webhook(request).await;
            let response = client.call(WEBHOOK_LABEL, GetWebhookRequest { webhook }, rpc).await?;
            print_webhook(output, client.present(WEBHOOK_LABEL, response.webhook, "no webhook")?)
        }
        Some(C::Set { webhook, name, url, wanted: filters, enable, disable }) => {
            let list = |items: Vec<String>, is_any: bool| {
                (is_any || !items.is_empty()).then_some(WebhookEvents { items })
            };
            let request = UpdateWebhookRequest {
                webhook,
                name,
                url,
                events: list(filters.events, false),
                vaults: list(filters.vaults, filters.any_vault),
                enabled: (enable || disable).then_some(enable),
                all_vaults: filters.any_vault,
                revisions: Vec::new(),
            };
            let rpc =
                async |admin: &mut Admin, request| admin.webhooks.update_webhook(request).await;
            let response = client.call(WEBHOOK_LABEL, request, rpc).await?;
            print_webhook(output, client.present(WEBHOOK_LABEL, response.webhook, "no webhook")?)
        }
        Some(C::Delete { webhook }) => {
            let rpc =
                async |admin: &mut Admin, request| admin.webhooks.delete_webhook(request).await;
            client.call(WEBHOOK_LABEL, DeleteWebhookRequest { webhook }, rpc).await?;
            output.remark("webhook deleted")?;
            Ok(CommandOutcome::Done)
        }
        Some(C::Rotate { webhook, grace }) => {
            let grace_ms = grace.map(|grace| text::millis(grace.duration()));
            rotate_secret(client, output, RotateWebhookSecretRequest { webhook, grace_ms }).await
        }
        Some(C::Test { webhook }) => {
            send_test_event(client, output, TestWebhookRequest { webhook }).await
        }
        Some(C::Deliveries { webhook, state, limit }) => {
            let state = state.map_or(DeliveryState::Unspecified, DeliveryState::from).into();
            print_deliveries(output, fetch_deliveries(client, &webhook, state, limit).await?)
        }
        Some(C::Resend { id }) => {
            let rpc =
                async |admin: &mut Admin, request| admin.webhooks.resend_delivery(request).await;
            let response = client.call(DELIVERY_LABEL, ResendDeliveryRequest { id }, rpc).await?;
            print_deliveries(
                output,
                vec![client.present(DELIVERY_LABEL, response.delivery, "no delivery")?],
            )
        }
        Some(C::Send { name, data, site, vault }) => {
            let rpc = async |admin: &mut Admin, request| admin.webhooks.send_event(request).await;
            let vault = site_option::vault_of(client, site).await?.or(vault).unwrap_or_default();
            let request = SendEventRequest { name, data, vault };
            let webhooks = client.call("the event", request, rpc).await?.webhooks;
            match output.is_json() {
                true => output.document(&json::SentEvent { webhooks })?,
                false => {
                    let count = text::count(webhooks.into(), "webhook");
                    output.line(&output.wording(format!("event queued for {count}"), count))?;
                }
            }
            Ok(CommandOutcome::Done)
        }
    }
}

/// Returns the latest deliveries. A page is also limited in bytes, so this can take several requests.
async fn fetch_deliveries(
    client: &mut Client,
    webhook: &str,
    state: i32,
    limit: u32,
) -> Result<Vec<Delivery>, Failure> {
    let (mut all, mut page_token) = (Vec::new(), String::new());
    while let Ok(page_size @ 1..) = u32::try_from((limit as usize).saturating_sub(all.len())) {
        let request =
            ListDeliveriesRequest { webhook: webhook.to_owned(), state, page_size, page_token };
        let rpc = async |admin: &mut Admin, request| admin.webhooks.list_deliveries(request).await;
        let page = client.call("the delivery list", request, rpc).await?;
        all.extend(page.deliveries);
        page_token = page.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    Ok(all)
}

async fn list(client: &mut Client, output: &Output) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.webhooks.list_webhooks(request).await;
    let response = client.call("the list of webhooks", ListWebhooksRequest {}, rpc).await?;
    let webhooks: Vec<_> = response.webhooks.into_iter().map(json::Webhook::from).collect();
    if output.is_json() {
        output.document(&WebhookListJson { webhooks })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["NAME", "STATE", "PENDING", "LAST SUCCESS", "EVENTS", "URL"]);
    for webhook in &webhooks {
        let events = webhook.events.join(" ");
        let events = if events.is_empty() { "all" } else { &events };
        let last = webhook.last_success_at.as_deref().unwrap_or(NOTHING);
        table.row([
            (&webhook.name).into(),
            webhook_state_cell(output, webhook),
            webhook.waiting.to_string().into(),
            last.into(),
            events.into(),
            (&webhook.url).into(),
        ]);
    }
    output.table(&table)?;
    if webhooks.is_empty() {
        output.remark("no webhooks found")?;
    }
    Ok(CommandOutcome::Done)
}

async fn create(
    client: &mut Client,
    output: &Output,
    req: CreateWebhookRequest,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.webhooks.create_webhook(request).await;
    let has_no_events = req.events.is_empty();
    let has_no_vaults = req.vaults.is_empty();
    let response = client.call(WEBHOOK_LABEL, req, rpc).await.map_err(|failure| {
        failure.reword_violations(|it| match it.field.as_str() {
            "events" if has_no_events => Some(FieldViolation::new(
                "--event",
                "is required, such as --event 'file.*'; to send all event types, pass --any-event",
            )),
            "vaults" if has_no_vaults => Some(FieldViolation::new(
                "--vault or --site",
                "is required; to send the events of every vault, pass --any-vault",
            )),
            _ => None,
        })
    })?;
    if output.is_json() {
        output.document(&json::CreatedWebhook::from(response))?;
        return Ok(CommandOutcome::Done);
    }
    print_secret(output, &response.secret)
}

async fn rotate_secret(
    client: &mut Client,
    output: &Output,
    req: RotateWebhookSecretRequest,
) -> Result<CommandOutcome, Failure> {
    let rpc =
        async |admin: &mut Admin, request| admin.webhooks.rotate_webhook_secret(request).await;
    let response = client.call("the secret", req, rpc).await?;
    if output.is_json() {
        output.document(&json::WebhookSecret::from(response))?;
        return Ok(CommandOutcome::Done);
    }
    print_secret(output, &response.secret)
}

fn print_secret(output: &Output, secret: &str) -> Result<CommandOutcome, Failure> {
    output.line(&text::plain(secret))?;
    output
        .remark("save this signing secret now to verify deliveries; it will not be shown again")?;
    Ok(CommandOutcome::Done)
}

async fn send_test_event(
    client: &mut Client,
    output: &Output,
    req: TestWebhookRequest,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.webhooks.test_webhook(request).await;
    let response = client.call(WEBHOOK_LABEL, req, rpc).await?;
    let delivery = client.present(WEBHOOK_LABEL, response.delivery, "no delivery")?;
    let is_delivered = delivery.state() == DeliveryState::Delivered;
    print_deliveries(output, vec![delivery])?;
    Ok(if is_delivered { CommandOutcome::Done } else { CommandOutcome::Incomplete })
}

fn print_webhook(output: &Output, webhook: Webhook) -> Result<CommandOutcome, Failure> {
    let webhook = json::Webhook::from(webhook);
    if output.is_json() {
        output.document(&webhook)?;
        return Ok(CommandOutcome::Done);
    }
    let list = |items: &[String]| match items {
        [] => "all".to_owned(),
        items => items.join(" "),
    };
    let or_nothing = |text: &Option<String>| text.as_deref().unwrap_or(NOTHING).to_owned();
    let state = if webhook.enabled { "enabled" } else { "disabled" };
    for (label, value) in [
        ("id", webhook.id.clone()),
        ("name", webhook.name.clone()),
        ("url", webhook.url.clone()),
        ("state", state.to_owned()),
        (output.wording("error", "problem"), or_nothing(&webhook.disabled_reason)),
        ("events", list(&webhook.events)),
        ("vaults", list(&webhook.vaults)),
        (output.wording("pending", "waiting"), webhook.waiting.to_string()),
        ("last success", or_nothing(&webhook.last_success_at)),
        ("failures", webhook.failures.to_string()),
        ("created", or_nothing(&webhook.created_at)),
        ("created by", webhook.created_by.clone()),
    ] {
        output.line(&text::plain(&format!("{label:<15} {value}")))?;
    }
    Ok(CommandOutcome::Done)
}

fn print_deliveries(output: &Output, deliveries: Vec<Delivery>) -> Result<CommandOutcome, Failure> {
    let deliveries: Vec<_> = deliveries.into_iter().map(delivery_to_json).collect();
    if output.is_json() {
        output.document(&DeliveryListJson { deliveries })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table =
        Table::new(["ID", "EVENT", "STATE", "ATTEMPTS", "LAST ATTEMPT", "DURATION", "ERROR"]);
    for delivery in &deliveries {
        let tone = match delivery.state.as_str() {
            "delivered" => Tone::Good,
            "failed" => Tone::Bad,
            _ => Tone::Doubtful,
        };
        table.row([
            (&delivery.id).into(),
            (&delivery.event).into(),
            Cell::toned(&delivery.state, tone),
            delivery.tries.to_string().into(),
            delivery.tried_at.as_deref().unwrap_or(NOTHING).into(),
            format!("{} ms", delivery.took_ms).into(),
            delivery.problem.as_deref().unwrap_or(NOTHING).into(),
        ]);
    }
    output.table(&table)?;
    if deliveries.is_empty() {
        output.remark("no deliveries found")?;
    }
    Ok(CommandOutcome::Done)
}

fn webhook_state_cell(output: &Output, webhook: &json::Webhook) -> Cell {
    match (webhook.enabled, webhook.failures) {
        (false, _) => Cell::toned("disabled", Tone::Bad),
        (true, 0) => Cell::toned(output.wording("active", "good"), Tone::Good),
        (true, _) => Cell::toned("failing", Tone::Doubtful),
    }
}

impl From<DeliveryStateArg> for DeliveryState {
    fn from(arg: DeliveryStateArg) -> Self {
        match arg {
            DeliveryStateArg::Waiting => Self::Waiting,
            DeliveryStateArg::Delivered => Self::Delivered,
            DeliveryStateArg::Failed => Self::Failed,
        }
    }
}

/// Differs from REST: the body is compacted to fit on one line, and an unrecognized state is "unknown".
fn delivery_to_json(delivery: Delivery) -> json::Delivery {
    let body = serde_json::from_str(&delivery.body).and_then(|body: Value| to_raw_value(&body));
    let mut document = json::Delivery { body: body.ok(), ..delivery.into() };
    text::rename_unspecified(&mut document.state);
    document
}
