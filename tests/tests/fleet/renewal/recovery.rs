//! Expired content of renewing vaults is served from the caches, survives purges, and is stored again.

#[path = "recovery/keep_warm.rs"]
mod keep_warm;

use http::{Method, StatusCode};
use serde_json::json;
use wcdn_dev::Topology;
use wcdn_node::config::Only;
use wcdn_proto::Span;
use wcdn_tests::{Fleet, eventually, sites, uploader};

use crate::support::account::{Account, success, text};

const PAGE: &str = "<h1>Shop</h1>";

/// Each file's vault and name. That is also its content.
const FILES: [&str; 3] = ["photos/plain.txt", "secret/encrypted.txt", "backups/object.txt"];

/// Enough FROST for every renewal in these tests.
const FUNDS: u64 = 1_000_000_000_000;

fn configure(topology: &mut Topology) {
    uploader::quick_retries(topology);
    sites::configure(topology);
    topology.control.walrus.refresh_interval = Span::millis(200);
}

fn operator_of(fleet: &Fleet) -> Account {
    Account::new(fleet, &fleet.cluster.control_plane().unwrap().key)
}

fn set_wallet(fleet: &Fleet, frost: u64) {
    let simulator = fleet.cluster.standin().unwrap();
    simulator.change_publisher_faults(|faults| faults.wallet_frost = Some(frost));
}

/// Empties the wallet, and skips to an epoch in which these files, and all others, have expired.
async fn expire(fleet: &Fleet, operator: &Account, files: &[String]) {
    set_wallet(fleet, 0);
    fleet.cluster.standin().unwrap().chain.change(|state| state.epoch += 60);
    for id in files {
        operator.rest.sees(id, "expired", 0).await;
    }
}

/// Funds the wallet, and waits until these files are on Walrus again.
async fn recover(fleet: &Fleet, operator: &Account, files: &[String]) {
    set_wallet(fleet, FUNDS);
    for id in files {
        operator.rest.sees(id, "certified", 0).await;
    }
}

/// Stores [`FILES`] and a site, and returns the IDs of all their files.
async fn store_content(operator: &Account) -> Vec<String> {
    operator
        .run("vaults create photos --renew --access public --batch=false --hide-old-versions=false")
        .await;
    operator.run("vaults create secret --renew --server-side-encryption --batch=false").await;
    for file in &FILES[..2] {
        let (vault, name) = file.split_once('/').unwrap();
        operator.store(vault, name, file).await;
    }
    success(operator.s3(Method::PUT, "/backups", "").await);
    success(operator.s3(Method::PUT, "/backups/object.txt", FILES[2]).await);
    operator.host("shop", &[("index.html", PAGE)]).await;

    let listing = operator.get("/files").await;
    let files = listing["items"].as_array().unwrap();
    let ids = Vec::from_iter(files.iter().map(|file| text(&file["id"])));
    assert_eq!(ids.len(), FILES.len() + 1, "{listing}");
    for id in &ids {
        operator.rest.sees(id, "certified", 0).await;
    }
    ids
}

async fn assert_served(fleet: &Fleet, operator: &Account) {
    assert_eq!(sites::get(fleet, 0, "shop.localhost", "/").await.body, PAGE);
    assert_eq!(fleet.get("/cdn/n/photos/plain.txt").await.body, FILES[0]);
    for file in FILES {
        let (downloaded, _) = operator.cli.succeed(&format!("download {file} -o -")).await;
        assert_eq!(downloaded, file);
        assert_eq!(operator.s3(Method::GET, &format!("/{file}"), "").await.body, file);
    }
}

