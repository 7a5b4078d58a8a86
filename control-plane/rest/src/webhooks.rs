//! REST handlers for webhooks, their deliveries, and custom events.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header::LOCATION};
use wcdn_core::{auth::Operation, refusal::Refusal};
use wcdn_json::{
    Page,
    webhooks::{
        CreatedWebhook, Delivery, NewEvent, NewWebhook, SecretRotation, SentEvent, Webhook,
        WebhookPatch, WebhookSecret,
    },
};
use wcdn_proto::pb::admin::v1::{self as admin, DeliveryState};

use crate::server::{
    error::Problem, etags, id::Id, paths::HOME, read, read::list_query, request::ApiCall,
};

/// List webhooks
#[utoipa::path(get, path = "/webhooks", tag = "webhooks", operation_id = "listWebhooks",
    responses((status = 200, body = Page<Webhook>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<Webhook>>, Problem> {
    let caller = call.admit(Operation::ListWebhooks).await?;
    let request = admin::ListWebhooksRequest {};
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.webhooks, String::new())))
}

/// Create a webhook
///
/// WCDN sends events to the webhook's URL as POST requests, signed according to the Standard Webhooks specification.
/// Save the webhook's signing secret, because it cannot be retrieved later.
#[utoipa::path(post, path = "/webhooks", tag = "webhooks", operation_id = "createWebhook",
    request_body = NewWebhook,
    responses((status = 201, body = CreatedWebhook, headers(("location" = String)))))]
pub(crate) async fn create(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::CreateWebhook).await?;
    let params: NewWebhook = read::json(&call.head, body, read::BODY).await?;
    let created: CreatedWebhook =
        call.services.run(&caller, admin::CreateWebhookRequest::from(params)).await?.into();
    let id = created.webhook.as_ref().map_or("", |webhook| webhook.id.as_str());
    let location = [(LOCATION, format!("{HOME}/webhooks/{id}"))];
    Ok((StatusCode::CREATED, location, Json(created)).into_response())
}

/// Get a webhook
#[utoipa::path(get, path = "/webhooks/{id}", tag = "webhooks", operation_id = "getWebhook",
    params(("id" = String, Path, description = "Webhook ID or name.")),
    responses((status = 200, body = Webhook, headers(("etag" = String)))))]
pub(crate) async fn get(call: ApiCall, webhook: Id) -> Result<Response, Problem> {
    let caller = call.admit(Operation::GetWebhook).await?;
    let request = admin::GetWebhookRequest { webhook: webhook.read()? };
    let webhook = call.services.run(&caller, request).await?.webhook.unwrap_or_default();
    Ok(etags::tagged(webhook.revision, Json(Webhook::from(webhook))))
}

/// Update a webhook
///
/// Omitted fields are unchanged (RFC 7396). Enabling a disabled webhook resumes its pending deliveries.
#[utoipa::path(patch, path = "/webhooks/{id}", tag = "webhooks", operation_id = "updateWebhook",
    params(("id" = String, Path, description = "Webhook ID or name."),
        ("If-Match" = Option<String>, Header, description = "Only apply the request if the webhook's current ETag is one of these ETags. Use * to match any ETag.")),
    request_body = WebhookPatch,
    responses((status = 200, body = Webhook, headers(("etag" = String)))))]
pub(crate) async fn update(call: ApiCall, webhook: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::UpdateWebhook).await?;
    let webhook = webhook.read()?;
    let revisions = etags::if_match_is_sent(&call.head.headers)?.into_wire();
    let patch: WebhookPatch = read::json(&call.head, body, read::BODY).await?;
    let changed = call.services.run(&caller, patch.into_request(webhook, revisions)).await?;
    let webhook = changed.webhook.unwrap_or_default();
    Ok(etags::tagged(webhook.revision, Json(Webhook::from(webhook))))
}

/// Delete a webhook
#[utoipa::path(delete, path = "/webhooks/{id}", tag = "webhooks", operation_id = "deleteWebhook",
    params(("id" = String, Path, description = "Webhook ID or name.")),
    responses((status = 204)))]
pub(crate) async fn delete(call: ApiCall, webhook: Id) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::DeleteWebhook).await?;
    let request = admin::DeleteWebhookRequest { webhook: webhook.read()? };
    call.services.run(&caller, request).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Rotate a webhook's signing secret
