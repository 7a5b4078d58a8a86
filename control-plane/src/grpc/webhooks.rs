//! The gRPC webhook service of `wcdn.admin.v1`, which delegates to `calls`.

use std::sync::Arc;

use tonic::Request;
use wcdn_proto::pb::admin::v1::{self as admin, webhook_service_server::WebhookService};

use super::response::{GrpcResult, answer};
use crate::{calls::webhooks, services::Services};

/// Implementation of the webhook service.
#[derive(Debug)]
pub(super) struct Webhooks(pub(super) Arc<Services>);

#[tonic::async_trait]
impl WebhookService for Webhooks {
    async fn create_webhook(
        &self,
        request: Request<admin::CreateWebhookRequest>,
    ) -> GrpcResult<admin::CreateWebhookResponse> {
        answer!(self, request, webhooks::create, records, webhook_sender)
    }

    async fn get_webhook(
        &self,
        request: Request<admin::GetWebhookRequest>,
    ) -> GrpcResult<admin::GetWebhookResponse> {
        answer!(self, request, webhooks::get, records)
    }

    async fn list_webhooks(
        &self,
        request: Request<admin::ListWebhooksRequest>,
    ) -> GrpcResult<admin::ListWebhooksResponse> {
        answer!(self, request, webhooks::list, records)
    }

    async fn update_webhook(
        &self,
        request: Request<admin::UpdateWebhookRequest>,
    ) -> GrpcResult<admin::UpdateWebhookResponse> {
        answer!(self, request, webhooks::update, records, webhook_sender)
    }

    async fn delete_webhook(
        &self,
        request: Request<admin::DeleteWebhookRequest>,
    ) -> GrpcResult<admin::DeleteWebhookResponse> {
        answer!(self, request, webhooks::delete, records)
    }

    async fn rotate_webhook_secret(
        &self,
        request: Request<admin::RotateWebhookSecretRequest>,
    ) -> GrpcResult<admin::RotateWebhookSecretResponse> {
        answer!(self, request, webhooks::rotate, records, webhook_sender)
    }

    async fn test_webhook(
        &self,
        request: Request<admin::TestWebhookRequest>,
    ) -> GrpcResult<admin::TestWebhookResponse> {
        answer!(self, request, webhooks::test, records, webhook_sender)
    }

    async fn list_deliveries(
        &self,
        request: Request<admin::ListDeliveriesRequest>,
    ) -> GrpcResult<admin::ListDeliveriesResponse> {
        answer!(self, request, webhooks::list_deliveries, records)
    }

    async fn resend_delivery(
        &self,
        request: Request<admin::ResendDeliveryRequest>,
    ) -> GrpcResult<admin::ResendDeliveryResponse> {
        answer!(self, request, webhooks::resend, records)
    }

    async fn send_event(
        &self,
        request: Request<admin::SendEventRequest>,
    ) -> GrpcResult<admin::SendEventResponse> {
        answer!(self, request, webhooks::send_event, records, webhook_sender)
    }
}
