//! The service through which edges load sites, custom domains and certificates.

use futures_util::{
    StreamExt as _,
    stream::{self, BoxStream},
};
use tonic::{Request, Status};
use wcdn_core::{domains, sites};
use wcdn_proto::pb::edge::v1::{
    self as edge, hosting_service_server::HostingService, route_service_server::RouteService,
};

use super::access::admit_edge;
use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, to_grpc_response},
};

#[tonic::async_trait]
impl HostingService for GrpcHandlers {
    type SyncManifestsStream = BoxStream<'static, Result<edge::SyncManifestsResponse, Status>>;
    type GetManifestStream = BoxStream<'static, Result<edge::GetManifestResponse, Status>>;

    async fn list_hosts(
        &self,
        request: Request<edge::ListHostsRequest>,
    ) -> GrpcResult<edge::ListHostsResponse> {
        admit_edge(&self.0, &request)?;
        let found =
            domains::edges::list_hosts(&self.0.edge_records, &self.0.domains, request.into_inner());
        to_grpc_response(&self.0.metrics, found.await)
    }

    async fn get_certificates(
        &self,
        request: Request<edge::GetCertificatesRequest>,
    ) -> GrpcResult<edge::GetCertificatesResponse> {
        admit_edge(&self.0, &request)?;
        let found = domains::edges::get_certificates(
            &self.0.edge_records,
            &self.0.domains,
            request.into_inner(),
        );
        to_grpc_response(&self.0.metrics, found.await)
    }

    async fn find_challenge(
        &self,
        request: Request<edge::FindChallengeRequest>,
    ) -> GrpcResult<edge::FindChallengeResponse> {
        admit_edge(&self.0, &request)?;
        let found = domains::edges::find_challenge(
            &self.0.edge_records,
            &self.0.domains,
            request.into_inner(),
        );
        to_grpc_response(&self.0.metrics, found.await)
    }

    async fn get_manifest(
        &self,
        request: Request<edge::GetManifestRequest>,
    ) -> GrpcResult<Self::GetManifestStream> {
        admit_edge(&self.0, &request)?;
        let found =
            sites::edges::get_manifest(&self.0.records, &self.0.sites, request.into_inner());
        let pages = found.await.map(|pages| {
            stream::iter(0..pages.len()).map(move |index| Ok(pages[index].clone())).boxed()
        });
        to_grpc_response(&self.0.metrics, pages)
    }

    async fn sync_manifests(
        &self,
        request: Request<edge::SyncManifestsRequest>,
    ) -> GrpcResult<Self::SyncManifestsStream> {
        admit_edge(&self.0, &request)?;
        let store = &self.0.records.store;
        let messages = self.0.sites.manifests.sync(store, &self.0.lifecycle, request.into_inner());
        to_grpc_response(&self.0.metrics, messages.map(|messages| messages.map(Ok).boxed()))
    }

    async fn check_walrus_site(
        &self,
        request: Request<edge::CheckWalrusSiteRequest>,
    ) -> GrpcResult<edge::CheckWalrusSiteResponse> {
        admit_edge(&self.0, &request)?;
        let checked = self.0.walrus_sites.check_freshness(request.into_inner());
        to_grpc_response(&self.0.metrics, checked.await)
    }
}

#[tonic::async_trait]
impl RouteService for GrpcHandlers {
    async fn list_routes(
        &self,
        request: Request<edge::ListRoutesRequest>,
    ) -> GrpcResult<edge::ListRoutesResponse> {
        admit_edge(&self.0, &request)?;
        let found =
            sites::edges::list_routes(&self.0.records, &self.0.walrus_sites, request.into_inner());
        to_grpc_response(&self.0.metrics, found.await)
    }
}
