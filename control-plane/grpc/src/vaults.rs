//! The gRPC vault service of `wcdn.admin.v1`.

use tonic::Request;
use wcdn_core::vaults::{ops, ops::reserved_names};
use wcdn_proto::pb::admin::v1::{self as admin, vault_service_server::VaultService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl VaultService for GrpcHandlers {
    async fn create_vault(
        &self,
        request: Request<admin::CreateVaultRequest>,
    ) -> GrpcResult<admin::CreateVaultResponse> {
        answer!(self, request, ops::create_with_backend, records, tusky)
    }

    async fn get_vault(
        &self,
        request: Request<admin::GetVaultRequest>,
    ) -> GrpcResult<admin::GetVaultResponse> {
        answer!(self, request, ops::get, records)
    }

    async fn list_vaults(
        &self,
        request: Request<admin::ListVaultsRequest>,
    ) -> GrpcResult<admin::ListVaultsResponse> {
        answer!(self, request, ops::list, records)
    }

    async fn update_vault(
        &self,
        request: Request<admin::UpdateVaultRequest>,
    ) -> GrpcResult<admin::UpdateVaultResponse> {
        answer!(self, request, ops::update_with_backend, records, tusky)
    }

    async fn empty_vault(
        &self,
        request: Request<admin::EmptyVaultRequest>,
    ) -> GrpcResult<admin::EmptyVaultResponse> {
        answer!(self, request, ops::empty_vault_contents, records)
    }

    async fn delete_vault(
        &self,
        request: Request<admin::DeleteVaultRequest>,
    ) -> GrpcResult<admin::DeleteVaultResponse> {
        answer!(self, request, ops::delete, records)
    }

    async fn list_reserved_names(
        &self,
        request: Request<admin::ListReservedNamesRequest>,
    ) -> GrpcResult<admin::ListReservedNamesResponse> {
        answer!(self, request, reserved_names::list, records)
    }

    async fn release_reserved_name(
        &self,
        request: Request<admin::ReleaseReservedNameRequest>,
    ) -> GrpcResult<admin::ReleaseReservedNameResponse> {
        answer!(self, request, reserved_names::release, records)
    }
}
