//! The gRPC service for signed URLs in `wcdn.admin.v1`, which delegates to `calls`.

use std::sync::Arc;

use tonic::Request;
use wcdn_proto::pb::admin::v1::{self as admin, link_service_server::LinkService};

use super::response::{GrpcResult, answer};
use crate::{calls::links, services::Services};

/// Implementation of the signed URL service.
#[derive(Debug)]
pub(super) struct Links(pub(super) Arc<Services>);

#[tonic::async_trait]
impl LinkService for Links {
    async fn create_link(
        &self,
        request: Request<admin::CreateLinkRequest>,
    ) -> GrpcResult<admin::CreateLinkResponse> {
        answer!(self, request, links::create, records, access, file_view)
    }

    async fn get_link_secret(
        &self,
        request: Request<admin::GetLinkSecretRequest>,
    ) -> GrpcResult<admin::GetLinkSecretResponse> {
        answer!(self, request, links::secret, records, access)
    }

    async fn rotate_link_key(
        &self,
        request: Request<admin::RotateLinkKeyRequest>,
    ) -> GrpcResult<admin::RotateLinkKeyResponse> {
        answer!(self, request, links::rotate, records)
    }
}