///
/// The new secret is only returned in this response. During a grace period, deliveries are signed with both the old and
/// the new secret.
#[utoipa::path(post, path = "/webhooks/{id}/rotate", tag = "webhooks",
    operation_id = "rotateWebhookSecret",
    params(("id" = String, Path, description = "Webhook ID or name.")),
    request_body(content = Option<SecretRotation>),
    responses((status = 200, body = WebhookSecret)))]
pub(crate) async fn rotate(
    call: ApiCall,
    webhook: Id,
    body: Body,
) -> Result<Json<WebhookSecret>, Problem> {
    let caller = call.admit(Operation::RotateWebhookSecret).await?;
    let webhook = webhook.read()?;
    let params: SecretRotation = read::json_or_nothing(&call.head, body).await?;
    let request = params.into_request(webhook)?;
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Test a webhook
///
/// Sends a "test" event to the webhook and returns the result.
#[utoipa::path(post, path = "/webhooks/{id}/test", tag = "webhooks", operation_id = "testWebhook",
    params(("id" = String, Path, description = "Webhook ID or name.")),
    responses((status = 200, body = Delivery)))]
pub(crate) async fn test(call: ApiCall, webhook: Id) -> Result<Json<Delivery>, Problem> {
    let caller = call.admit(Operation::TestWebhook).await?;
    let request = admin::TestWebhookRequest { webhook: webhook.read()? };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.delivery.unwrap_or_default().into()))
}

list_query! {
    /// Query parameters for listing deliveries.
    pub(crate) struct DeliveriesQuery {
        /// Filter by delivery state: "waiting", "delivered" or "failed". Default: all states.
        #[serde(default)]
        #[param(required = false)]
        progress: String,
    }
}

/// List webhook deliveries
///
/// Returns deliveries, newest first. Deliveries are kept for 30 days.
#[utoipa::path(get, path = "/webhooks/{id}/deliveries", tag = "webhooks",
    operation_id = "listDeliveries",
    params(("id" = String, Path, description = "Webhook ID or name."), DeliveriesQuery),
    responses((status = 200, body = Page<Delivery>)))]
pub(crate) async fn deliveries(
    call: ApiCall,
    webhook: Id,
) -> Result<Json<Page<Delivery>>, Problem> {
    let (caller, query) = call.admit_asking::<DeliveriesQuery>(Operation::ListDeliveries).await?;
    let state = match query.progress.as_str() {
        "" => DeliveryState::Unspecified,
        "waiting" => DeliveryState::Waiting,
        "delivered" => DeliveryState::Delivered,
        "failed" => DeliveryState::Failed,
        _ => {
            let problem = "is invalid; use waiting, delivered or failed";
            return Err(Refusal::invalid("progress", problem).into());
        }
    };
    let request = admin::ListDeliveriesRequest {
        webhook: webhook.read()?,
        state: state.into(),
        page_size: query.limit.0,
        page_token: query.cursor,
    };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.deliveries, list.next_page_token)))
}

/// Resend a webhook delivery
///
/// Queues the delivery again with the same ID, so the receiver can detect duplicates. To see whether the resent
/// delivery succeeded, call `GET /webhooks/{id}/deliveries`.
#[utoipa::path(post, path = "/deliveries/{id}/resend", tag = "webhooks",
    operation_id = "resendDelivery",
    params(("id" = String, Path, description = "Delivery ID.")),
    responses((status = 202, body = Delivery)))]
pub(crate) async fn resend(call: ApiCall, id: Id) -> Result<Response, Problem> {
    let caller = call.admit(Operation::ResendDelivery).await?;
    let request = admin::ResendDeliveryRequest { id: id.read()? };
    let sent = call.services.run(&caller, request).await?;
    let delivery = Delivery::from(sent.delivery.unwrap_or_default());
    Ok((StatusCode::ACCEPTED, Json(delivery)).into_response())
}

/// Send a custom event to webhooks
#[utoipa::path(post, path = "/custom-events", tag = "webhooks", operation_id = "sendEvent",
    request_body = NewEvent,
    responses((status = 202, body = SentEvent)))]
pub(crate) async fn send_event(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::SendEvent).await?;
    let event: NewEvent = read::json(&call.head, body, read::BODY).await?;
    let sent = call.services.run(&caller, admin::SendEventRequest::from(event)).await?;
    let response = Json(SentEvent { webhooks: sent.webhooks });
    Ok((StatusCode::ACCEPTED, response).into_response())
}
