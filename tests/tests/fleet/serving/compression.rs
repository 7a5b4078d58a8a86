//! Brotli and gzip responses: where they are enabled, their headers, and their removal by purges and blocks.

use std::io::Read as _;

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::json;
use wcdn_tests::{
    Fleet,
    client::{Client, Reply},
    region, sites,
};

use crate::{
    names::{changed, filled, signed_urls::link},
    uploads,
};

const BROWSER: (&str, &str) = ("accept-encoding", "gzip, deflate, br, zstd");
const GZIP: (&str, &str) = ("accept-encoding", "br;q=0, gzip");

fn text(seed: u32) -> String {
    (0..40).map(|n| format!(".column-{n} {{ margin: {seed}px; display: block }}\n")).collect()
}

async fn send(client: &Client, method: Method, url: &str, headers: &[(&str, &str)]) -> Reply {
    let request = client.request(method, url);
    headers.iter().fold(request, |it, (name, value)| it.header(name, value)).send().await
}

pub(crate) async fn get(client: &Client, url: &str, headers: &[(&str, &str)]) -> Reply {
    send(client, Method::GET, url, headers).await
}

/// Sends one request, and checks that the response has the coding and decodes to `expected`.
pub(crate) async fn compressed(
    client: &Client,
    url: &str,
    headers: &[(&str, &str)],
    (coding, expected): (&str, &str),
) -> Reply {
    let reply = get(client, url, headers).await;
    assert_eq!(reply.header("content-encoding"), coding, "{url}");
    let mut decoded = String::new();
    match coding {
        "br" => brotli::Decompressor::new(&reply.body[..], 4_096).read_to_string(&mut decoded),
        _ => flate2::read::GzDecoder::new(&reply.body[..]).read_to_string(&mut decoded),
    }
    .unwrap();
    assert_eq!(decoded, expected);
    assert_eq!(reply.header("content-length"), reply.body.len().to_string());
    reply
}

/// Returns all `Vary` lines, separated by `|`.
fn vary(reply: &Reply) -> String {
    let lines = reply.headers.get_all("vary").iter().map(|line| line.to_str().unwrap());
    lines.collect::<Vec<_>>().join("|")
}

async fn assert_never_compressed(fleet: &Fleet, url: &str, headers: &[(&str, &str)]) {
    for _ in 0..3 {
        let reply = get(&fleet.client, url, headers).await;
        assert_eq!(reply.status, StatusCode::OK, "{url}");
        assert_eq!((reply.header("content-encoding"), &*vary(&reply)), ("", ""), "{url}");
    }
}

#[tokio::test]
async fn id_urls_negotiate_revalidate_and_lose_their_variants_to_purges_and_blocks() {
    let (fleet, _) = uploads::fleet(|topology| {
        topology.regions = 1;
        topology.edge.cache.compress_by_id = true;
    })
    .await;
    let (text, operator) = (text(1), fleet.operator());
    let id = fleet.store(Bytes::from(text.clone())).await;
    let (url, strong) = (fleet.edge(0, &format!("/cdn/{id}")), format!("\"{id}\""));
    let first = get(&fleet.client, &url, &[]).await;
    assert_eq!((&first.body[..], &*vary(&first)), (text.as_bytes(), "accept-encoding"));

    for client in [&fleet.client, &Client::http2()] {
        for (accept, coding) in [(BROWSER, "br"), (GZIP, "gzip")] {
            let reply = compressed(client, &url, &[accept], (coding, &text)).await;
            let weak = format!("W/\"{id}.{coding}\"");
            assert_eq!((reply.header("etag"), &*vary(&reply)), (&*weak, "accept-encoding"));
            assert_eq!(reply.header("content-type"), first.header("content-type"));
            for etag in [&weak, &strong] {
                let reply = get(client, &url, &[accept, ("if-none-match", etag)]).await;
                assert_eq!((reply.status.as_u16(), reply.header("etag")), (304, etag.as_str()));
                assert_eq!(vary(&reply), "accept-encoding");
            }
        }
    }
    let weak = format!("W/\"{id}.br\"");
    for (method, headers, status, length) in [
        (Method::GET, &[][..], 200, text.len()),
        (Method::GET, &[("accept-encoding", "*;q=0")], 200, text.len()),
        (Method::GET, &[("if-none-match", weak.as_str())], 200, text.len()),
        (Method::GET, &[BROWSER, ("if-match", strong.as_str())], 200, text.len()),
        (Method::GET, &[BROWSER, ("range", "bytes=0-9")], 206, 10),
        (Method::GET, &[BROWSER, ("range", "bytes=0-9"), ("if-range", &weak)], 200, text.len()),
        (Method::HEAD, &[BROWSER], 200, text.len()),
    ] {
        let reply = send(&fleet.client, method, &url, headers).await;
        assert_eq!((reply.status.as_u16(), reply.header("content-encoding")), (status, ""));
        assert_eq!(reply.header("content-length"), length.to_string(), "{headers:?}");
        assert_eq!((reply.header("etag"), &*vary(&reply)), (&*strong, "accept-encoding"));
    }

    let short = fleet.store(Bytes::from("a".repeat(511))).await;
    let binary = fleet.store(Bytes::from(vec![0; 2_000])).await;
    for path in [format!("/v1/blobs/{id}"), format!("/cdn/{short}"), format!("/cdn/{binary}")] {
        assert_never_compressed(&fleet, &fleet.edge(0, &path), &[BROWSER]).await;
    }
    assert!(fleet.metric("wcdn_compression_saved_bytes_total", "").await > 0.0);
    assert_eq!(fleet.metric("wcdn_compression_jobs_total", "encoding=\"gzip\"").await, 1.0);

    operator.purge(&[id]).await;
    let reply = compressed(&fleet.client, &url, &[BROWSER], ("br", &text)).await;
    assert_eq!(reply.header("x-cache"), "MISS");
    operator.block(&[id]).await;
    for headers in [&[BROWSER][..], &[BROWSER, ("if-none-match", &weak)]] {
        assert_eq!(get(&fleet.client, &url, headers).await.status.as_u16(), 451);
    }
}

