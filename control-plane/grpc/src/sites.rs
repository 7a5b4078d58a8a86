//! The gRPC site service of `wcdn.admin.v1`.

use tonic::Request;
use wcdn_core::sites::ops::{self, deploys};
use wcdn_proto::pb::admin::v1::{self as admin, site_service_server::SiteService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl SiteService for GrpcHandlers {
    async fn create_site(
        &self,
        request: Request<admin::CreateSiteRequest>,
    ) -> GrpcResult<admin::CreateSiteResponse> {
        answer!(self, request, ops::create, records, sites)
    }

    async fn get_site(
        &self,
        request: Request<admin::GetSiteRequest>,
    ) -> GrpcResult<admin::GetSiteResponse> {
        answer!(self, request, ops::get, records, sites)
    }

    async fn list_sites(
        &self,
        request: Request<admin::ListSitesRequest>,
    ) -> GrpcResult<admin::ListSitesResponse> {
        answer!(self, request, ops::list, records, sites)
    }

    async fn delete_site(
        &self,
        request: Request<admin::DeleteSiteRequest>,
    ) -> GrpcResult<admin::DeleteSiteResponse> {
        answer!(self, request, ops::delete, records, sites)
    }

    async fn create_deploy(
        &self,
        request: Request<admin::CreateDeployRequest>,
    ) -> GrpcResult<admin::CreateDeployResponse> {
        answer!(self, request, deploys::create, records, sites)
    }

    async fn get_deploy(
        &self,
        request: Request<admin::GetDeployRequest>,
    ) -> GrpcResult<admin::GetDeployResponse> {
        answer!(self, request, deploys::get, records, sites)
    }

    async fn list_deploys(
        &self,
        request: Request<admin::ListDeploysRequest>,
    ) -> GrpcResult<admin::ListDeploysResponse> {
        answer!(self, request, deploys::list, records, sites)
    }

    async fn publish_deploy(
        &self,
        request: Request<admin::PublishDeployRequest>,
    ) -> GrpcResult<admin::PublishDeployResponse> {
        answer!(self, request, deploys::publish, records, sites)
    }

    async fn roll_back_site(
        &self,
        request: Request<admin::RollBackSiteRequest>,
    ) -> GrpcResult<admin::RollBackSiteResponse> {
        answer!(self, request, deploys::roll_back, records, sites)
    }

    async fn delete_deploy(
        &self,
        request: Request<admin::DeleteDeployRequest>,
    ) -> GrpcResult<admin::DeleteDeployResponse> {
        answer!(self, request, deploys::delete, records, sites)
    }
}
