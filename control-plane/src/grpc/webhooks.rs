//! The gRPC webhook service of `wcdn.admin.v1`, which delegates to `calls`.

use std::sync::Arc;

use tonic::Request;
use wcdn_proto::pb::admin::v1::{self as admin, webhook_service_server::WebhookService};

use super::response::{Answer, answer};
use crate::{calls::webhooks, services::Services};

/// Implementation of the webhook service.
#[derive(Debug)]
pub(super) struct Webhooks(pub(super) Arc<Services>);

#[tonic::async_trait]
impl WebhookService for Webhooks {
    async fn create_webhook(
        &self,
        request: Request<admin::CreateWebhookRequest>,
    ) -> Answer<admin::CreateWebhookResponse> {
        answer!(self, request, webhooks::create, records, sending)
    }

    async fn get_webhook(
        &self,
        request: Request<admin::GetWebhookRequest>,
    ) -> Answer<admin::GetWebhookResponse> {
        answer!(self, request, webhooks::get, records)
    }

    async fn list_webhooks(
        &self,
        request: Request<admin::ListWebhooksRequest>,
    ) -> Answer<admin::ListWebhooksResponse> {
        answer!(self, request, webhooks::list, records)
    }

    async fn update_webhook(
        &self,
        request: Request<admin::UpdateWebhookRequest>,
    ) -> Answer<admin::UpdateWebhookResponse> {
        answer!(self, request, webhooks::update, records, sending)
    }

    async fn delete_webhook(
        &self,
        request: Request<admin::DeleteWebhookRequest>,
    ) -> Answer<admin::DeleteWebhookResponse> {
        answer!(self, request, webhooks::delete, records)
    }

    async fn rotate_webhook_secret(
        &self,
        request: Request<admin::RotateWebhookSecretRequest>,
    ) -> Answer<admin::RotateWebhookSecretResponse> {
        answer!(self, request, webhooks::rotate, records, sending)
    }

    async fn test_webhook(
        &self,
        request: Request<admin::TestWebhookRequest>,
    ) -> Answer<admin::TestWebhookResponse> {
        answer!(self, request, webhooks::test, records, sending)
    }

    async fn list_deliveries(
        &self,
        request: Request<admin::ListDeliveriesRequest>,
    ) -> Answer<admin::ListDeliveriesResponse> {
        answer!(self, request, webhooks::list_deliveries, records)
    }

    async fn resend_delivery(
        &self,
        request: Request<admin::ResendDeliveryRequest>,
    ) -> Answer<admin::ResendDeliveryResponse> {
        answer!(self, request, webhooks::resend, records)
    }

    async fn send_event(
        &self,
        request: Request<admin::SendEventRequest>,
    ) -> Answer<admin::SendEventResponse> {
        answer!(self, request, webhooks::send_event, records, sending)
    }
}
