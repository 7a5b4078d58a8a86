//! One owner cannot take all of a shared resource, or avoid its quota.

use std::time::Duration;

use http::{Method, Uri};
use serde_json::{Value, json};
use tokio::{io::AsyncWriteExt as _, net::TcpStream};
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{
    acme::Pebble,
    bytes,
    client::{Client, Reply},
    dns::NameServer,
    eventually,
    relay::Relay,
    uploader::fault,
};

use crate::support::{
    account::{Account, success, text, xml_text},
    network::{Database, Network},
    scanner::{INFECTED, Scanner},
};

on_both_databases!(
    an_owner_holds_half_of_the_spool_with_any_number_of_keys,
    manifests_markers_and_parts_count_against_quotas,
    certificate_orders_are_shared_and_backoff_survives_removal,
);

/// Starts a multipart upload, and sends its first part.
async fn send_part(account: &Account, path: &str, size: usize) -> Reply {
    let created = success(account.s3(Method::POST, &format!("{path}?uploads="), "").await);
    let target = format!("{path}?partNumber=1&uploadId={}", xml_text(&created, "UploadId"));
    account.s3(Method::PUT, &target, bytes(1, size)).await
}

async fn an_owner_holds_half_of_the_spool_with_any_number_of_keys(database: Database) {
    let scanner = Scanner::start().await;
    let network = Network::start(database, |topology| {
        topology.control.uploads.scanner = Some(scanner.url.parse().unwrap());
        topology.control.uploads.max_file = ByteSize::new(1 << 20);
        topology.control.uploads.max_spool = ByteSize::new(4 << 20);
    })
    .await;
    let (ann, bob) = (network.tenant("ann").await, network.tenant("bob").await);
    let second = network.key(json!({"name": "second", "scopes": ["*"], "owners": ["ann"]})).await;
    success(send_part(&ann, "/ann/a", 1 << 20).await);
    success(send_part(&second, "/ann/b", 1 << 20).await);

    assert_eq!(xml_text(&send_part(&second, "/ann/c", 100).await, "Code"), "SlowDown");
    assert_eq!(xml_text(&ann.s3(Method::PUT, "/ann/d", "d").await, "Code"), "SlowDown");
    // So far, only the S3 API has rejected an upload.
    let operator = network.fleet.operator();
    network.fleet.cluster.control_plane().unwrap().advance_job_clock(Duration::from_secs(5));
    eventually("the status shows the rejection", async || {
        operator.status().await.health.unwrap().serving.unwrap().summary.contains("was rejected")
    })
    .await;
    assert_eq!(ann.rest.send_file("ann", "e", b"e").await.status, 507);
    // A folder marker needs no spool space.
    success(ann.s3(Method::PUT, "/ann/dir/", "small").await);
    assert!(ann.s3(Method::PUT, "/ann/dir/", INFECTED).await.status.is_client_error());
    assert_eq!(ann.s3(Method::GET, "/ann/dir/", "").await.body, "small");
    success(bob.s3(Method::PUT, "/bob/a", bytes(2, 1 << 20)).await);
}

#[tokio::test]
async fn slow_uploads_leave_slots_for_other_owners() {
    let network = Network::start(Database::Sqlite, |it| it.control.uploads.max_at_once = 4).await;
    let (ann, bob) = (network.tenant("ann").await, network.tenant("bob").await);
    let url: Uri = ann.presign(&Method::PUT, "/ann/slow").await.parse().unwrap();
    let (host, target) = (url.authority().unwrap().as_str(), url.path_and_query().unwrap());
    let head = format!("PUT {target} HTTP/1.1\r\nhost: {host}\r\ncontent-length: 9\r\n\r\n1");
    let mut open = Vec::new();
    while open.len() < 4
        || xml_text(&ann.s3(Method::PUT, "/ann/a", "a").await, "Code") != "SlowDown"
    {
        assert!(open.len() < 50, "the slots never ran out");
        let mut stream = TcpStream::connect(host).await.unwrap();
        stream.write_all(head.as_bytes()).await.unwrap();
        open.push(stream);
    }
    success(bob.s3(Method::PUT, "/bob/a", "b").await);
}

#[tokio::test]
async fn a_backlog_of_slow_purchases_does_not_delay_another_owner() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let (ann, bob) = (network.tenant("ann").await, network.tenant("bob").await);
    fault(&network.fleet.publisher(), json!({"store_ms": 600_000})).await;
    for n in 0..10 {
        ann.rest.upload_to("ann", &n.to_string(), &bytes(n, 10)).await;
    }
    let storing = async || {
        let files = ann.get("/files").await;
        files["items"].as_array().unwrap().iter().filter(|it| it["status"] == "storing").count()
    };
    eventually("the shared slots are in use", async || storing().await == 4).await;
    bob.rest.sees(&bob.rest.upload_to("bob", "a", &bytes(99, 10)).await, "storing", 0).await;
    assert_eq!(storing().await, 4);
}

