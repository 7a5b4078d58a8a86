//! Webhook deliveries: list, resend and test.

use std::time::Duration;

use serde_json::{json, value::to_raw_value};
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    now_ms,
    webhooks::model::{
        AttemptRecord, Delivery, DeliveryId, DeliveryState, build_payload, events::TEST_EVENT,
    },
};

use super::{check_event_scopes, find};
use crate::{
    auth::Caller,
    ops::page::{PageBuilder, invalid_page_token_error},
    records::Records,
    refusal::Refusal,
    webhooks::WebhookSender,
};

/// Timeout of a test delivery, for which the caller waits.
const TEST_DELIVERY_TIMEOUT: Duration = Duration::from_secs(8);

/// Sends a test message immediately, bypassing the queue. Works for disabled webhooks too.
pub async fn send_test_delivery(
    records: &Records,
    sender: &WebhookSender,
    caller: &Caller,
    request: admin::TestWebhookRequest,
) -> Result<admin::TestWebhookResponse, Refusal> {
    let webhook = find(records, caller, &request.webhook).await?;
    let now = now_ms();
    let data = json!({"webhook": webhook.name, "by": caller.key.name});
    let data = to_raw_value(&data).expect("texts are JSON");
    let delivery = Delivery {
        id: DeliveryId::new(now),
        webhook: webhook.id.clone(),
        kind: TEST_EVENT.to_owned(),
        subject: String::new(),
        state: DeliveryState::Waiting,
        attempts: 0,
        created_at_ms: now,
        next_attempt_at_ms: 0,
        body: build_payload(TEST_EVENT, now, &data),
        last_attempt: AttemptRecord::default(),
    };
    let (last_attempt, _) = Box::pin(sender.send(&webhook, &delivery, TEST_DELIVERY_TIMEOUT)).await;
    let state = match last_attempt.problem.is_empty() {
        true => DeliveryState::Delivered,
        false => DeliveryState::Failed,
    };
    let delivery = Delivery { state, attempts: 1, last_attempt, ..delivery };
    // The message was sent, so failing to record it is not an error.
    if let Err(error) = records.store.record_unqueued_delivery(&delivery).await {
        tracing::warn!(
            error = &error as &dyn std::error::Error,
            "cannot record a webhook test delivery"
        );
    }
    Ok(admin::TestWebhookResponse { delivery: Some(delivery.to_wire()) })
}

pub async fn list(
    records: &Records,
    caller: &Caller,
    request: admin::ListDeliveriesRequest,
) -> Result<admin::ListDeliveriesResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    if !page.cursor().is_empty() && page.text_cursor()?.parse::<DeliveryId>().is_err() {
        return Err(invalid_page_token_error());
    }
    let invalid =
        || Refusal::invalid("state", "is invalid; use 1 (waiting), 2 (delivered) or 3 (failed)");
    let state = match request.state {
        0 => None,
        number => Some(DeliveryState::from_db_number(number.into()).ok_or_else(invalid)?),
    };
    let webhook = find(records, caller, &request.webhook).await?;
    check_event_scopes(caller, &webhook)?;
    while let Some(rows) = page.next_batch_size() {
        let before = page.text_cursor()?;
        let query = records.store.list_webhook_deliveries(&webhook.id, state, &before, rows);
        let deliveries = records.store.in_time(query).await?;
        page.extend(deliveries.iter().map(|it| (it.id.as_str().as_bytes().to_vec(), it.to_wire())));
    }
    let (deliveries, next_page_token) = page.finish();
    Ok(admin::ListDeliveriesResponse { deliveries, next_page_token })
}

/// Queues a delivery again. The control plane that runs the delivery job sends and records it like any other.
pub async fn resend(
    records: &Records,
    caller: &Caller,
    request: admin::ResendDeliveryRequest,
) -> Result<admin::ResendDeliveryResponse, Refusal> {
    let id: DeliveryId = request.id.parse().map_err(|()| Refusal::NoDelivery)?;
    let found = records.store.in_time(records.store.find_delivery(&id)).await?;
    let found = found.ok_or(Refusal::NoDelivery)?;
    let webhook = match find(records, caller, found.webhook.as_str()).await {
        Err(Refusal::NoWebhook { .. }) => return Err(Refusal::NoDelivery),
        webhook => webhook?,
    };
    check_event_scopes(caller, &webhook)?;
    records.store.schedule_redelivery(&id).await?;
    let delivery = records.store.in_time(records.store.find_delivery(&id)).await?;
    Ok(admin::ResendDeliveryResponse { delivery: delivery.as_ref().map(Delivery::to_wire) })
}
