//! Edges serve uploads that are not on Walrus yet.

use std::fs;

use futures_util::future::join_all;
use http::Method;
use serde_json::json;
use wcdn_tests::{bytes, eventually, region, uploader};

use crate::{
    names::signed_urls::link,
    support::{
        account::{Account, success},
        network::{Database, Network},
    },
};

on_both_databases!(
    every_upload_route_is_served_with_the_publisher_down,
    a_tenant_cannot_evict_another_tenants_pending_bytes
);

async fn start(database: Database) -> (Network, Account) {
    let network = Network::start(database, |topology| topology.max_body = usize::MAX).await;
    network.set_publisher_down(true).await;
    let ann = network.tenant("ann").await;
    (network, ann)
}

async fn every_upload_route_is_served_with_the_publisher_down(database: Database) {
    let (network, ann) = start(database).await;
    let url = "http://cdn.test/cdn/n/ann/a.txt";
    network.assert_status(url, 404).await;
    ann.rest.upload_to("ann", "a.txt", &"form".into()).await;
    let signed = format!(
        "http://cdn.test{}",
        link(&ann.rest, json!({"vault": "ann", "path": "a.txt"})).await
    );
    let assert_served = async |content: &str, language: &str| {
        for url in [url, &signed] {
            eventually(content, async || network.visit(url).await.body == content).await;
            assert_eq!(network.visit(url).await.header("content-language"), language);
        }
    };
    assert_served("form", "").await;

    let tus = ann
        .rest
        .client
        .request(Method::POST, &format!("{}/uploads", ann.rest.api))
        .header("x-api-key", &ann.rest.key)
        .header("tus-resumable", "1.0.0")
        .header("upload-length", "3")
        .header("upload-metadata", "vault YW5u,filename YS50eHQ=,wcdn-header-content-language ZGU=")
        .header("content-type", "application/offset+octet-stream");
    success(tus.body("tus").send().await);
    assert_served("tus", "de").await;

    success(ann.s3(Method::PUT, "/ann/a.txt", "s3").await);
    assert_served("s3", "").await;

    ann.cli.write("a.txt", "grpc");
    ann.run("upload a.txt --vault ann --header Cache-Control:public,max-age=999999").await;
    assert_served("grpc", "").await;
    assert_eq!(ann.run("download ann/a.txt -o -").await, "grpc");
    assert_eq!(network.visit(url).await.header("cache-control"), "public,max-age=999999");
    success(ann.send(Method::PATCH, "/vaults/ann", json!({"access": "private"})).await);
    eventually("the vault is private", async || network.visit(url).await.status == 403).await;
    assert!(
        network.assert_status(&signed, 200).await.header("cache-control").starts_with("private")
    );
}

async fn a_tenant_cannot_evict_another_tenants_pending_bytes(database: Database) {
    let (network, ann) = start(database).await;
    let bob = network.tenant("bob").await;
    let url = "http://cdn.test/cdn/n/ann-files/a";
    for (tenant, vault, source) in
        [(&ann, "ann-files", "control-plane"), (&bob, "bob-files", "memory")]
    {
        tenant.rest.has_vault(json!({"name": vault, "batch": true, "batchDelay": 3_600})).await;
        tenant.rest.upload_to(vault, "a", &"shared".into()).await;
        network.assert_status(url, 200).await;
        tenant.run(&format!("purge --vault {vault} --wait")).await;
        assert_eq!(network.visit(url).await.header("x-source"), source);
    }
}

#[tokio::test]
async fn a_block_by_name_covers_the_certified_and_the_pending_version() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let ann = network.tenant("ann").await;
    ann.store("ann", "a", "reported").await;
    network.set_publisher_down(true).await;
    ann.rest.upload_to("ann", "a", &"overwritten".into()).await;
    network.operator.run("block ann/a --wait").await;
    for query in ["", "?version=1"] {
        network.assert_status(&format!("http://cdn.test/cdn/n/ann/a{query}"), 451).await;
    }
}

#[tokio::test]
async fn a_region_reads_a_file_once_and_shares_it_during_an_outage() {
    let mut fleet = region::peered(|topology| topology.regions = 1).await;
    let rest = uploader::Uploader::of(&fleet);
    uploader::fault(&fleet.publisher(), json!({"status": 503})).await;
    rest.has_vault(json!({"name": "photos"})).await;
    let content = bytes(1, 5 << 19);
    rest.upload("a", &content).await;
    let read = async |n: usize| fleet.client.get(&fleet.edge(n % 3, "/cdn/n/photos/a")).await;
    let replies = join_all((0..12).map(read)).await;
    for reply in &replies {
        assert!(reply.body == content, "{}", reply.status);
    }
    let admin = fleet.cluster.control_plane().unwrap().admin;
    let metrics = fleet.client.get(&format!("http://{admin}/metrics")).await.body;
    let value = str::from_utf8(&metrics)
        .unwrap()
        .lines()
        .find_map(|line| line.strip_prefix("wcdn_control_pending_read_bytes_total "));
    // Three chunks and their hashes.
    assert_eq!(value.unwrap().parse(), Ok(content.len() + 3 * 32));

    // After a restart, the file's owner is the only edge without it.
    let is_owner = |edge: &usize| {
        replies.iter().skip(*edge).step_by(3).all(|it| it.header("x-source") != "peer")
    };
    let owner = (0..3).find(is_owner).unwrap();
    fleet.restart_edge(owner, |_| {}).await;
    region::know_each_other(&fleet).await;
    fleet.stop_control_plane().await;
    let reply = fleet.client.get(&fleet.edge(owner, "/cdn/n/photos/a")).await;
    assert!(reply.body == content, "{}", reply.status);
    assert_eq!(reply.header("x-source"), "peer");
}

