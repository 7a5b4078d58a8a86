//! Vaults whose files Tusky stores, whatever the weather there, and programs of Tusky that go through us.

#[path = "tusky/migration.rs"]
mod migration;

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_dev::Topology;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{Fleet, bytes};
use wcdn_tusky::{Dialect, Endpoint, Key, NewFile, Tusky, Upload};
use wcdn_walrus::{HttpClient, HttpOptions, StreamingBody};

use crate::uploads::{self, Uploader, fault};

/// What both stand-ins are called.
const ENDPOINTS: [(&str, Dialect); 2] = [("tusky-v1", Dialect::V1), ("tusky-v2", Dialect::V2)];

async fn fleet(change: impl FnOnce(&mut Topology)) -> (Fleet, Uploader) {
    uploads::fleet(|topology| {
        topology.regions = 1;
        topology.tusky = true;
        change(topology);
    })
    .await
}

/// `http://…` of the first one's API.
fn first(fleet: &Fleet) -> String {
    fleet.cluster.tusky().unwrap().v1.api.to_string()
}

/// Makes a vault that the first one stores, called "papers".
async fn has_papers(uploader: &Uploader) {
    uploader.has_vault(json!({"name": "papers", "backend": "tusky-v1"})).await;
}

/// A client of Tusky that goes through the control plane.
fn through(uploader: &Uploader, (name, dialect): (&str, Dialect), key: &str) -> Tusky {
    let home = uploader.api.replace("/api/v1", &format!("/tusky/{name}"));
    let (api, cdn) = (home.parse().unwrap(), format!("{home}/cdn").parse().unwrap());
    let endpoint = Endpoint { api, cdn, dialect, key: Key::new(key).unwrap() };
    Tusky::new(HttpClient::new(HttpOptions::default()), endpoint)
}

async fn send_all(upload: &mut Upload, content: &Bytes) {
    while let Some(range) = upload.next() {
        let (into, pieces) = StreamingBody::new(range.end - range.start);
        let piece = content.slice(range.start as usize..range.end as usize);
        let feeding = async move { drop(into.send(Ok(piece)).await) };
        let ((), sent) = tokio::join!(feeding, upload.send(pieces));
        sent.unwrap();
    }
}

#[tokio::test]
async fn files_stored_through_tusky_are_served_from_walrus_in_every_region() {
    let (fleet, uploader) = fleet(|it| it.regions = 3).await;
    let mut files = Vec::new();
    for (seed, (name, _)) in (0..).zip(ENDPOINTS) {
        uploader.has_vault(json!({"name": name, "backend": name})).await;
        // One shares a blob there, and the other has its own.
        for length in [5_000, 6_000_000] {
            let content = bytes(seed, length);
            let file = uploader.upload_to(name, &length.to_string(), &content).await;
            files.push((name, file, content));
        }
    }
    for (name, file, content) in files {
        let file = uploader.sees(&file, "certified", 3).await;
        assert_eq!((&file["publisher"], &file["problem"]), (&json!(name), &Value::Null));
        assert_eq!(file["endEpoch"], 60, "one tells the epoch, and the other a time: {file}");
        for edge in 0..3 {
            let path = format!("/cdn/{}", file["blobId"].as_str().unwrap());
            let reply = fleet.client.get(&fleet.edge(edge, &path)).await;
            assert!(reply.status == StatusCode::OK && reply.body == content, "{file}");
        }
    }
    let pool = uploader.ask(Method::GET, "/origins/health", "text/plain", "").await.json();
    let is_there =
        |name: &str| pool["items"].as_array().unwrap().iter().any(|it| it["name"] == name);
    assert!(is_there("tusky-v1") && is_there("tusky-v2"), "{pool}");
}

#[tokio::test]
async fn a_quilt_is_verified_although_it_does_not_fit_beside_its_file_in_the_spool() {
    let (_fleet, uploader) = fleet(|topology| {
        let uploads = &mut topology.control.uploads;
        uploads.max_spool = ByteSize::mib(1);
        uploads.max_file = uploads.max_spool;
        uploads.part_size = uploads.max_spool;
    })
    .await;
    has_papers(&uploader).await;
    let file = uploader.upload_to("papers", "a.bin", &bytes(1, 600_000)).await;
    uploader.sees(&file, "certified", 1).await;
}

#[tokio::test]
async fn file_waits_and_shows_the_cause_while_tusky_rejects_it() {
    let (fleet, uploader) = fleet(|_| {}).await;
    has_papers(&uploader).await;
    for (seed, (faults, why)) in (0..).zip([
        (json!({"full": true}), "is out of storage quota"),
        (json!({"status": 503}), "failed with status 503"),
        (json!({"status": 401}), "rejected the API key"),
        (json!({"refuse": true}), "dropped the connection"),
    ]) {
        fault(&first(&fleet), faults).await;
        let file = uploader.upload_to("papers", &seed.to_string(), &bytes(seed, 5_000)).await;
        uploader.is_told(&file, why).await;
        fault(&first(&fleet), json!({})).await;
        uploader.sees(&file, "certified", 1).await;
    }
}

