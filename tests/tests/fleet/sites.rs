//! Sites on their own host names: serving, atomic deploys, takedowns and control plane failures.

#[path = "sites/immutable_deploys.rs"]
mod immutable_deploys;
#[path = "sites/kept_files.rs"]
mod kept_files;
#[path = "sites/manifest_transfer.rs"]
mod manifest_transfer;
#[path = "sites/migration.rs"]
mod migration;
#[path = "sites/order_model.rs"]
mod order_model;
#[path = "sites/passwords.rs"]
mod passwords;
#[path = "sites/protection_model.rs"]
mod protection_model;
#[path = "sites/unsupported_rules.rs"]
mod unsupported_rules;
#[path = "sites/version_skew.rs"]
mod version_skew;

use http::{Method, Request, StatusCode, Version};
use http_body_util::{BodyExt as _, Empty};
use hyper_util::rt::{TokioExecutor, TokioIo};
use serde_json::Value;
use tokio::net::TcpStream;
use wcdn_proto::pb::admin::v1::{CreateDeployRequest, DeployState};
use wcdn_tests::{
    Fleet,
    client::Reply,
    control_plane::Seat,
    eventually,
    operator::Operator,
    sites::{self, manifest},
    uploader::Uploader,
};

use crate::names::{changed, from_each};

const HOST: &str = "blog.localhost";

const FIRST: &[(&str, &str)] = &[
    ("index.html", "first page"),
    ("old.html", "only in the first deploy"),
    ("app-1.5f0e3a1b.js", "first script"),
];

const SECOND: &[(&str, &str)] =
    &[("index.html", "second page"), ("app-2.5f0e3a1b.js", "second script")];

/// Asserts that every edge returns `status` for `path`, and returns the responses.
async fn assert_status(fleet: &Fleet, host: &str, path: &str, status: u16) -> Vec<Reply> {
    let mut replies = Vec::new();
    for edge in 0..fleet.cluster.edges().len() {
        let reply = sites::get(fleet, edge, host, path).await;
        assert_eq!(reply.status, status, "{host}{path} on edge {edge}: {reply:?}");
        replies.push(reply);
    }
    replies
}

/// Asserts that every edge serves `content` at `path`, and returns the last response.
async fn assert_serves(fleet: &Fleet, host: &str, path: &str, content: &str) -> Reply {
    let mut replies = assert_status(fleet, host, path, 200).await;
    for (edge, reply) in replies.iter().enumerate() {
        assert_eq!(reply.body, content, "{host}{path} on edge {edge}");
    }
    replies.pop().unwrap()
}

/// Returns the file in `vault` that stores `content`, which it identifies by its size.
async fn stored_file(api: &Uploader, vault: &str, content: &str) -> Value {
    let list =
        api.ask(Method::GET, &format!("/files?vault={vault}"), "text/plain", "").await.json();
    let files = list["items"].as_array().unwrap();
    let matches: Vec<_> = files.iter().filter(|file| file["size"] == content.len()).collect();
    assert_eq!(matches.len(), 1, "{list}");
    matches[0].clone()
}

#[tokio::test]
async fn a_site_owns_every_path_of_its_host_and_no_other_host() {
    let (fleet, deployer) = sites::fleet(|_| {}).await;
    let api = Uploader::of(&fleet);
    let vault = deployer.create_site("blog").await.vault_id;
    let blob = fleet.store("a blob".into()).await;
    let (by_id, walrus_path) = (format!("/cdn/{blob}"), format!("/v1/blobs/{blob}"));
    let page = "<h1>The home page of the blog</h1>";
    let files = [
        ("index.html", page),
        ("docs/index.html", "docs"),
        ("404.html", "no such page"),
        ("status", "site status"),
        ("cdn/app.js", "site script"),
        ("v1/api.json", "{}"),
        ("_redirects", "/old/* /docs/:splat 301\n/app/* /index.html 200\n"),
        ("_headers", "/docs/*\n  X-Frame-Options: DENY\n"),
    ];
    deployer.deploy("blog", &files).await;

    let home = assert_serves(&fleet, HOST, "/", page).await;
    assert!(home.header("content-type").starts_with("text/html"), "{home:?}");
    for absent in ["content-security-policy", "x-robots-tag", "x-frame-options"] {
        assert_eq!(home.header(absent), "", "{absent}");
    }
    assert_serves(&fleet, "BLOG.localhost:8080", "/app/deep/link?tab=1", page).await;
    assert_eq!(
        assert_serves(&fleet, HOST, "/docs/", "docs").await.header("x-frame-options"),
        "DENY"
    );
    for (path, content) in &files[3..6] {
        assert_serves(&fleet, HOST, &format!("/{path}"), content).await;
    }
    for reply in assert_status(&fleet, HOST, "/old/intro", 301).await {
        assert_eq!(reply.header("location"), "/docs/intro");
    }
    for path in ["/missing", "/_redirects", "/_headers", &by_id, &walrus_path] {
        for reply in assert_status(&fleet, HOST, path, 404).await {
            assert_eq!(reply.body, "no such page", "{path}");
        }
    }
    assert_status(&fleet, "unknown.localhost", "/", 404).await;

    // HTTP/2 carries the host in `:authority`.
    let socket = TokioIo::new(TcpStream::connect(fleet.address()).await.unwrap());
    let handshake = hyper::client::conn::http2::handshake(TokioExecutor::new(), socket);
    let (mut sender, connection) = handshake.await.unwrap();
    let request = Request::get(format!("http://{HOST}/")).body(Empty::<bytes::Bytes>::new());
    let exchange = async {
        let (head, body) = sender.send_request(request.unwrap()).await.unwrap().into_parts();
        assert_eq!((head.version, head.status), (Version::HTTP_2, StatusCode::OK));
        assert!(!head.headers.contains_key("content-security-policy"));
        assert_eq!(body.collect().await.unwrap().to_bytes(), page);
    };
    tokio::select! {
        () = exchange => {}
        closed = connection => panic!("the connection closed: {closed:?}"),
    }

    for host in ["localhost", "cdn.example.com", "blog.localhost.example.com"] {
        assert_serves(&fleet, host, &by_id, "a blob").await;
        assert_serves(&fleet, host, &walrus_path, "a blob").await;
        assert_ne!(assert_status(&fleet, host, "/status", 200).await[0].body, "site status");
    }

    // Neither the private vault nor the site's lookup name is reachable by a named URL.
    let file = stored_file(&api, &vault, page).await;
    let in_vault = format!("{vault}/{}", file["name"].as_str().unwrap());
    for name in [&in_vault, "%2Fblog/index.html", "%2Fblog/", "/blog/index.html", "blog/index.html"]
    {
        for reply in from_each(&fleet, &format!("/cdn/n/{name}")).await {
            assert!(reply.status.is_client_error(), "{name}: {reply:?}");
        }
    }
}

