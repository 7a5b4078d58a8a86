//! Sites on their own host names, with a control plane whose manifests can fail.

use std::collections::HashMap;

use bytes::Bytes;
use futures_util::stream::{self, BoxStream};
use tokio::{io::AsyncWriteExt as _, net::TcpStream};
use tonic::{Request, Response, Status};
use wcdn_types::{
    Change, ContentId, Name, NameKey, NameTarget,
    pb::{
        edge::v1::{
            Access, ApiKeys, CheckWalrusSiteRequest, CheckWalrusSiteResponse, CustomHost,
            FindChallengeRequest, FindChallengeResponse, GetCertificatesRequest,
            GetCertificatesResponse, GetManifestRequest, GetManifestResponse, ListHostsRequest,
            ListHostsResponse, ManifestFile, NamedVault, SiteRoute, SyncManifestsRequest,
            SyncManifestsResponse, WalrusSiteProblem, hosting_service_server::HostingService,
            session_response::Kind as Down,
        },
        event::v1::NamedFile,
    },
};

use super::{
    Running, Scene,
    control_plane::ControlPlane,
    eventually,
    viewer::{self, Reply},
};

const BLOG: &str = "blog.sites.test";

/// The hosting state of the control plane.
#[derive(Default)]
pub struct Sites {
    /// Without a list, the control plane behaves like a version that cannot host sites.
    pub hosts: Option<ListHostsResponse>,
    pub manifests: HashMap<String, Vec<GetManifestResponse>>,
    /// Routes by lookup name.
    pub routes: HashMap<String, NamedVault>,
    /// Problems of Walrus Sites by lookup name.
    pub problems: HashMap<String, WalrusSiteProblem>,
}

#[tonic::async_trait]
impl HostingService for ControlPlane {
    type SyncManifestsStream = BoxStream<'static, Result<SyncManifestsResponse, Status>>;
    type GetManifestStream = BoxStream<'static, Result<GetManifestResponse, Status>>;

    async fn list_hosts(
        &self,
        _: Request<ListHostsRequest>,
    ) -> Result<Response<ListHostsResponse>, Status> {
        let hosts = self.said(|said| said.sites.hosts.clone());
        hosts.map(Response::new).ok_or_else(|| Status::unimplemented(""))
    }

    async fn get_certificates(
        &self,
        _: Request<GetCertificatesRequest>,
    ) -> Result<Response<GetCertificatesResponse>, Status> {
        Ok(Response::new(GetCertificatesResponse::default()))
    }

    async fn find_challenge(
        &self,
        request: Request<FindChallengeRequest>,
    ) -> Result<Response<FindChallengeResponse>, Status> {
        let FindChallengeRequest { host, token } = request.into_inner();
        let key_authorization = if token == "pending" { host } else { String::new() };
        Ok(Response::new(FindChallengeResponse { key_authorization }))
    }

    /// Responds like an older control plane.
    async fn sync_manifests(
        &self,
        _: Request<SyncManifestsRequest>,
    ) -> Result<Response<Self::SyncManifestsStream>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn get_manifest(
        &self,
        request: Request<GetManifestRequest>,
    ) -> Result<Response<Self::GetManifestStream>, Status> {
        let pages =
            self.said(|said| said.sites.manifests.get(&request.get_ref().manifest).cloned());
        let pages = pages.ok_or_else(|| Status::not_found("no such manifest"))?;
        Ok(Response::new(Box::pin(stream::iter(pages.into_iter().map(Ok)))))
    }

    /// Responds like an older control plane.
    async fn check_walrus_site(
        &self,
        _: Request<CheckWalrusSiteRequest>,
    ) -> Result<Response<CheckWalrusSiteResponse>, Status> {
        Err(Status::unimplemented(""))
    }
}

impl Scene {
    fn list_hosts(&self, custom_domains: &[&str]) {
        let custom = |host: &&str| CustomHost { host: host.to_string(), ..CustomHost::default() };
        let list = ListHostsResponse {
            version: vec![u8::try_from(custom_domains.len()).unwrap()].into(),
            sites_domain: "sites.test".into(),
            hosts: custom_domains.iter().map(custom).collect(),
            ..ListHostsResponse::default()
        };
        self.control_plane.said(|said| said.sites.hosts = Some(list));
    }

    /// Adds a single-page app with one manifest page per file. Each file contains "ID PATH".
    fn add_manifest(&self, id: &str, paths: &[&str]) {
        let page = |path: &&str| {
            let content = ContentId::Blob(self.origin.store(format!("{id} {path}").into()));
            let file = NamedFile {
                content: content.to_vec().into(),
                media_type: "text/html".into(),
                ..NamedFile::default()
            };
            let files = vec![ManifestFile {
                path: path.to_string(),
                file: Some(file),
                ..ManifestFile::default()
            }];
            GetManifestResponse { files, ..GetManifestResponse::default() }
        };
        let mut pages: Vec<_> = paths.iter().map(page).collect();
        pages[0].redirects = Bytes::from_static(b"/* /index.html 200");
        self.control_plane.said(|said| said.sites.manifests.insert(id.into(), pages));
    }

