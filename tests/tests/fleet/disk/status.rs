//! The disk cache in explain, analytics, node status, the doctor and alerts.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{bytes, eventually};

use super::{DiskFleet, sliceable_encoding};

async fn api(fleet: &DiskFleet, method: Method, path: &str, body: Option<Value>) -> Value {
    let control_plane = fleet.cluster.control_plane().unwrap();
    let url = format!("http://{}/api/v1{path}", control_plane.http);
    let mut request = fleet.client.request(method, &url).header("x-api-key", &control_plane.key);
    if let Some(body) = body {
        request = request.header("if-match", "*");
        request = request.header("content-type", "application/json").body(body.to_string());
    }
    let reply = request.send().await;
    assert_eq!(reply.status, StatusCode::OK, "{path}: {reply:?}");
    reply.json()
}

/// Returns the item of a list whose `field` has this value, or null.
fn find(list: &Value, field: &str, value: &str) -> Value {
    list.as_array().unwrap().iter().find(|item| item[field] == value).cloned().unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread")]
async fn operators_see_disk_contents_hits_and_failures() {
    let mut fleet = DiskFleet::start(|topology| {
        topology.regions = 2;
        topology.encoding = sliceable_encoding();
        topology.edge.cache.memory = ByteSize::mib(16);
        topology.edge.fetch.slice = ByteSize::mib(1);
        topology.control.alerts.interval = Span::secs(1);
    })
    .await;
    let [healthy, broken] = [0, 1].map(|n| format!("{}-1", fleet.cluster.edges()[n].region));
    let small = fleet.store(bytes(1, 5_000)).await.to_string();
    let large = fleet.store(bytes(2, 6_000_000)).await.to_string();
    let (_, quilt) = fleet.store_quilt(&[("a.bin", bytes(3, 3_000), "image/png")]).await;
    let file = quilt["storedQuiltBlobs"][0]["quiltPatchId"].as_str().unwrap();
    for id in [&small, &large, file] {
        let url = fleet.edge(0, &format!("/cdn/{id}"));
        assert_eq!(fleet.client.range(&url, "bytes=0-9").await.body.len(), 10);
    }
    fleet.wait_until_written(0, 3).await;
    fleet.restart(0, |_| {}).await;

    // The cache directory of the second edge cannot be created, because its parent is a file.
    let not_a_directory = tempfile::NamedTempFile::new().unwrap();
    let path = not_a_directory.path().join("cache");
    fleet.restart_edge(1, |config| config.cache.disk.path = path).await;
    let get = async |path: &str| api(&fleet, Method::GET, path, None).await;

    let holding = async |id: &str| {
        find(&get(&format!("/blobs/{id}/explain")).await["nodes"], "node", &healthy)["holding"]
            .take()
    };
    for (id, length, partial) in [(&small, 5_000, false), (&large, 6_000_000, true)] {
        let held = holding(id).await;
        let actual = json!([held["tier"], held["length"], held["partial"]]);
        assert_eq!(actual, json!(["disk", length, partial]));
    }
    assert_eq!(holding(file).await["tier"], "disk");
    assert_eq!(get(&format!("/blobs/{small}")).await["length"], 5_000);

    assert_eq!(fleet.get(&format!("/cdn/{small}")).await.header("x-source"), "disk");
    assert_eq!(holding(&small).await["tier"], "memory");

    let status =
        async |node: &str| find(&get("/nodes").await["items"], "node", node)["diskCache"].take();
    eventually("both edges report their disks", || async {
        status(&healthy).await["state"] == "ready" && status(&broken).await["state"] == "failing"
    })
    .await;
    let disk = status(&healthy).await;
    assert!(
        (1..=disk["capacityBytes"].as_u64().unwrap())
            .contains(&disk["usedBytes"].as_u64().unwrap())
    );
    let error = status(&broken).await["error"].take();

    let checks = api(&fleet, Method::POST, "/doctor", None).await["checks"].take();
    let checks: Value = checks
        .as_array()
        .unwrap()
        .iter()
        .filter(|it| it["name"] == "disk-cache")
        .cloned()
        .collect();
    assert_eq!(find(&checks, "subject", &healthy)["status"], "pass");
    let warning = find(&checks, "subject", &broken);
    assert_eq!(warning["status"], "warn");
    assert!(warning["message"].as_str().unwrap().ends_with(error.as_str().unwrap()), "{warning}");

    // The built-in rule, without its delay.
    let mut rule = find(&get("/alert-rules").await["items"], "name", "disk-cache-failing");
    rule["for"] = json!("0s");
    api(&fleet, Method::PUT, "/alert-rules/disk-cache-failing", Some(rule)).await;
    eventually("the alert fires for the failing disk", || async {
        find(&get("/alerts").await["items"], "rule", "disk-cache-failing")["subject"] == broken
    })
    .await;

    // An edge reports its traffic when it stops.
    fleet.restart_edge(0, |_| {}).await;
    eventually("analytics count the disk hit", || async {
        api(&fleet, Method::GET, "/analytics/traffic", None).await["total"]["diskHits"] == 1
    })
    .await;
    fleet.stop().await;
}
