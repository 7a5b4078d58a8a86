//! Walrus Sites: SHA-256 checks of every kind of content, owner headers and cached problems.

use aws_lc_rs::digest::{SHA256, digest};
use bytes::Bytes;
use tokio::{io::AsyncWriteExt as _, net::TcpStream};
use wcdn_node::config::Mode;
use wcdn_types::{
    ByteSize, ContentId, Span,
    pb::edge::v1::{
        Access, CustomHost, GetManifestResponse, ListHostsResponse, NamedVault, SiteRoute,
        WalrusHeader, WalrusRedirect, WalrusResource, WalrusSiteManifest, WalrusSiteProblem,
    },
};
use wcdn_walrus::quilt::{self, NewPatch};

use super::{
    Running, Scene, eventually, origin,
    viewer::{self, Reply},
};

const HOST: &str = "docs.wal.test";
const MISMATCHES: &str = "walrus_site_hash_mismatches_total";

fn resource(path: &str, content: ContentId, hashed: &[u8]) -> WalrusResource {
    WalrusResource {
        path: path.to_owned(),
        content: content.to_vec().into(),
        sha256: digest(&SHA256, hashed).as_ref().to_vec().into(),
        ..WalrusResource::default()
    }
}

fn with_headers(resource: WalrusResource, headers: &[(&str, &str)]) -> WalrusResource {
    let header = |(name, value): &(&str, &str)| WalrusHeader {
        name: name.to_string(),
        value: value.to_string(),
    };
    WalrusResource { headers: headers.iter().map(header).collect(), ..resource }
}

/// Returns bytes that are too long to be held back until they are verified.
fn large_body() -> Bytes {
    (0..500_000_u32).flat_map(u32::to_le_bytes).collect()
}

impl Scene {
    fn blob(&self, body: impl Into<Bytes>) -> ContentId {
        ContentId::Blob(self.origin.store(body.into()))
    }

    /// Serves the files at [`HOST`] and `own.test`, with one manifest page for each.
    fn publish(&self, resources: Vec<WalrusResource>) {
        let page = |resource| {
            let redirect =
                WalrusRedirect { pattern: "/loop".into(), location: "/loop".into(), status: 308 };
            let (resources, redirects) = (vec![resource], vec![redirect]);
            let walrus_site =
                Some(WalrusSiteManifest { resources, redirects, ..Default::default() });
            GetManifestResponse { walrus_site, ..GetManifestResponse::default() }
        };
        let vault = NamedVault {
            id: "0xa1".into(),
            access: Access::Public.into(),
            compress: true,
            route: Some(SiteRoute { walrus_manifest: "w1".into(), ..SiteRoute::default() }),
            ..NamedVault::default()
        };
        let custom =
            CustomHost { host: "own.test".into(), walrus_site: true, ..Default::default() };
        self.control_plane.said(|said| {
            said.sites.hosts = Some(ListHostsResponse {
                walrus_sites_domain: "wal.test".into(),
                hosts: vec![custom],
                ..ListHostsResponse::default()
            });
            said.sites.manifests.insert("w1".into(), resources.into_iter().map(page).collect());
            said.sites
                .routes
                .extend(["/@docs", "/own.test"].map(|name| (name.into(), vault.clone())));
        });
    }
}

async fn request(node: &Running, host: &str, method_and_path: &str, headers: &str) -> Reply {
    let mut stream = TcpStream::connect(node.edge()).await.unwrap();
    let head =
        format!("{method_and_path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n{headers}\r\n");
    stream.write_all(head.as_bytes()).await.unwrap();
    viewer::end(stream).await
}

async fn get(node: &Running, path: &str) -> Reply {
    request(node, HOST, &format!("GET {path}"), "").await
}

#[track_caller]
fn assert_error(reply: &Reply, status: u16, text: &str) {
    let body = String::from_utf8_lossy(&reply.body[..reply.body.len().min(1_000)]);
    assert_eq!((reply.status, reply.header("cache-control")), (status, "no-store"), "{body}");
    assert!(body.contains(text), "{body}");
}