#[tokio::test]
async fn unresponsive_tusky_does_not_delay_other_vaults() {
    let (fleet, uploader) = fleet(|_| {}).await;
    has_papers(&uploader).await;
    uploader.has_vault(json!({"name": "photos"})).await;
    fault(&first(&fleet), json!({"latency_ms": 3_600_000})).await;
    // More than are stored at once.
    for seed in 0..12 {
        uploader.upload_to("papers", &seed.to_string(), &bytes(seed, 5_000)).await;
    }
    let file = uploader.upload_to("photos", "a", &bytes(12, 5_000)).await;
    uploader.sees(&file, "certified", 1).await;
}

#[tokio::test]
async fn uncertified_file_fails_and_can_then_go_to_a_publisher() {
    let soon = |topology: &mut Topology| topology.control.storing.give_up_after = Span::secs(1);
    let (fleet, uploader) = fleet(soon).await;
    has_papers(&uploader).await;
    fault(&first(&fleet), json!({"uncertified": true})).await;
    let content = bytes(1, 5_000);
    let file = uploader.upload_to("papers", "a", &content).await;
    let failed = uploader.sees(&file, "failed", 0).await;
    assert_eq!(failed["problem"], "tusky-v1 received the file but has not stored it on Walrus yet");
    let patch = json!({"backend": null}).to_string();
    let done = uploader.ask(Method::PATCH, "/vaults/papers", "application/json", patch).await;
    assert_eq!(done.status, StatusCode::OK, "{done:?}");
    uploader.upload_to("papers", "again", &content).await;
    let file = uploader.sees(&file, "certified", 1).await;
    assert_eq!(file["publisher"], "publisher-1");
}

#[tokio::test]
async fn a_control_plane_that_starts_again_sends_nothing_twice() {
    let (mut fleet, mut uploader) = fleet(|_| {}).await;
    has_papers(&uploader).await;
    fault(&first(&fleet), json!({"step_ms": 2_000})).await;
    let file = uploader.upload_to("papers", "a", &bytes(1, 5_000)).await;
    uploader.is_told(&file, "tusky-v1 received the file").await;
    fleet.stop_control_plane().await;
    fleet.start_control_plane().await;
    let http = fleet.cluster.control_plane().unwrap().http;
    uploader.api = format!("http://{http}/api/v1");
    uploader.sees(&file, "certified", 1).await;
    let tusky = through(&uploader, ENDPOINTS[0], &uploader.key);
    let vaults = tusky.vaults(None).await.unwrap().items;
    assert_eq!(vaults.iter().map(|vault| vault.name.as_str()).collect::<Vec<_>>(), ["papers"]);
    assert_eq!(tusky.files(&vaults[0].id, None).await.unwrap().items.len(), 1);
}

#[tokio::test]
async fn tusky_client_works_through_the_proxy_with_a_wcdn_key() {
    let (_fleet, uploader) = fleet(|_| {}).await;
    for endpoint in ENDPOINTS {
        let tusky = through(&uploader, endpoint, &uploader.key);
        let vault = tusky.create_vault("films").await.unwrap().id;
        let content = bytes(7, 6_000_000);
        let (name, length) = ("film.ts".to_owned(), content.len() as u64);
        let file = NewFile { vault, name, media_type: None, length };
        let mut upload = tusky.start_upload(&file).await.unwrap();
        send_all(&mut upload, &content).await;
        assert_eq!(tusky.file(upload.id()).await.unwrap().size, length);
        let (mut read, mut back) = (tusky.content(upload.id()).await.unwrap(), Vec::new());
        while let Some(piece) = read.chunk().await.unwrap() {
            back.extend_from_slice(&piece);
        }
        assert!(back == content, "{endpoint:?}");
    }
}

#[tokio::test]
async fn proxy_enforces_key_scopes_and_hides_the_operators_key() {
    let (_fleet, uploader) = fleet(|_| {}).await;
    has_papers(&uploader).await;
    let key = async |about: Value| {
        let made = uploader.ask(Method::POST, "/keys", "application/json", about.to_string()).await;
        made.json()["key"].as_str().unwrap().to_owned()
    };
    let reader = key(json!({"name": "reader", "scopes": ["files:read"], "allTenants": true})).await;
    let bound = json!({"name": "bound", "scopes": ["files:write"], "vaults": ["papers"]});
    let bound = key(bound).await;
    let home = uploader.api.replace("/api/v1", "/tusky/tusky-v1");
    let ask = async |key: &str, method: Method, path: &str, instead: &str| {
        let asking = uploader.client.request(method, &format!("{home}{path}"));
        let asking = asking.header("api-key", key).header("content-type", "application/json");
        let asking = match instead {
            "" => asking,
            other => asking.header("x-http-method-override", other),
        };
        let reply = asking.send().await;
        let text = String::from_utf8_lossy(&reply.body).into_owned();
        assert!(!text.contains(wcdn_dev::tusky::KEY_V1), "{path}: {text}");
        reply.status.as_u16()
    };
    assert_eq!(ask(&reader, Method::GET, "/vaults?limit=10", "").await, 200);
    assert_eq!(ask(&reader, Method::DELETE, "/trash", "").await, 403);
    assert_eq!(ask(&reader, Method::GET, "/trash", "DELETE").await, 403);
    assert_eq!(ask(&bound, Method::GET, "/vaults", "").await, 403);
    assert_eq!(ask("nobody's", Method::GET, "/vaults", "").await, 401);
    for path in ["/api-keys", "/cdn/api-keys", "/files/..%2fapi-keys", "/auth/token"] {
        assert_eq!(ask(&uploader.key, Method::GET, path, "").await, 404, "{path}");
    }
}