/// Checks that purges skip the expired files, and that a full purge is rejected.
async fn assert_purges_spare(fleet: &Fleet, operator: &Account, plain_id: &str) {
    for (request, spared) in [
        (json!({"ids": [plain_id]}), 1),
        (json!({"ids": [plain_id], "force": true}), 1),
        (json!({"ids": ["/cdn/n/secret/encrypted.txt", "/cdn/n/backups/object.txt"]}), 2),
        // It also matches the site, and the file that no edge has.
        (json!({"pattern": "*"}), 5),
    ] {
        let response = operator.post("/invalidate", request).await;
        assert_eq!(response["purge"]["spared"], spared, "{response}");
        assert!(text(&response["warning"]).contains("last copy"), "{response}");
    }
    let output = operator.run("purge --vault backups --wait").await;
    assert!(output.contains("1 blob was not purged"), "{output}");
    for force in [false, true] {
        let request = json!({"all": true, "force": force});
        let reply = operator.send(Method::POST, "/invalidate", request).await;
        assert_eq!((reply.status.as_u16(), reply.code()), (409, "LAST_COPY_AT_RISK".into()));
    }
    fleet.operator().barrier().await;
}

#[tokio::test]
async fn cached_content_outlasts_an_empty_wallet_and_purges_and_is_stored_again() {
    let fleet = Fleet::single(|topology| {
        configure(topology);
        topology.edge.content.only = Some(Only::Names);
    })
    .await;
    let operator = operator_of(&fleet);
    let files = Box::pin(store_content(&operator)).await;
    let plain_id = text(&operator.get("/files?vault=photos").await["items"][0]["blobId"]);
    let lost = text(&operator.store("photos", "lost.txt", "never requested").await["id"]);
    fleet.operator().barrier().await;
    Box::pin(assert_served(&fleet, &operator)).await;

    expire(&fleet, &operator, &files).await;
    Box::pin(assert_purges_spare(&fleet, &operator, &plain_id)).await;
    Box::pin(assert_served(&fleet, &operator)).await;
    // The edge has not resolved this name before.
    assert_eq!(fleet.get("/cdn/n/photos/plain.txt?version=1").await.body, FILES[0]);
    let head = operator.s3(Method::HEAD, "/backups/object.txt", "").await;
    assert_eq!(head.status, StatusCode::NOT_FOUND, "a sync must upload it again");

    recover(&fleet, &operator, &files).await;
    eventually("the lost file shows why it is not renewed", async || {
        operator.rest.file(&lost).await.to_string().contains("no edge has a copy")
    })
    .await;
    assert_eq!(operator.rest.file(&lost).await["status"], "expired");
    let viewed = fleet.get("/cdn/n/photos/lost.txt").await;
    assert_eq!((viewed.status.as_u16(), viewed.code()), (404, "BLOB_NOT_FOUND".into()));
    let object = operator.s3(Method::GET, "/photos/lost.txt", "").await;
    assert!(String::from_utf8_lossy(&object.body).contains("InvalidObjectState"), "{object:?}");
    operator.assert_fails("download photos/lost.txt -o -", "has expired").await;

    // The lost file does not hold back a full purge, after which everything comes from Walrus.
    fleet.operator().purge_all().await;
    Box::pin(assert_served(&fleet, &operator)).await;
}

#[tokio::test]
async fn a_copy_is_found_whichever_edge_has_it() {
    let fleet = Fleet::with(|topology| {
        configure(topology);
        topology.edges_per_region = 2;
    })
    .await;
    let operator = operator_of(&fleet);
    operator
        .run("vaults create photos --renew --access public --batch=false --hide-old-versions=false")
        .await;
    let mut files = Vec::new();
    for edge in 0..fleet.cluster.edges().len() {
        let file = operator.store("photos", &format!("{edge}.txt"), &format!("on {edge}")).await;
        let path = format!("/cdn/{}", text(&file["blobId"]));
        fleet.client.get_into_memory(&fleet.edge(edge, &path)).await;
        files.push(text(&file["id"]));
    }

    expire(&fleet, &operator, &files).await;
    recover(&fleet, &operator, &files).await;
    fleet.operator().purge_all().await;
    for edge in 0..files.len() {
        assert_eq!(
            fleet.get(&format!("/cdn/n/photos/{edge}.txt")).await.body,
            format!("on {edge}")
        );
    }
}