#[tokio::test]
async fn large_files_are_checked_before_their_first_byte_from_origins_and_from_disk() {
    let (scene, body) = (Scene::new().await, large_body());
    let blob = scene.blob(body.clone());
    let part = resource("/part", blob, &body[1_000..=1_499_999]);
    scene.publish(vec![
        resource("/good", blob, &body),
        resource("/bad", blob, b"other"),
        WalrusResource { range_start: Some(1_000), range_end: Some(1_499_999), ..part },
        WalrusResource { range_end: Some(2_000_000), ..resource("/outside", blob, &body) },
    ]);
    // With the lower limit, the blob does not fit in memory and streams from disk.
    for (max, source) in [(ByteSize::mib(256), "walrus"), (ByteSize::mib(1), "disk")] {
        let node = scene.start(|config| {
            (config.verify.max, config.verify.wait) = (max, Span::secs(60));
            config.cache.disk.path = scene.home.path().join("disk");
            config.cache.disk.size = ByteSize::mib(256);
        });
        node.is_ready().await;
        let good = get(&node, "/good").await;
        assert_eq!((good.status, good.header("x-source")), (200, source));
        assert!(good.body == body);
        assert_eq!(request(&node, HOST, "HEAD /bad", "").await.status, 502);
        for path in ["/bad", "/outside", "/outside"] {
            assert_error(&get(&node, path).await, 502, "SHA-256");
        }
        assert_eq!(node.metric(MISMATCHES).await, "2", "a mismatch is remembered");
        let head = request(&node, HOST, "HEAD /part", "").await;
        assert_eq!((head.status, head.header("content-length")), (200, "1499000"));
        let tail = request(&node, HOST, "GET /part", "range: bytes=-8\r\n").await;
        assert_eq!(tail.header("content-range"), "bytes 1498992-1498999/1499000");
        assert_eq!(tail.body, body[1_499_992..1_500_000]);
        eventually("the blob is on disk", async || node.metric("disk_records").await == "2").await;
        node.stop().await;
    }
}

#[tokio::test]
async fn a_file_too_large_to_hold_is_verified_without_storage_nodes() {
    let (scene, body) = (Scene::new().await, large_body());
    scene.publish(vec![resource("/large", scene.blob(body.clone()), &body)]);
    let node = scene.start(|config| config.verify.max = ByteSize::mib(1));
    node.is_ready().await;
    let reply = get(&node, "/large").await;
    assert!(reply.status == 200 && reply.body == body, "{}", reply.status);
    node.stop().await;
}

#[tokio::test]
async fn wrong_unverified_bytes_are_dropped_and_never_pass_for_the_checked_ones() {
    let scene = Scene::new().await;
    let blob = scene.blob("right");
    scene.publish(vec![resource("/a.txt", blob, b"right")]);
    let node = scene.start(|config| config.verify.mode = Mode::Off);
    node.is_ready().await;
    scene.origin.replace(blob.blob(), "wrong".into());
    assert_error(&get(&node, "/a.txt").await, 502, "SHA-256");
    let fetches = scene.origin.asked();
    assert_error(&get(&node, "/a.txt").await, 502, "SHA-256");
    assert_eq!(scene.origin.asked(), fetches, "the rejected copy is remembered");
    for seq in [11, 12] {
        node.purge(seq, blob.blob()).await;
        // Put other wrong bytes in the cache, so that the site's request must fetch again.
        scene.origin.replace(blob.blob(), "other".into());
        assert_eq!(viewer::get(node.edge(), &format!("/v1/blobs/{blob}")).await.body, b"other");
        scene.origin.replace(blob.blob(), "right".into());
        assert_eq!(get(&node, "/a.txt").await.body, b"right");
    }
    assert_eq!(node.metric(MISMATCHES).await, "4");
    node.stop().await;
}

