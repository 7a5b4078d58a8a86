//! Deploys sites through the gRPC API of a [`Fleet`], and requests them from its edges. Every function panics on an
//! unexpected response.

use futures_util::future::join_all;
use http::Method;
use tonic::{service::interceptor::InterceptedService, transport::Channel};
use wcdn_dev::Topology;
use wcdn_proto::{
    Span,
    pb::admin::v1::{
        Change, CreateDeployRequest, CreateDeployResponse, CreateSiteRequest, DeleteDeployRequest,
        DeleteSiteRequest, Deploy, DeployFile, DeployState, GetDeployRequest, GetSiteRequest,
        MissingFile, PublishDeployRequest, RollBackSiteRequest, Site, UploadFileRequest,
        UploadHead, file_service_client::FileServiceClient, site_service_client::SiteServiceClient,
        upload_file_request::Part,
    },
};

use crate::{
    Fleet,
    client::{Asking, Reply},
    eventually,
    operator::{Key, Operator},
    uploader,
};

/// Enables the control plane, with a short quilt delay.
pub fn configure(topology: &mut Topology) {
    topology.control_plane = true;
    topology.control.storing.quilt_delay = Span::millis(50);
}

/// Starts a fleet of three edges that hosts sites.
pub async fn fleet(change: impl FnOnce(&mut Topology)) -> (Fleet, Deployer) {
    let (fleet, _) = uploader::fleet(|topology| {
        configure(topology);
        change(topology);
    })
    .await;
    let deployer = Deployer { operator: fleet.operator() };
    (fleet, deployer)
}

/// Builds an HTTP/1.1 GET request for `path` on `host`, addressed to one edge.
pub fn request<'a>(fleet: &'a Fleet, edge: usize, host: &str, path: &str) -> Asking<'a> {
    fleet.client.request(Method::GET, &fleet.edge(edge, path)).header("host", host)
}

/// Sends the request that [`request`] builds.
pub async fn get(fleet: &Fleet, edge: usize, host: &str, path: &str) -> Reply {
    request(fleet, edge, host, path).send().await
}

/// Builds a deploy request from `(path, content)` pairs, which may include `_redirects` and `_headers`.
///
/// The request accepts any change of rules, so that a test can deploy unrelated sites in turn. It allows no risky file.
pub fn manifest(site: &str, files: &[(&str, &str)]) -> CreateDeployRequest {
    let accept = ["dropped-passwords", "dropped-fallback", "unsupported-rule"];
    let mut request = CreateDeployRequest {
        site: site.into(),
        accept: accept.map(str::to_owned).into(),
        ..CreateDeployRequest::default()
    };
    for &(path, content) in files {
        match path {
            "_redirects" => request.redirects = content.as_bytes().to_vec().into(),
            "_headers" => request.headers = content.as_bytes().to_vec().into(),
            _ => request.files.push(DeployFile {
                path: path.into(),
                digest: blake3::hash(content.as_bytes()).as_bytes().to_vec().into(),
                size: content.len() as u64,
            }),
        }
    }
    request
}

/// A client of the site API. Calls that change what edges serve return once the receipt is complete.
#[derive(Debug, Clone)]
pub struct Deployer {
    /// The connection and its API key.
    pub operator: Operator,
}

impl Deployer {
    /// Creates a site, which is served at `NAME.localhost`.
    pub async fn create_site(&self, name: &str) -> Site {
        let request = CreateSiteRequest { name: name.into(), ..CreateSiteRequest::default() };
        let response = self.client().create_site(request).await.expect("the site is created");
        response.into_inner().site.expect("the response has the site")
    }

    /// Returns a site.
    pub async fn site(&self, name: &str) -> Site {
        let response = self.client().get_site(GetSiteRequest { site: name.into() }).await;
        response.expect("the site exists").into_inner().site.expect("the response has the site")
    }

