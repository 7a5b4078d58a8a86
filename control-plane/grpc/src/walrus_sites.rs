//! The gRPC Walrus Site service of `wcdn.admin.v1`.

use tonic::Request;
use wcdn_core::walrus_sites::ops;
use wcdn_proto::pb::admin::v1::{self as admin, walrus_site_service_server::WalrusSiteService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl WalrusSiteService for GrpcHandlers {
    async fn list_walrus_sites(
        &self,
        request: Request<admin::ListWalrusSitesRequest>,
    ) -> GrpcResult<admin::ListWalrusSitesResponse> {
        answer!(self, request, ops::list, records, walrus_sites)
    }

    async fn refresh_walrus_sites(
        &self,
        request: Request<admin::RefreshWalrusSitesRequest>,
    ) -> GrpcResult<admin::RefreshWalrusSitesResponse> {
        answer!(self, request, ops::refresh, records, walrus_sites, limits)
    }

    async fn preload_walrus_site(
        &self,
        request: Request<admin::PreloadWalrusSiteRequest>,
    ) -> GrpcResult<admin::PreloadWalrusSiteResponse> {
        answer!(self, request, ops::preload, records, walrus_sites, nodes, limits)
    }
}