#[tokio::test]
async fn every_edge_serves_the_new_state_once_a_receipt_is_complete() {
    let (fleet, deployer) = sites::fleet(|_| {}).await;
    let api = Uploader::of(&fleet);
    let vault = deployer.create_site("blog").await.vault_id;
    assert_status(&fleet, HOST, "/", 404).await;
    let first = deployer.deploy("blog", FIRST).await;
    let first_host = format!("{}--{HOST}", first.id);
    assert_serves(&fleet, HOST, "/", "first page").await;
    assert_serves(&fleet, HOST, "/old.html", "only in the first deploy").await;

    let draft = [("index.html", "a draft"), ("draft.5f0e3a1b.js", "the script of the draft")];
    let stage_preview = async |files: &[(&str, &str)]| {
        let branch = "review".to_owned();
        let request = CreateDeployRequest { preview: true, branch, ..manifest("blog", files) };
        deployer.stage(request, files).await
    };
    let preview = stage_preview(&draft).await;
    let preview_host = format!("{}--{HOST}", preview.id);
    let branch_host = format!("review--{HOST}");
    assert_status(&fleet, &preview_host, "/", 404).await;
    assert_status(&fleet, &branch_host, "/", 404).await;
    assert_eq!(deployer.publish(&preview).await.state(), DeployState::Preview);
    let reply = assert_serves(&fleet, &preview_host, "/", "a draft").await;
    assert!(reply.header("x-robots-tag").contains("noindex"), "{reply:?}");
    assert_serves(&fleet, HOST, "/", "first page").await;
    assert_status(&fleet, HOST, "/draft.5f0e3a1b.js", 404).await;

    let reply = assert_serves(&fleet, &branch_host, "/", "a draft").await;
    assert!(reply.header("x-robots-tag").contains("noindex"), "{reply:?}");
    let slow_build = stage_preview(&[("index.html", "an older commit")]).await;
    let newest = stage_preview(&[("index.html", "a better draft")]).await;
    deployer.publish(&newest).await;
    deployer.publish(&slow_build).await;
    assert_serves(&fleet, &branch_host, "/", "a better draft").await;
    deployer.delete_deploy(&newest).await;
    assert_serves(&fleet, &branch_host, "/", "an older commit").await;

    let second = deployer.deploy("blog", SECOND).await;
    let second_host = format!("{}--{HOST}", second.id);
    assert_serves(&fleet, HOST, "/", "second page").await;
    assert_serves(&fleet, HOST, "/app-1.5f0e3a1b.js", "first script").await;
    assert_status(&fleet, HOST, "/old.html", 404).await;
    assert_serves(&fleet, &first_host, "/", "first page").await;

    // A rollback skips the deploy that a rerun has replaced with the same files.
    let rerun = deployer.deploy("blog", SECOND).await;
    assert_eq!(deployer.roll_back("blog", "").await.id, first.id);
    assert_serves(&fleet, HOST, "/", "first page").await;
    assert_serves(&fleet, HOST, "/app-2.5f0e3a1b.js", "second script").await;
    assert_serves(&fleet, &second_host, "/", "second page").await;

    deployer.delete_deploy(&rerun).await;
    deployer.delete_deploy(&second).await;
    assert_status(&fleet, HOST, "/app-2.5f0e3a1b.js", 404).await;
    assert_status(&fleet, &second_host, "/", 404).await;

    let script = stored_file(&api, &vault, "first script").await;
    let content_id = [script["blobId"].as_str().unwrap()];
    deployer.operator.block(&content_id).await;
    assert_status(&fleet, HOST, "/app-1.5f0e3a1b.js", 451).await;
    deployer.operator.unblock(&content_id).await;
    for host in [HOST, &first_host] {
        assert_serves(&fleet, host, "/app-1.5f0e3a1b.js", "first script").await;
    }

    let file = format!("/files/{}?force=true", script["id"].as_str().unwrap());
    changed(&fleet, &api, (Method::DELETE, &file), &Value::Null).await;
    for host in [HOST, &first_host] {
        assert_status(&fleet, host, "/app-1.5f0e3a1b.js", 404).await;
        assert_serves(&fleet, host, "/", "first page").await;
    }

    deployer.delete_site("blog").await;
    for host in [HOST, &first_host, &preview_host] {
        assert_status(&fleet, host, "/", 404).await;
    }
}

