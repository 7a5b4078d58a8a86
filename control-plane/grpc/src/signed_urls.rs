//! The gRPC service for signed URLs in `wcdn.admin.v1`.

use tonic::Request;
use wcdn_core::signed_urls::ops;
use wcdn_proto::pb::admin::v1::{self as admin, link_service_server::LinkService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl LinkService for GrpcHandlers {
    async fn create_link(
        &self,
        request: Request<admin::CreateLinkRequest>,
    ) -> GrpcResult<admin::CreateLinkResponse> {
        answer!(self, request, ops::create, records, access, file_view)
    }

    async fn get_link_secret(
        &self,
        request: Request<admin::GetLinkSecretRequest>,
    ) -> GrpcResult<admin::GetLinkSecretResponse> {
        answer!(self, request, ops::get_signing_secret, records, access)
    }

    async fn rotate_link_key(
        &self,
        request: Request<admin::RotateLinkKeyRequest>,
    ) -> GrpcResult<admin::RotateLinkKeyResponse> {
        answer!(self, request, ops::rotate_signing_key, records)
    }
}
