//! The key service of `wcdn.admin.v1`: each call, and where it is done.

use tonic::Request;
use wcdn_core::{keys::ops, s3::credentials};
use wcdn_proto::pb::admin::v1::{self as admin, key_service_server::KeyService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl KeyService for GrpcHandlers {
    async fn create_key(
        &self,
        request: Request<admin::CreateKeyRequest>,
    ) -> GrpcResult<admin::CreateKeyResponse> {
        answer!(self, request, ops::create, records, access)
    }

    async fn list_keys(
        &self,
        request: Request<admin::ListKeysRequest>,
    ) -> GrpcResult<admin::ListKeysResponse> {
        answer!(self, request, ops::list, records, access)
    }

    async fn get_key(
        &self,
        request: Request<admin::GetKeyRequest>,
    ) -> GrpcResult<admin::GetKeyResponse> {
        answer!(self, request, ops::get, records, access)
    }

    async fn update_key(
        &self,
        request: Request<admin::UpdateKeyRequest>,
    ) -> GrpcResult<admin::UpdateKeyResponse> {
        answer!(self, request, ops::update, records, access)
    }

    async fn rotate_key(
        &self,
        request: Request<admin::RotateKeyRequest>,
    ) -> GrpcResult<admin::RotateKeyResponse> {
        answer!(self, request, ops::rotate, records, access)
    }

    async fn revoke_key(
        &self,
        request: Request<admin::RevokeKeyRequest>,
    ) -> GrpcResult<admin::RevokeKeyResponse> {
        answer!(self, request, ops::revoke, records, access)
    }

    async fn get_caller(
        &self,
        request: Request<admin::GetCallerRequest>,
    ) -> GrpcResult<admin::GetCallerResponse> {
        answer!(self, request, ops::caller, records, access)
    }

    async fn get_s3_credentials(
        &self,
        request: Request<admin::GetS3CredentialsRequest>,
    ) -> GrpcResult<admin::GetS3CredentialsResponse> {
        answer!(self, request, credentials::get, s3, access)
    }
}
