//! Unsigned S3 reads return only what an edge would serve to the same viewer. The matrix covers blocks, caps and billing.

use std::net::IpAddr;

use http::Method;
use serde_json::{Value, json};
use wcdn_tests::client::{Client, Protocol};

use crate::support::{
    account::{success, xml_text},
    network::{Database, Network},
};

#[tokio::test]
async fn an_edge_applies_its_rules_to_the_client_of_an_unsigned_read() {
    let directory = tempfile::tempdir().unwrap();
    let log = directory.path().join("access.log");
    let network = Network::start(Database::Sqlite, |topology| {
        topology.edge.access_log.to = log.clone();
        topology.control.uploads.serve_pending = false;
    })
    .await;
    let ann = network.tenant("ann").await;
    for vault in [
        json!({"name": "art", "allowedReferrers": ["app.test"]}),
        json!({"name": "www", "site": true}),
        json!({"name": "slow", "batch": true, "batchDelay": 3_600}),
    ] {
        ann.rest.has_vault(vault).await;
    }
    ann.store("art", "a.txt", "art").await;
    ann.store("www", "_redirects", "/hidden.txt /about.html 200!\n/gone.txt /about.html 404!")
        .await;
    for name in ["about.html", "hidden.txt", "gone.txt"] {
        ann.store("www", name, name).await;
    }
    success(ann.s3(Method::PUT, "/slow/pending.txt", "in the spool").await);
    network.fleet.operator().barrier().await;

    let client = Client::at(IpAddr::from([127, 0, 0, 2]), Protocol::Http1);
    let read = async |method: Method, path: &str, (name, value): (&str, &str)| {
        client.request(method, &network.s3_url(path)).header(name, value).send().await
    };
    let any = ("accept", "*/*");
    for (path, header, status, code) in [
        ("/art/a.txt", ("referer", "https://app.test/"), 200, ""),
        ("/art/a.txt", ("referer", "https://other.test/"), 403, "AccessDenied"),
        ("/art/a.txt", ("if-none-match", "*"), 304, ""),
        ("/art/a.txt", ("if-match", "\"other\""), 412, "PreconditionFailed"),
        ("/art/a.txt", ("range", "bytes=1-"), 206, ""),
        ("/art/a.txt", ("range", "bytes=3-"), 416, "InvalidRange"),
        ("/slow/pending.txt", any, 404, "NoSuchKey"),
        ("/www/_redirects", any, 404, "NoSuchKey"),
        ("/www/gone.txt", any, 404, "NoSuchKey"),
    ] {
        let reply = read(Method::GET, path, header).await;
        assert_eq!((reply.status.as_u16(), xml_text(&reply, "Code")), (status, code), "{path}");
        assert_eq!(read(Method::HEAD, path, header).await.status, status, "{path} {header:?}");
    }
    assert_eq!(read(Method::GET, "/www/hidden.txt", any).await.status, 307);

    let art = read(Method::GET, "/art/a.txt", ("x-request-id", "relayed")).await;
    assert!(art.header("cache-control").starts_with("private"), "{art:?}");
    assert_eq!(art.header("x-wcdn-content-id"), "");
    let page = read(Method::GET, "/www/about.html", any).await;
    assert_eq!(page.body, "about.html");
    assert_eq!(page.header("content-security-policy"), "sandbox");

    // Only a control plane can name another viewer.
    let direct = network.fleet.edge(0, "/cdn/n/art/a.txt");
    let direct = client.request(Method::GET, &direct).header("x-request-id", "direct");
    success(direct.header("if-match", "*").header("x-wcdn-viewer", "192.0.2.1").send().await);
    network.fleet.stop().await;
    let lines = std::fs::read_to_string(log).unwrap();
    for id in ["\"relayed\"", "\"direct\""] {
        let line = lines.lines().find(|line| line.contains(id)).unwrap();
        assert_eq!(serde_json::from_str::<Value>(line).unwrap()["client"], "127.0.0.2", "{line}");
    }
}
