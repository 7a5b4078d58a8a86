//! Signed URLs, for tests that set `State::signs_urls`.

use tonic::{Request, Response, Status};
use wcdn_proto::pb::admin::v1::{
    CreateLinkRequest, CreateLinkResponse, GetLinkSecretRequest, GetLinkSecretResponse,
    RotateLinkKeyRequest, RotateLinkKeyResponse, link_service_server::LinkService,
};

use super::{COMMITTED_AT_MS, Service};

#[tonic::async_trait]
impl LinkService for Service {
    async fn create_link(
        &self,
        request: Request<CreateLinkRequest>,
    ) -> Result<Response<CreateLinkResponse>, Status> {
        if !self.state().signs_urls {
            return Err(Status::unimplemented(""));
        }
        self.admit(&request)?;
        let CreateLinkRequest { vault, path, .. } = request.into_inner();
        let public_vault = vault == "public";
        let path = format!("/cdn/l/1~1~f~x/{vault}/{path}");
        let urls = [("eu".to_owned(), format!("https://eu.example{path}"))].into();
        Ok(Response::new(CreateLinkResponse {
            path,
            url: String::new(),
            urls,
            until_ms: if public_vault { 0 } else { COMMITTED_AT_MS },
            public_vault,
            ..CreateLinkResponse::default()
        }))
    }

    async fn rotate_link_key(
        &self,
        _: Request<RotateLinkKeyRequest>,
    ) -> Result<Response<RotateLinkKeyResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn get_link_secret(
        &self,
        _: Request<GetLinkSecretRequest>,
    ) -> Result<Response<GetLinkSecretResponse>, Status> {
        Err(Status::unimplemented(""))
    }
}