#[tokio::test]
async fn the_first_viewer_of_one_mebibyte_gets_it_compressed_from_walrus_and_from_a_peer() {
    let fleet = region::peered(|topology| {
        topology.regions = 1;
        topology.edge.cache.compress_by_id = true;
    })
    .await;
    let text = "0123456789abcde\n".repeat(1 << 16);
    let id = fleet.store(Bytes::from(text.clone())).await;
    for (edge, source) in region::owners(&id).into_iter().zip(["walrus", "peer"]) {
        let url = fleet.edge(edge, &format!("/cdn/{id}"));
        let reply = compressed(&fleet.client, &url, &[GZIP], ("gzip", &text)).await;
        assert_eq!(reply.header("x-source"), source);
    }
}

#[tokio::test]
async fn named_urls_follow_their_vault_and_keep_a_private_id_secret() {
    let (fleet, owner) = uploads::fleet(|it| it.regions = 1).await;
    let text = text(2);
    owner.has_vault(json!({"name": "styles", "access": "private"})).await;
    let files = filled(&fleet, &owner, "styles", &[("a.css", &text)]).await;
    let id = files[0]["blobId"].as_str().unwrap();
    let url = fleet.edge(0, &link(&owner, json!({"vault": "styles", "path": "a.css"})).await);
    assert_never_compressed(&fleet, &url, &[BROWSER]).await;
    let opaque = get(&fleet.client, &url, &[]).await.header("etag").trim_matches('"').to_owned();

    changed(&fleet, &owner, (Method::PATCH, "/vaults/styles"), &json!({"compress": true})).await;
    let reply = compressed(&fleet.client, &url, &[BROWSER], ("br", &text)).await;
    let weak = format!("W/\"{opaque}.br\"");
    assert_eq!(reply.header("etag"), weak);
    assert!(!format!("{:?}", reply.headers).contains(id));
    let revalidation = [BROWSER, ("if-none-match", &weak)];
    let reply = get(&fleet.client, &url, &revalidation).await;
    assert_eq!((reply.status.as_u16(), reply.header("etag")), (304, weak.as_str()));
    assert_never_compressed(&fleet, &fleet.edge(0, &format!("/cdn/{id}")), &[BROWSER]).await;
    assert!(owner.file("styles%2Fa.css").await["blobUrl"].is_null());

    changed(&fleet, &owner, (Method::PATCH, "/vaults/styles"), &json!({"compress": false})).await;
    assert_never_compressed(&fleet, &url, &revalidation).await;
}

#[tokio::test]
async fn site_hosts_are_compressed_with_one_vary_header_and_no_sandbox() {
    let (fleet, deployer) = sites::fleet(|topology| {
        topology.regions = 1;
        let origins = ["https://app.example"].iter().map(|origin| origin.parse().unwrap());
        topology.edge.cors.origins = origins.collect();
    })
    .await;
    let (page, style, raw) =
        (format!("<!doctype html><style>{}</style>", text(3)), text(4), text(5));
    let rules = "/a.css\n Vary: Cookie\n/raw.css\n Cache-Control: no-transform\n";
    let files = [
        ("index.html", page.as_str()),
        ("404.html", &page),
        ("a.css", &style),
        ("raw.css", &raw),
        ("_headers", rules),
    ];
    deployer.create_site("blog").await;
    deployer.deploy("blog", &files).await;
    let (client, host) = (&fleet.client, ("host", "blog.localhost"));
    for (path, status, content, expected) in [
        ("/", 200, &page, "origin, accept-encoding"),
        ("/missing", 404, &page, "origin, accept-encoding"),
        ("/a.css", 200, &style, "Cookie, origin, accept-encoding"),
    ] {
        let url = fleet.edge(0, path);
        let reply = compressed(client, &url, &[host, BROWSER], ("br", content)).await;
        assert_eq!((reply.status.as_u16(), &*vary(&reply)), (status, expected));
        assert_eq!(reply.header("content-security-policy"), "");
        let again =
            get(client, &url, &[host, BROWSER, ("if-none-match", reply.header("etag"))]).await;
        let status = if status == 200 { 304 } else { status };
        assert_eq!((again.status.as_u16(), &*vary(&again)), (status, expected));
    }
    let reply = get(client, &fleet.edge(0, "/raw.css"), &[host, BROWSER]).await;
    assert_eq!((&reply.body[..], &*vary(&reply)), (raw.as_bytes(), "origin"));
}
