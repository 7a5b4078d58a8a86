//! A mock Walrus Site service that returns `State::walrus_sites`.

use tonic::{Request, Response, Status};
use wcdn_proto::pb::admin::v1::{self as admin, walrus_site_service_server::WalrusSiteService};

use super::Service;

#[tonic::async_trait]
impl WalrusSiteService for Service {
    /// Returns one site per page.
    async fn list_walrus_sites(
        &self,
        request: Request<admin::ListWalrusSitesRequest>,
    ) -> Result<Response<admin::ListWalrusSitesResponse>, Status> {
        self.admit(&request)?;
        let Some(sites) = self.state().walrus_sites.clone() else {
            return Ok(Response::new(admin::ListWalrusSitesResponse::default()));
        };
        let index = request.get_ref().page_token.parse().unwrap_or(0);
        let next = Some(index + 1).filter(|next| *next < sites.len());
        Ok(Response::new(admin::ListWalrusSitesResponse {
            sites: sites.into_iter().skip(index).take(1).collect(),
            next_page_token: next.map(|next| next.to_string()).unwrap_or_default(),
            domain: "wal.test".into(),
        }))
    }

    async fn refresh_walrus_sites(
        &self,
        request: Request<admin::RefreshWalrusSitesRequest>,
    ) -> Result<Response<admin::RefreshWalrusSitesResponse>, Status> {
        let change = Some(self.change(&request, "names", 0)?);
        let sites = self.state().walrus_sites.clone().unwrap_or_default();
        Ok(Response::new(admin::RefreshWalrusSitesResponse { sites, change }))
    }

    async fn preload_walrus_site(
        &self,
        request: Request<admin::PreloadWalrusSiteRequest>,
    ) -> Result<Response<admin::PreloadWalrusSiteResponse>, Status> {
        self.note(&request)?;
        let job = self.state().told_of_preload.first().cloned();
        Ok(Response::new(admin::PreloadWalrusSiteResponse { job }))
    }
}
