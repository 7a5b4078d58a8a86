//! The key service of `wcdn.admin.v1`: each call, and where it is done.

use std::sync::Arc;

use tonic::Request;
use wcdn_proto::pb::admin::v1::{self as admin, key_service_server::KeyService};

use super::response::{GrpcResult, answer};
use crate::{calls::keys, services::Services};

/// The service.
#[derive(Debug)]
pub(super) struct Keys(pub(super) Arc<Services>);

#[tonic::async_trait]
impl KeyService for Keys {
    async fn create_key(
        &self,
        request: Request<admin::CreateKeyRequest>,
    ) -> GrpcResult<admin::CreateKeyResponse> {
        answer!(self, request, keys::create, records, access)
    }

    async fn list_keys(
        &self,
        request: Request<admin::ListKeysRequest>,
    ) -> GrpcResult<admin::ListKeysResponse> {
        answer!(self, request, keys::list, records, access)
    }

    async fn get_key(
        &self,
        request: Request<admin::GetKeyRequest>,
    ) -> GrpcResult<admin::GetKeyResponse> {
        answer!(self, request, keys::get, records, access)
    }

    async fn update_key(
        &self,
        request: Request<admin::UpdateKeyRequest>,
    ) -> GrpcResult<admin::UpdateKeyResponse> {
        answer!(self, request, keys::update, records, access)
    }

    async fn rotate_key(
        &self,
        request: Request<admin::RotateKeyRequest>,
    ) -> GrpcResult<admin::RotateKeyResponse> {
        answer!(self, request, keys::rotate, records, access)
    }

    async fn revoke_key(
        &self,
        request: Request<admin::RevokeKeyRequest>,
    ) -> GrpcResult<admin::RevokeKeyResponse> {
        answer!(self, request, keys::revoke, records, access)
    }

    async fn get_caller(
        &self,
        request: Request<admin::GetCallerRequest>,
    ) -> GrpcResult<admin::GetCallerResponse> {
        answer!(self, request, keys::caller, records, access)
    }
}