#[tokio::test]
async fn on_chain_headers_replace_quilt_tags_and_the_cors_defaults() {
    let (scene, text) = (Scene::new().await, "body { color: red }\n".repeat(100));
    let tags = [("content-type", "image/png"), ("content-disposition", "attachment")];
    let tags = tags.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
    let patch = NewPatch { identifier: "a".into(), tags, data: text.clone().into() };
    let built = quilt::build(origin::encoding(), vec![patch]).unwrap();
    let patch = ContentId::Patch(built.index.patches()[0].id(scene.origin.store(built.blob)));
    let file = |path, headers| with_headers(resource(path, patch, text.as_bytes()), headers);
    scene.publish(vec![
        file("/a.css", &[("x-frame-options", "DENY"), ("strict-transport-security", "max-age=9")]),
        file("/c", &[("cross-origin-resource-policy", "same-site")]),
        file(
            "/b",
            &[("content-type", "text/html;x=1"), ("access-control-allow-origin", "https://a.test")],
        ),
    ]);
    let node = scene.ready().await;
    for cache in ["MISS", "HIT"] {
        let reply = get(&node, "/a.css").await;
        for (name, value) in [
            ("x-cache", cache),
            ("content-type", "text/css; charset=utf-8"),
            ("cache-control", "public, max-age=0, must-revalidate"),
            ("x-frame-options", "DENY"),
            ("cross-origin-resource-policy", "cross-origin"),
            ("content-disposition", ""),
            ("x-quilt-patch-identifier", ""),
            ("strict-transport-security", ""),
        ] {
            assert_eq!(reply.header(name), value, "{name} of a {cache}");
        }
    }
    let custom = request(&node, "own.test", "GET /a.css", "").await;
    assert_eq!(custom.header("strict-transport-security"), "max-age=9");
    let condition = format!("if-none-match: {}\r\n", custom.header("etag"));
    for (host, hsts) in [("own.test", "max-age=9"), (HOST, "")] {
        let reply = request(&node, host, "GET /a.css", &condition).await;
        assert_eq!((reply.status, reply.header("strict-transport-security")), (304, hsts));
    }
    let gzip = request(&node, HOST, "GET /a.css", "accept-encoding: gzip\r\n").await;
    assert_eq!(gzip.header("content-encoding"), "gzip");
    assert!(gzip.header("etag").ends_with(".gzip\""));

    assert_eq!(get(&node, "/c").await.header("cross-origin-resource-policy"), "same-site");
    let page = get(&node, "/b").await;
    assert_eq!(
        (page.header("content-type"), page.header("content-security-policy")),
        ("text/html;x=1", "")
    );
    node.purge(11, patch.blob()).await;
    let (fetches, condition) =
        (scene.origin.asked(), format!("if-none-match: {}\r\n", page.header("etag")));
    let unchanged = request(&node, HOST, "GET /b", &condition).await;
    assert_eq!((unchanged.status, scene.origin.asked()), (304, fetches));
    for reply in [page, unchanged] {
        assert_eq!(reply.header("access-control-allow-origin"), "https://a.test");
    }
    node.block(12, patch).await;
    assert_error(&request(&node, HOST, "GET /b", &condition).await, 451, "blocked");
    node.stop().await;
}

#[tokio::test]
async fn errors_name_their_cause_and_a_problem_ends_with_an_event() {
    let scene = Scene::new().await;
    let missing = ContentId::try_from(&[7; 32][..]).unwrap();
    scene.publish(vec![
        resource("/index.html", scene.blob("home"), b"home"),
        resource("/gone", missing, b""),
    ]);
    let problem = WalrusSiteProblem::NameExpired;
    scene.control_plane.said(|said| said.sites.problems.insert("/@new".into(), problem));
    let node = scene.ready().await;
    for (host, target, status, text) in [
        ("a_b.wal.test", "GET /", 404, "neither a valid SuiNS name"),
        ("new.wal.test", "GET /", 404, "has expired"),
        (HOST, "GET /gone", 404, "no longer available"),
        (HOST, "GET /status", 404, "no file at this path"),
        (HOST, "GET /loop", 508, "redirect loop"),
        (HOST, "GET /%ff", 400, "INVALID_IDENTIFIER"),
        (HOST, "OPTIONS /", 405, "accepts GET and HEAD"),
    ] {
        for (accept, media) in
            [("*/*", "application/json"), ("text/html", "text/html; charset=utf-8")]
        {
            let reply = request(&node, host, target, &format!("accept: {accept}\r\n")).await;
            assert_error(&reply, status, text);
            assert_eq!(reply.header("content-type"), media);
        }
    }
    assert_eq!(request(&node, HOST, "POST /", "").await.header("allow"), "GET, HEAD");
    let preflight = "origin: https://a.test\r\naccess-control-request-method: GET\r\n";
    assert_eq!(request(&node, HOST, "OPTIONS /", preflight).await.status, 204);

    scene.control_plane.said(|said| {
        let route = said.sites.routes["/@docs"].clone();
        said.sites.routes.insert("/@new".into(), route);
    });
    scene.announce(&node, 11, "/@new").await;
    assert_eq!(request(&node, "new.wal.test", "GET /", "").await.body, b"home");
    node.stop().await;
}
