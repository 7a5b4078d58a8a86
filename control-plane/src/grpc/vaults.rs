//! The gRPC vault service of `wcdn.admin.v1`, which delegates to `calls`.

use std::sync::Arc;

use tonic::Request;
use wcdn_proto::pb::admin::v1::{self as admin, vault_service_server::VaultService};

use super::response::{Answer, answer};
use crate::{
    calls::{reserved_names, vaults},
    services::Services,
};

/// Implementation of the vault service.
#[derive(Debug)]
pub(super) struct Vaults(pub(super) Arc<Services>);

#[tonic::async_trait]
impl VaultService for Vaults {
    async fn create_vault(
        &self,
        request: Request<admin::CreateVaultRequest>,
    ) -> Answer<admin::CreateVaultResponse> {
        answer!(self, request, vaults::create_at, records, tusky)
    }

    async fn get_vault(
        &self,
        request: Request<admin::GetVaultRequest>,
    ) -> Answer<admin::GetVaultResponse> {
        answer!(self, request, vaults::get, records)
    }

    async fn list_vaults(
        &self,
        request: Request<admin::ListVaultsRequest>,
    ) -> Answer<admin::ListVaultsResponse> {
        answer!(self, request, vaults::list, records)
    }

    async fn update_vault(
        &self,
        request: Request<admin::UpdateVaultRequest>,
    ) -> Answer<admin::UpdateVaultResponse> {
        answer!(self, request, vaults::update_at, records, tusky)
    }

    async fn empty_vault(
        &self,
        request: Request<admin::EmptyVaultRequest>,
    ) -> Answer<admin::EmptyVaultResponse> {
        answer!(self, request, vaults::empty, records)
    }

    async fn delete_vault(
        &self,
        request: Request<admin::DeleteVaultRequest>,
    ) -> Answer<admin::DeleteVaultResponse> {
        answer!(self, request, vaults::delete, records)
    }

    async fn list_reserved_names(
        &self,
        request: Request<admin::ListReservedNamesRequest>,
    ) -> Answer<admin::ListReservedNamesResponse> {
        answer!(self, request, reserved_names::list, records)
    }

    async fn release_reserved_name(
        &self,
        request: Request<admin::ReleaseReservedNameRequest>,
    ) -> Answer<admin::ReleaseReservedNameResponse> {
        answer!(self, request, reserved_names::release, records)
    }
}