async fn manifests_markers_and_parts_count_against_quotas(database: Database) {
    let mut network = Network::start(database, |_| {}).await;
    network.tenant("ann").await;
    let key = json!({"name": "small", "scopes": ["*"], "owners": ["ann"], "maxBytes": 1_000});
    let ann = network.key(key).await;
    ann.sites.create_site("shop").await;
    let deploy = async |files: usize| {
        let digest = blake3::hash(b"a").to_string();
        let path = |n| if n == 0 { "index.html".to_owned() } else { format!("{n}.txt") };
        let file = |n| json!({"path": path(n), "digest": digest, "size": 1});
        let manifest = json!({"files": Vec::from_iter((0..files).map(file))});
        ann.send(Method::POST, "/sites/shop/deploys", manifest).await
    };
    let marker = format!("/ann/{0}/{0}/{0}/", "a".repeat(200));

    assert_eq!(deploy(50).await.code(), "KEY_FULL");
    let id = text(&success(deploy(5).await).json()["id"]);
    assert_eq!(xml_text(&ann.s3(Method::PUT, &marker, "").await, "Code"), "QuotaExceeded");
    success(ann.send(Method::DELETE, &format!("/sites/shop/deploys/{id}"), Value::Null).await);
    // A restart begins the next cleanup.
    network.fleet.stop_control_plane().await;
    network.fleet.start_control_plane().await;
    let ann = Account::new(&network.fleet, &ann.rest.key);
    let put_marker = async || ann.s3(Method::PUT, &marker, "").await.status == 200;
    eventually("the background job removes the manifest", put_marker).await;
    assert!(put_marker().await, "an overwrite needs no more quota");
    assert_eq!(xml_text(&send_part(&ann, "/ann/a", 1_000).await, "Code"), "QuotaExceeded");
    success(ann.s3(Method::DELETE, &marker, "").await);
    success(send_part(&ann, "/ann/a", 1_000).await);
    assert_eq!(xml_text(&send_part(&ann, "/ann/b", 1).await, "Code"), "QuotaExceeded");
}

#[tokio::test]
async fn too_many_connections_get_an_error_response_and_are_counted() {
    let network =
        Network::start(Database::Sqlite, |it| it.control.limits.max_connections_per_client = 8)
            .await;
    let control_plane = network.fleet.cluster.control_plane().unwrap();
    for (address, status, code) in [
        (control_plane.http, 429, "RATE_LIMITED"),
        (control_plane.s3_addr().unwrap(), 503, "SlowDown"),
    ] {
        // Each client keeps its connection.
        let mut clients = Vec::new();
        let reply = loop {
            let client = Client::default();
            let reply = client.get(&format!("http://{address}/api/v1/me")).await;
            if reply.header("connection") == "close" || clients.len() > 40 {
                break reply;
            }
            clients.push(client);
        };
        assert!(
            reply.status == status && String::from_utf8_lossy(&reply.body).contains(code),
            "{reply:?}"
        );
    }
    let metrics =
        network.fleet.client.get(&format!("http://{}/metrics", control_plane.admin)).await;
    assert!(
        String::from_utf8_lossy(&metrics.body)
            .contains("wcdn_control_rejected_connections_total 2\n")
    );
}

async fn certificate_orders_are_shared_and_backoff_survives_removal(database: Database) {
    // The certificate authority has its own DNS server, which knows no host. Every order therefore fails.
    let (dns, port_80) = (NameServer::start().await, Relay::bind().await.unwrap());
    let pebble = Pebble::start(dns.address(), port_80.address().port()).await;
    let network = Network::start(database, |topology| {
        let acme = &mut topology.control.sites.acme;
        (acme.agree_to_terms, acme.directory) = (true, pebble.directory());
        (acme.ca_file, acme.retry, acme.max_orders) =
            (Some(pebble.ca_file()), Span::secs(3_600), 4);
    })
    .await;
    for (owner, site) in [("ann", "shop"), ("bob", "blog")] {
        network.tenant(owner).await.sites.create_site(site).await;
    }
    let is_ordered = async |site, host| {
        network.add_domain(site, host).await;
        let problem = async || {
            let list = network.operator.get("/domains").await;
            list["items"].as_array().unwrap().iter().find(|it| it["host"] == host).unwrap()["problem"].clone()
        };
        eventually("the order ends", async || problem().await.is_string()).await;
        !text(&problem().await).contains("sites.acme.max_orders")
    };

    assert!(is_ordered("shop", "a.test").await);
    success(network.operator.send(Method::DELETE, "/sites/shop/domains/a.test", Value::Null).await);
    // The owner's share is three orders, so a second one for this host would displace c.test.
    network.add_domain("shop", "a.test").await;
    assert!(is_ordered("shop", "b.test").await && is_ordered("shop", "c.test").await);
    assert!(!is_ordered("shop", "d.test").await);
    assert!(is_ordered("blog", "e.test").await);
}