#[tokio::test]
async fn an_interrupted_deploy_changes_nothing_and_can_be_repeated() {
    let data = tempfile::tempdir().unwrap();
    let (mut fleet, deployer) = sites::fleet(|topology| {
        topology.data = Some(data.path().to_owned());
    })
    .await;
    let vault = deployer.create_site("blog").await.vault_id;
    let first = deployer.deploy("blog", FIRST).await;
    let assert_unchanged = async |fleet: &Fleet| {
        assert_serves(fleet, HOST, "/", "first page").await;
        for path in ["/unpublished.5f0e3a1b.js", "/app-2.5f0e3a1b.js"] {
            assert_status(fleet, HOST, path, 404).await;
        }
    };
    let unpublished =
        [("index.html", "never published"), ("unpublished.5f0e3a1b.js", "never served")];
    deployer.stage(manifest("blog", &unpublished), &unpublished).await;
    deployer.operator.barrier().await;
    assert_unchanged(&fleet).await;

    // Replace the control plane with a process that can be killed.
    let mut seat = Seat::of(fleet.cluster.control_plane().unwrap(), data.path());
    let config = data.path().join("control-plane.toml");
    let publisher = format!("[[publisher]]\nname = 'publisher-1'\nurl = '{}'", fleet.publisher());
    std::fs::write(&config, publisher).unwrap();
    seat.set("WCDN_CONFIG", config.to_str().unwrap());
    seat.set("WCDN_HEALTH__ALLOW_PRIVATE", "true");
    seat.set("WCDN_WALRUS__N_SHARDS", &fleet.encoding.n_shards().to_string());
    seat.set("WCDN_STORING__QUILT_DELAY", "50ms");
    seat.set("WCDN_SITES__DOMAIN", "localhost");
    fleet.cluster.stop_control_plane().await;
    let process = seat.start().await;
    let deployer = sites::Deployer { operator: Operator::new(seat.grpc, &seat.key) };
    deployer.operator.sees(3).await;
    assert_unchanged(&fleet).await;
    let missing = deployer.create_deploy(manifest("blog", SECOND)).await.missing;
    assert_eq!(missing.len(), 2, "{missing:?}");
    deployer.upload(&vault, &missing[0], SECOND).await;
    process.kill().await;
    assert_unchanged(&fleet).await;

    let _process = seat.start().await;
    let deployer = sites::Deployer { operator: Operator::new(seat.grpc, &seat.key) };
    deployer.operator.sees(3).await;
    assert_eq!(deployer.site("blog").await.live_deploy, first.id);
    assert_unchanged(&fleet).await;
    deployer.deploy("blog", SECOND).await;
    assert_serves(&fleet, HOST, "/", "second page").await;
    assert_serves(&fleet, HOST, "/app-2.5f0e3a1b.js", "second script").await;
}

#[tokio::test]
async fn traffic_counts_under_the_vault_and_an_edge_restarts_without_a_control_plane() {
    let (mut fleet, deployer) = sites::fleet(|_| {}).await;
    let api = Uploader::of(&fleet);
    let vault = deployer.create_site("blog").await.vault_id;
    deployer.deploy("blog", FIRST).await;
    deployer.deploy("blog", SECOND).await;
    let assert_served = async |fleet: &Fleet| {
        assert_serves(fleet, HOST, "/", "second page").await;
        assert_serves(fleet, HOST, "/app-1.5f0e3a1b.js", "first script").await;
    };
    assert_served(&fleet).await;

    let path = format!("/analytics/traffic?vault={vault}");
    let total = async || api.ask(Method::GET, &path, "text/plain", "").await.json()["total"].take();
    eventually("every edge has reported", async || total().await["requests"].as_u64() >= Some(6))
        .await;
    let total = total().await;
    assert_eq!(total["requests"], 6, "{total}");
    assert_eq!(total["bytes"], 3 * ("second page".len() + "first script".len()), "{total}");

    fleet.stop_control_plane().await;
    fleet.restart_edge(0, |_| {}).await;
    assert_served(&fleet).await;
    assert_serves(&fleet, HOST, "/app-2.5f0e3a1b.js", "second script").await;
}
