//! The gRPC webhook service of `wcdn.admin.v1`.

use tonic::Request;
use wcdn_core::webhooks::ops;
use wcdn_proto::pb::admin::v1::{self as admin, webhook_service_server::WebhookService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl WebhookService for GrpcHandlers {
    async fn create_webhook(
        &self,
        request: Request<admin::CreateWebhookRequest>,
    ) -> GrpcResult<admin::CreateWebhookResponse> {
        answer!(self, request, ops::create, records, webhook_sender)
    }

    async fn get_webhook(
        &self,
        request: Request<admin::GetWebhookRequest>,
    ) -> GrpcResult<admin::GetWebhookResponse> {
        answer!(self, request, ops::get, records)
    }

    async fn list_webhooks(
        &self,
        request: Request<admin::ListWebhooksRequest>,
    ) -> GrpcResult<admin::ListWebhooksResponse> {
        answer!(self, request, ops::list, records)
    }

    async fn update_webhook(
        &self,
        request: Request<admin::UpdateWebhookRequest>,
    ) -> GrpcResult<admin::UpdateWebhookResponse> {
        answer!(self, request, ops::update, records, webhook_sender)
    }

    async fn delete_webhook(
        &self,
        request: Request<admin::DeleteWebhookRequest>,
    ) -> GrpcResult<admin::DeleteWebhookResponse> {
        answer!(self, request, ops::delete, records)
    }

    async fn rotate_webhook_secret(
        &self,
        request: Request<admin::RotateWebhookSecretRequest>,
    ) -> GrpcResult<admin::RotateWebhookSecretResponse> {
        answer!(self, request, ops::rotate_secret, records, webhook_sender)
    }

    async fn test_webhook(
        &self,
        request: Request<admin::TestWebhookRequest>,
    ) -> GrpcResult<admin::TestWebhookResponse> {
        answer!(self, request, ops::send_test_delivery, records, webhook_sender)
    }

    async fn list_deliveries(
        &self,
        request: Request<admin::ListDeliveriesRequest>,
    ) -> GrpcResult<admin::ListDeliveriesResponse> {
        answer!(self, request, ops::list_deliveries, records)
    }

    async fn resend_delivery(
        &self,
        request: Request<admin::ResendDeliveryRequest>,
    ) -> GrpcResult<admin::ResendDeliveryResponse> {
        answer!(self, request, ops::resend, records)
    }

    async fn send_event(
        &self,
        request: Request<admin::SendEventRequest>,
    ) -> GrpcResult<admin::SendEventResponse> {
        answer!(self, request, ops::send_event, records, webhook_sender)
    }
}