    /// Deploys `(path, content)` pairs to an existing site, and makes them live.
    pub async fn deploy(&self, site: &str, files: &[(&str, &str)]) -> Deploy {
        self.publish(&self.stage(manifest(site, files), files).await).await
    }

    /// Creates a deploy, uploads its missing files, and waits until it is ready to publish.
    pub async fn stage(&self, request: CreateDeployRequest, files: &[(&str, &str)]) -> Deploy {
        let vault = self.site(&request.site).await.vault_id;
        let CreateDeployResponse { deploy, missing, .. } = self.create_deploy(request).await;
        let deploy = deploy.expect("the response has the deploy");
        join_all(missing.iter().map(|file| self.upload(&vault, file, files))).await;
        eventually("the deploy is ready", async || {
            let request = GetDeployRequest { site: deploy.site.clone(), deploy: deploy.id.clone() };
            let response = self.client().get_deploy(request).await.expect("the deploy exists");
            let current = response.into_inner().deploy.expect("the response has the deploy");
            assert_ne!(current.state(), DeployState::Failed, "{current:?}");
            current.state() == DeployState::Ready
        })
        .await;
        deploy
    }

    /// Creates a deploy without uploading anything.
    pub async fn create_deploy(&self, request: CreateDeployRequest) -> CreateDeployResponse {
        self.client().create_deploy(request).await.expect("the deploy is created").into_inner()
    }

    /// Uploads one missing file, whose content is in `files`, to a site's vault.
    pub async fn upload(&self, vault: &str, missing: &MissingFile, files: &[(&str, &str)]) {
        let file = files.iter().find(|(path, _)| *path == missing.path);
        let (_, content) = file.expect("the missing file is in the manifest");
        let name = missing.upload_name.clone();
        let head = UploadHead { vault: vault.into(), name, ..UploadHead::default() };
        let parts = [Part::Head(head), Part::Bytes(content.as_bytes().to_vec().into())];
        let parts = tokio_stream::iter(parts.map(|part| UploadFileRequest { part: Some(part) }));
        let mut client = FileServiceClient::new(self.operator.channel.clone());
        client.upload_file(parts).await.expect("the file is uploaded");
    }

    /// Publishes a ready deploy.
    pub async fn publish(&self, deploy: &Deploy) -> Deploy {
        let request = PublishDeployRequest {
            site: deploy.site.clone(),
            deploy: deploy.id.clone(),
            instant: false,
        };
        let response = self.client().publish_deploy(request).await;
        let response = response.expect("the deploy is published").into_inner();
        self.confirm(response.change).await;
        response.deploy.expect("the response has the deploy")
    }

    /// Rolls back to `deploy`, or to the previous deploy if it is empty.
    pub async fn roll_back(&self, site: &str, deploy: &str) -> Deploy {
        let request =
            RollBackSiteRequest { site: site.into(), deploy: deploy.into(), make_public: false };
        let response = self.client().roll_back_site(request).await;
        let response = response.expect("the site is rolled back").into_inner();
        self.confirm(response.change).await;
        response.deploy.expect("the response has the deploy")
    }

    /// Deletes a deploy that is not live.
    pub async fn delete_deploy(&self, deploy: &Deploy) {
        let request = DeleteDeployRequest { site: deploy.site.clone(), deploy: deploy.id.clone() };
        let response = self.client().delete_deploy(request).await.expect("the deploy is deleted");
        self.confirm(response.into_inner().change).await;
    }

    /// Deletes a site.
    pub async fn delete_site(&self, site: &str) {
        let response = self.client().delete_site(DeleteSiteRequest { site: site.into() }).await;
        self.confirm(response.expect("the site is deleted").into_inner().change).await;
    }

    async fn confirm(&self, change: Option<Change>) {
        self.operator.complete(&change.expect("the response has a change")).await;
    }

    fn client(&self) -> SiteServiceClient<InterceptedService<Channel, Key>> {
        SiteServiceClient::new(self.operator.channel.clone())
    }
}
