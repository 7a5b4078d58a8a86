//! A mock domain service that records requests. Every domain is pending.

use tonic::{Request, Response, Status};
use wcdn_proto::pb::admin::v1::{self as admin, domain_service_server::DomainService};

use super::Service;

fn pending(site: String, host: String) -> admin::Domain {
    let (state, records) = (admin::DomainState::Pending.into(), vec![admin::DnsRecord::default()]);
    admin::Domain { host, site, state, records, ..admin::Domain::default() }
}

#[tonic::async_trait]
impl DomainService for Service {
    async fn add_domain(
        &self,
        request: Request<admin::AddDomainRequest>,
    ) -> Result<Response<admin::AddDomainResponse>, Status> {
        self.note(&request)?;
        let admin::AddDomainRequest { site, host, .. } = request.into_inner();
        Ok(Response::new(admin::AddDomainResponse { domain: Some(pending(site, host)) }))
    }

    async fn list_domains(
        &self,
        request: Request<admin::ListDomainsRequest>,
    ) -> Result<Response<admin::ListDomainsResponse>, Status> {
        self.note(&request)?;
        Ok(Response::new(admin::ListDomainsResponse::default()))
    }

    async fn check_domain(
        &self,
        request: Request<admin::CheckDomainRequest>,
    ) -> Result<Response<admin::CheckDomainResponse>, Status> {
        self.note(&request)?;
        let admin::CheckDomainRequest { site, host, .. } = request.into_inner();
        Ok(Response::new(admin::CheckDomainResponse { domain: Some(pending(site, host)) }))
    }

    async fn set_domain_certificate(
        &self,
        request: Request<admin::SetDomainCertificateRequest>,
    ) -> Result<Response<admin::SetDomainCertificateResponse>, Status> {
        self.note(&request)?;
        let admin::SetDomainCertificateRequest { site, host, .. } = request.into_inner();
        Ok(Response::new(admin::SetDomainCertificateResponse { domain: Some(pending(site, host)) }))
    }

    async fn remove_domain(
        &self,
        request: Request<admin::RemoveDomainRequest>,
    ) -> Result<Response<admin::RemoveDomainResponse>, Status> {
        self.note(&request)?;
        Ok(Response::new(admin::RemoveDomainResponse::default()))
    }
}