    fn route(&self, name: &str, manifest: &str, fallback: &str) {
        let route = SiteRoute {
            manifest: manifest.into(),
            fallback_manifest: fallback.into(),
            noindex: name.contains("--"),
            ..SiteRoute::default()
        };
        let vault = NamedVault {
            id: "vlt_site".into(),
            access: Access::Public.into(),
            route: Some(route),
            ..NamedVault::default()
        };
        self.control_plane.said(|said| said.sites.routes.insert(name.into(), vault));
    }

    pub async fn announce(&self, node: &Running, seq: u64, vault: &str) {
        self.control_plane.said(|said| said.head = (1, seq));
        let name = Name { key: NameKey::of_vault(vault), leads_to: Some(NameTarget::ChangedVault) };
        node.apply(seq, Change::Names(vec![name])).await;
    }
}

async fn request(node: &Running, host: &str, path: &str) -> Reply {
    let mut stream = TcpStream::connect(node.edge()).await.unwrap();
    let head = format!("GET {path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n\r\n");
    stream.write_all(head.as_bytes()).await.unwrap();
    viewer::end(stream).await
}

/// Returns the status and the body, or the error code in place of an error body.
async fn get(node: &Running, host: &str, path: &str) -> String {
    let Reply { status, body, .. } = request(node, host, path).await;
    match serde_json::from_slice::<serde_json::Value>(&body) {
        Ok(json) => format!("{status} {}", json["error"]["code"].as_str().unwrap()),
        Err(_) => format!("{status} {}", String::from_utf8(body).unwrap()),
    }
}

#[tokio::test]
async fn every_path_on_a_site_host_belongs_to_the_site_except_a_pending_challenge() {
    let scene = Scene::new().await;
    scene.list_hosts(&[]);
    scene.add_manifest("m1", &["index.html", "status", "docs/index.html"]);
    for name in ["/blog", "/d1--blog", "/shop.test"] {
        scene.route(name, "m1", "");
    }
    let node = scene.ready().await;
    for (host, path, expected) in [
        ("Blog.sites.test.:80", "/status?version=2", "200 m1 status"),
        (BLOG, "/cdn/n/photos/a", "200 m1 index.html"),
        (BLOG, "/.well-known/acme-challenge/pending", "200 m1 index.html"),
        ("x", "http://blog.sites.test/docs/", "200 m1 docs/index.html"),
        ("other.sites.test", "/v1/blobs/a", "404 SITE_NOT_FOUND"),
        ("shop.test", "/status", "200 OK"),
        ("shop.test", "/cdn/n/%2Fblog/status", "404 UNKNOWN_PATH"),
    ] {
        assert_eq!(get(&node, host, path).await, expected, "{host}{path}");
    }
    assert_eq!(request(&node, BLOG, "/docs?a").await.header("location"), "/docs/?a");
    let page = request(&node, BLOG, "/?download=1").await;
    for name in ["content-disposition", "content-security-policy", "x-robots-tag"] {
        assert_eq!(page.header(name), "", "{name}");
    }
    assert_eq!(request(&node, "d1--blog.sites.test", "/").await.header("x-robots-tag"), "noindex");

    scene.list_hosts(&["shop.test"]);
    scene.announce(&node, 11, "/").await;
    let shop = async |path| get(&node, "shop.test", path).await;
    eventually("the domain is served", async || shop("/status").await == "200 m1 status").await;
    assert_eq!(shop("/.well-known/acme-challenge/pending").await, "200 shop.test");
    assert_eq!(shop("/.well-known/acme-challenge/other").await, "200 m1 index.html");

    node.block(12, ContentId::Blob(scene.origin.store("m1 status".into()))).await;
    assert_eq!(shop("/status").await, "451 FORBIDDEN_BLOB");
    node.stop().await;
}

#[tokio::test]
async fn a_fallback_manifest_from_an_older_control_plane_supplies_only_hashed_files() {
    let scene = Scene::new().await;
    scene.list_hosts(&[]);
    scene.add_manifest("m1", &["index.html"]);
    scene.add_manifest("m2", &["index.html"]);
    scene.add_manifest("assets", &["old.5f0e3a1b.js", "old.js", "old-darkmode.css"]);
    scene.route("/blog", "m1", "assets");
    let node = scene.ready().await;
    // The name cache is saved only once the node has this secret.
    let keys = ApiKeys { pepper: vec![7; 32].into(), ..ApiKeys::default() };
    scene.control_plane.send(Down::Keys(keys)).await;
    assert_eq!(get(&node, BLOG, "/old.5f0e3a1b.js").await, "200 assets old.5f0e3a1b.js");
    assert_eq!(request(&node, BLOG, "/never.5f0e3a1b.js").await.status, 404);
    for path in ["/old.js", "/old-darkmode.css"] {
        assert_eq!(get(&node, BLOG, path).await, "200 m1 index.html");
    }

    scene.route("/blog", "m2", "unavailable");
    scene.announce(&node, 11, "vlt_site").await;
    assert_eq!(get(&node, BLOG, "/about").await, "200 m2 index.html");
    assert_eq!(get(&node, BLOG, "/old.5f0e3a1b.js").await, "503 NAME_UNRESOLVED");

    node.stop().await;
    scene.control_plane.stop();
    let node = scene.start(|_| {});
    node.is_ready().await;
    assert_eq!(get(&node, BLOG, "/about").await, "200 m2 index.html");
    assert_eq!(get(&node, BLOG, "/old.5f0e3a1b.js").await, "503 NAME_UNRESOLVED");
    node.stop().await;
}
