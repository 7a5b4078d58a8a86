//! The gRPC domain service of `wcdn.admin.v1`.

use tonic::Request;
use wcdn_core::domains::ops;
use wcdn_proto::pb::admin::v1::{self as admin, domain_service_server::DomainService};

use crate::server::{
    handlers::GrpcHandlers,
    response::{GrpcResult, answer},
};

#[tonic::async_trait]
impl DomainService for GrpcHandlers {
    async fn add_domain(
        &self,
        request: Request<admin::AddDomainRequest>,
    ) -> GrpcResult<admin::AddDomainResponse> {
        answer!(self, request, ops::add, records, domains, walrus_sites, limits)
    }

    async fn list_domains(
        &self,
        request: Request<admin::ListDomainsRequest>,
    ) -> GrpcResult<admin::ListDomainsResponse> {
        answer!(self, request, ops::list, records, domains)
    }

    async fn check_domain(
        &self,
        request: Request<admin::CheckDomainRequest>,
    ) -> GrpcResult<admin::CheckDomainResponse> {
        answer!(self, request, ops::check, records, domains)
    }

    async fn set_domain_certificate(
        &self,
        request: Request<admin::SetDomainCertificateRequest>,
    ) -> GrpcResult<admin::SetDomainCertificateResponse> {
        answer!(self, request, ops::set_certificate, records, domains)
    }

    async fn remove_domain(
        &self,
        request: Request<admin::RemoveDomainRequest>,
    ) -> GrpcResult<admin::RemoveDomainResponse> {
        answer!(self, request, ops::remove, records, domains)
    }
}
