//! Reads of split files through an edge and the S3 API.

use http::Method;
use http_body_util::BodyExt as _;
use serde_json::json;
use wcdn_node::config::Only;
use wcdn_proto::ByteSize;
use wcdn_tests::{Fleet, bytes, client::Client, sites, uploader::fault};

use super::support::{PART, PATH, assert_body, part_ids, start, store};
use crate::support::account::Account;

const S3_PATH: &str = "/films/a.bin";

/// Reads a file of three parts in every way that depends on offsets.
async fn assert_reads(fleet: &Fleet, account: &Account, content: &[u8]) {
    let url = fleet.edge(0, PATH);
    let size = content.len();
    assert_eq!(fleet.client.head(&url).await.header("content-length"), size.to_string());
    for range in [PART - 1..PART + 1, PART..2 * PART, 5..2 * PART + 5, size - 1..size] {
        let header = format!("bytes={}-{}", range.start, range.end - 1);
        let expected = &content[range];
        assert_body(&fleet.client.range(&url, &header).await, expected);
        let header = Some(("range", header.as_str()));
        assert_body(&account.s3_with(Method::GET, S3_PATH, header, "").await, expected);
    }
    assert_eq!(fleet.client.range(&url, &format!("bytes={size}-")).await.status, 416);

    let multipart = fleet.client.range(&url, "bytes=-20,0-19").await;
    assert_eq!(multipart.status, 206);
    for expected in [&content[size - 20..], &content[..20]] {
        assert!(multipart.body.windows(20).any(|window| window == expected));
    }

    assert_body(&account.s3(Method::GET, S3_PATH, "").await, content);
    let whole = fleet.get(PATH).await;
    assert_body(&whole, content);
    let request = fleet.client.request(Method::GET, &url);
    assert_eq!(request.header("if-none-match", whole.header("etag")).send().await.status, 304);
}

#[tokio::test]
async fn a_seek_fetches_one_part_and_a_purge_or_block_of_a_part_applies_to_the_file() {
    let (fleet, account) = start(|_| {}).await;
    account.rest.has_vault(json!({"name": "films", "access": "public"})).await;
    let content = bytes(1, 2 * PART + 1_000);
    let parts = part_ids(&fleet, &content);
    store(&fleet, &account, &content).await;

    let others = async || fleet.fetches(&parts[0]).await + fleet.fetches(&parts[2]).await;
    let before = others().await;
    let range = format!("bytes={PART}-{}", PART + 9);
    assert_body(&fleet.client.range(&fleet.edge(0, PATH), &range).await, &content[PART..PART + 10]);
    let line = format!("download films/a.bin --range {PART}-{} -o -", PART + 9);
    assert_eq!(account.cli.run(&line).await.stdout, content[PART..PART + 10]);
    assert_eq!(others().await, before);
    Box::pin(assert_reads(&fleet, &account, &content)).await;

    let before = fleet.fetches(&parts[1]).await;
    fleet.operator().purge(&[parts[1]]).await;
    assert_body(&fleet.get(PATH).await, &content);
    assert!(fleet.fetches(&parts[1]).await > before);

    fleet.operator().block(&[parts[2]]).await;
    assert_eq!(fleet.client.range(&fleet.edge(0, PATH), "bytes=0-9").await.status, 451);
    assert_eq!(account.s3(Method::GET, S3_PATH, "").await.status, 403);
}

#[tokio::test]
async fn encrypted_files_and_site_files_are_joined_from_their_parts() {
    let (fleet, account) = start(|_| {}).await;
    let vault = json!({"name": "films", "access": "public", "serverSideEncryption": true});
    account.rest.has_vault(vault).await;
    let content = bytes(1, 2 * PART + 1_000);
    store(&fleet, &account, &content).await;
    Box::pin(assert_reads(&fleet, &account, &content)).await;

    let text = "abc".repeat(PART / 2);
    account.host("blog", &[("index.html", "<h1>home</h1>"), ("large.txt", &text)]).await;
    assert_body(&sites::get(&fleet, 0, "blog.localhost", "/large.txt").await, text.as_bytes());
}

#[tokio::test]
async fn a_pending_download_continues_from_the_parts_and_the_etag_stays() {
    let (mut fleet, account) =
        start(|topology| topology.control.uploads.part_size = ByteSize::mib(3)).await;
    account.rest.has_vault(json!({"name": "films", "access": "public"})).await;
    fault(&fleet.publisher(), json!({"status": 503})).await;
    // More than the edge reads ahead and the sockets buffer.
    let content = bytes(1, 12 << 20);
    let id = account.rest.upload_to("films", "a.bin", &content).await;
    let viewer = Client::with_small_receive_buffer();
    let request = viewer.request(Method::GET, &fleet.edge(0, PATH));
    let (status, headers, body) = request.open().await.unwrap();
    assert_eq!(status, 200);

    fault(&fleet.publisher(), json!({})).await;
    account.rest.sees(&id, "certified", 1).await;
    fleet.operator().barrier().await;
    fleet.stop_control_plane().await;
    assert!(body.collect().await.unwrap().to_bytes() == content);
    let tail = fleet.client.range(&fleet.edge(0, PATH), "bytes=-10").await;
    assert_eq!(tail.headers["etag"], headers["etag"]);
}

#[tokio::test]
async fn an_edge_for_pinned_content_needs_a_pin_of_every_part() {
    let (fleet, account) = start(|topology| topology.edge.content.only = Some(Only::Pinned)).await;
    account.rest.has_vault(json!({"name": "films", "access": "public"})).await;
    let content = bytes(1, PART + 1_000);
    store(&fleet, &account, &content).await;

    fleet.operator().hold(&part_ids(&fleet, &content)[..1]).await;
    let pinned_part = fleet.client.range(&fleet.edge(0, PATH), "bytes=0-9").await;
    assert_eq!(pinned_part.code(), "NOT_SERVED_HERE");
    account.run("cache pins create films/a.bin --wait").await;
    assert_body(&fleet.get(PATH).await, &content);
}

#[tokio::test]
async fn a_block_of_a_part_that_was_already_sent_ends_a_download_by_name() {
    let (fleet, account) = start(|topology| topology.edge.content.only = Some(Only::Names)).await;
    account.rest.has_vault(json!({"name": "films", "access": "public"})).await;
    let content = bytes(1, 2 * PART);
    let parts = part_ids(&fleet, &content);
    store(&fleet, &account, &content).await;
    assert_eq!(fleet.get(&format!("/cdn/{}", parts[0])).await.code(), "NOT_SERVED_HERE");
    assert_body(&fleet.get(PATH).await, &content);

    // The first part stays in memory, and the second one stalls at the aggregators.
    fleet.operator().purge(&[parts[1]]).await;
    fleet.fault_all(json!({"hold_at": 1})).await;
    let request = fleet.client.request(Method::GET, &fleet.edge(0, PATH));
    let (status, _, mut body) = request.open().await.unwrap();
    assert_eq!(status, 200);
    let mut received = 0;
    while received < PART {
        received += body.frame().await.unwrap().unwrap().into_data().unwrap().len();
    }
    fleet.operator().block(&[parts[0]]).await;
    fleet.fault_all(json!({})).await;
    assert!(body.collect().await.is_err());
    assert_eq!(fleet.metric("wcdn_events_responses_cut_total", "").await, 1.0);
}