#[tokio::test]
async fn without_a_control_plane_only_cached_chunks_are_served() {
    let (mut network, ann) = start(Database::Sqlite).await;
    let (url, content) = (network.fleet.edge(0, "/cdn/n/ann/a"), bytes(1, 2 << 20));
    ann.rest.upload_to("ann", "a", &content).await;
    assert_eq!(network.fleet.client.range(&url, "bytes=0-9").await.body, content[..10]);
    network.fleet.stop_control_plane().await;
    assert_eq!(network.fleet.client.range(&url, "bytes=10-19").await.body, content[10..20]);
    let reply = network.fleet.client.range(&url, "bytes=-10").await;
    assert!(reply.status == 503 && reply.header("retry-after").parse::<u32>().is_ok(), "{reply:?}");
    network.fleet.start_control_plane().await;
    assert!(network.visit(&url).await.body == content);
}

#[tokio::test]
async fn corrupt_bytes_in_the_spool_are_not_served() {
    let spool = tempfile::tempdir().unwrap();
    let network = Network::start(Database::Sqlite, |it| {
        it.control.uploads.spool_dir = Some(spool.path().into())
    })
    .await;
    let rest = &network.operator.rest;
    rest.has_vault(json!({"name": "photos", "batch": true, "batchDelay": 3_600})).await;
    for (name, size) in [("small", 500_000), ("large", 2 << 20)] {
        rest.upload(name, &bytes(1, size)).await;
        let mut entries = fs::read_dir(&spool).unwrap().map(Result::unwrap);
        let entry = entries.find(|it| it.metadata().unwrap().len() == size as u64).unwrap();
        fs::write(entry.path(), bytes(2, size)).unwrap();
        network.assert_status(&format!("http://cdn.test/cdn/n/photos/{name}"), 503).await;
    }
}

#[tokio::test]
async fn pending_rule_files_apply() {
    let (network, ann) = start(Database::Sqlite).await;
    ann.rest.has_vault(json!({"name": "blog", "site": true})).await;
    ann.rest.upload_to("blog", "_redirects", &"/old /new 301".into()).await;
    let reply = network.assert_status("http://cdn.test/cdn/n/blog/old", 301).await;
    assert_eq!(reply.header("location"), "/cdn/n/blog/new");
}

#[tokio::test]
async fn a_page_is_uploaded_after_its_assets_without_waiting_for_walrus() {
    let (network, ann) = start(Database::Sqlite).await;
    ann.rest.has_vault(json!({"name": "blog", "site": true})).await;
    ann.cli.write("dist/index.html", "<script src=z.js></script>");
    ann.cli.write("dist/z.js", vec![b';'; 2 << 20]);
    let files = ann.run_json("upload dist/ --vault blog").await["files"].take();
    let created =
        |n: usize| files[n]["createdAt"].as_str().unwrap().parse::<jiff::Timestamp>().unwrap();
    assert!(files[0]["name"] == "index.html" && created(0) >= created(1), "{files}");
    network.assert_status("http://cdn.test/cdn/n/blog/z.js", 200).await;
}

#[tokio::test]
async fn a_small_slash_key_of_a_denied_type_is_stored_but_not_served() {
    let network = Network::start(Database::Sqlite, |topology| {
        topology.control.uploads.deny = vec!["application/pdf".parse().unwrap()];
    })
    .await;
    let ann = network.tenant("ann").await;
    let document = "%PDF-1.7\n";
    success(ann.s3(Method::PUT, "/ann/dir/", document).await);
    assert_eq!(ann.s3(Method::PUT, "/ann/dir/", document.repeat(200)).await.status, 400);
    assert_eq!(ann.s3(Method::GET, "/ann/dir/", "").await.body, document);
    assert_eq!(network.visit("http://cdn.test/cdn/n/ann/dir/").await.status, 404);
}

#[tokio::test]
async fn a_small_slash_key_is_stored_but_not_served_in_a_scanner_outage() {
    let network = Network::start(Database::Sqlite, |topology| {
        topology.control.uploads.scanner = Some("unix:/nowhere/clamd.ctl".parse().unwrap());
    })
    .await;
    let ann = network.tenant("ann").await;
    success(ann.s3(Method::PUT, "/ann/dir/", "small").await);
    assert_eq!(ann.s3(Method::PUT, "/ann/dir/", "a".repeat(1025)).await.status, 503);
    assert_eq!(ann.s3(Method::PUT, "/ann/file", "small").await.status, 503);
    assert_eq!(ann.s3(Method::GET, "/ann/dir/", "").await.body, "small");
    assert_eq!(network.visit("http://cdn.test/cdn/n/ann/dir/").await.status, 404);
}
