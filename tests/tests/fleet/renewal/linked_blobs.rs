//! The end of a linked blob comes from storage nodes; storage is never bought to find it out.

use http::Method;
use serde_json::{Value, json};
use wcdn_dev::standin::chain::FIRST_PRICES;
use wcdn_proto::{BlobId, ObjectId};
use wcdn_tests::{Fleet, bytes, eventually};

use crate::{
    support::account::{Account, success, text},
    uploads::{Uploader, fleet, id_of, purchases},
};

/// Cost of a small blob for the vault's term of nine epochs, in FROST.
const TERM_COST: u64 = FIRST_PRICES.unit_cost(9);

/// Stores a blob as another Walrus user would.
async fn store(fleet: &Fleet, seed: u64, query: &str) -> BlobId {
    let (content, url) = (bytes(seed, 5_000), format!("{}/v1/blobs?{query}", fleet.publisher()));
    let reply = fleet.client.request(Method::PUT, &url).body(content.clone()).send().await;
    assert!(reply.status.is_success(), "{reply:?}");
    id_of(fleet.encoding, &content)
}

/// Links a blob into a vault with renewal, and returns the result for it.
async fn link(uploader: &Uploader, vault: &str, blob: BlobId) -> Value {
    import(uploader, blob, json!({"vault": vault, "renew": true})).await
}

async fn import(uploader: &Uploader, blob: BlobId, mut list: Value) -> Value {
    list["files"] = json!([{"name": blob.to_string(), "blobId": blob.to_string()}]);
    let reply =
        uploader.ask(Method::POST, "/imports/files", "application/json", list.to_string()).await;
    assert!(reply.status.is_success(), "{reply:?}");
    reply.json()["results"][0].clone()
}

/// Restarts the control plane, which starts a round of renewals.
async fn renew(fleet: &mut Fleet, uploader: &mut Uploader) {
    fleet.stop_control_plane().await;
    fleet.start_control_plane().await;
    *uploader = Uploader::of(fleet);
}

async fn ends_at(uploader: &Uploader, linked: &Value, epoch: u32) -> Value {
    let id = linked["id"].as_str().unwrap();
    eventually("the end is recorded", async || uploader.file(id).await["endEpoch"] == epoch).await;
    uploader.file(id).await
}

#[tokio::test]
async fn a_permanent_blob_costs_nothing_and_a_deletable_one_is_bought_once_for_the_full_term() {
    let (mut fleet, mut uploader) = fleet(|it| it.regions = 1).await;
    uploader.has_vault(json!({"name": "photos", "epochs": 9, "renew": true})).await;
    uploader.has_vault(json!({"name": "later", "epochs": 9})).await;
    let permanent = store(&fleet, 1, "permanent=true&epochs=5").await;
    let deletable = store(&fleet, 2, "epochs=20").await;
    let later = store(&fleet, 3, "permanent=true&epochs=7").await;
    let operator = fleet.operator();
    eventually("storage nodes are known", async || {
        operator.status().await.committee.is_some_and(|known| known.nodes > 0)
    })
    .await;

    let linked = link(&uploader, "photos", permanent).await;
    assert_eq!(linked["renewalCostFrost"], Value::Null);
    assert_eq!(uploader.file(linked["id"].as_str().unwrap()).await["endEpoch"], 39);
    let bought = link(&uploader, "photos", deletable).await;
    assert_eq!(bought["renewalCostFrost"], TERM_COST);
    // This one starts to renew after its import.
    let linked_earlier = import(&uploader, later, json!({"vault": "later"})).await;
    assert_eq!(linked_earlier["renewalCostFrost"], Value::Null);
    let renews = json!({"renew": true}).to_string();
    for path in ["/vaults/later", &format!("/files/{}", text(&linked_earlier["id"]))] {
        success(uploader.ask(Method::PATCH, path, "application/json", renews.clone()).await);
    }

    renew(&mut fleet, &mut uploader).await;
    assert_eq!(ends_at(&uploader, &bought, 43).await["costFrost"], TERM_COST);
    assert_eq!(ends_at(&uploader, &linked_earlier, 41).await["costFrost"], 0);
    for (blob, count) in [(permanent, 1), (deletable, 2), (later, 1)] {
        assert_eq!(purchases(&fleet.publisher(), &blob).await, count, "{blob}");
    }
}

#[tokio::test]
async fn an_import_into_a_renewing_vault_buys_nothing_until_asked() {
    let (mut fleet, mut uploader) = fleet(|it| it.regions = 1).await;
    uploader.has_vault(json!({"name": "photos", "epochs": 9, "renew": true})).await;
    let unasked = store(&fleet, 1, "epochs=20").await;
    let asked = store(&fleet, 2, "epochs=20").await;
    let linked = import(&uploader, unasked, json!({"vault": "photos"})).await;
    assert_eq!(linked["renewalCostFrost"], Value::Null);
    let bought = link(&uploader, "photos", asked).await;

    renew(&mut fleet, &mut uploader).await;
    ends_at(&uploader, &bought, 43).await;
    assert_eq!(purchases(&fleet.publisher(), &unasked).await, 1);
    assert_eq!(uploader.file(&text(&linked["id"])).await["skipsRenewal"], true);

    Account::new(&fleet, &uploader.key).run("files renew --vault photos").await;
    renew(&mut fleet, &mut uploader).await;
    assert_eq!(ends_at(&uploader, &linked, 43).await["costFrost"], TERM_COST);
}

#[tokio::test]
async fn stopping_a_renewal_that_another_file_shares_needs_force() {
    let (fleet, uploader) = fleet(|it| it.regions = 1).await;
    let operator = Account::new(&fleet, &uploader.key);
    uploader.has_vault(json!({"name": "photos", "renew": true})).await;
    let blob = store(&fleet, 1, "permanent=true&epochs=20").await.to_string();
    let files = ["a", "b"].map(|name| json!({"name": name, "blobId": blob}));
    operator
        .post("/imports/files", json!({"vault": "photos", "renew": true, "files": files}))
        .await;
    let is_renewed = async || uploader.file("photos%2Fb").await["skipsRenewal"].is_null();

    operator.assert_fails("files renew photos/a --stop", "turned off for \"b\"").await;
    assert!(is_renewed().await);
    for stop in ["photos/a --stop --force", "--vault photos --stop"] {
        operator.run(&format!("files renew {stop}")).await;
        assert!(!is_renewed().await, "{stop}");
        operator.run("files renew photos/b").await;
    }
}

#[tokio::test]
async fn a_deletable_blob_that_is_gone_before_its_renewal_is_marked_as_expired() {
    let (mut fleet, mut uploader) = fleet(|it| it.regions = 1).await;
    let blob = store(&fleet, 1, "epochs=1").await;
    let simulator = fleet.cluster.standin().unwrap();
    simulator.change_publisher_faults(|faults| faults.wallet_frost = Some(0));
    uploader.has_vault(json!({"name": "photos", "epochs": 9, "renew": true})).await;
    let linked = link(&uploader, "photos", blob).await;
    simulator.chain.change(|state| state.epoch += 2);
    renew(&mut fleet, &mut uploader).await;
    uploader.sees(linked["id"].as_str().unwrap(), "expired", 0).await;
}

#[tokio::test]
async fn an_import_without_renewal_expires_when_walrus_says_so() {
    let (mut fleet, mut uploader) = fleet(|it| it.regions = 1).await;
    uploader.has_vault(json!({"name": "photos"})).await;
    let permanent = store(&fleet, 1, "permanent=true&epochs=2").await;
    let wallets = fleet.cluster.standin().unwrap().wallets.clone();
    let owner = ObjectId::from_bytes([1; 32]);
    let deletable = wallets.store(owner, bytes(2, 5_000), 2).await.unwrap();
    let operator = fleet.operator();
    eventually("storage nodes are known", async || {
        operator.status().await.committee.is_some_and(|known| known.nodes > 0)
    })
    .await;

    let ending = import(&uploader, permanent, json!({"vault": "photos"})).await;
    assert_eq!(uploader.file(&text(&ending["id"])).await["endEpoch"], 36);
    let extended = import(&uploader, deletable.blob, json!({"vault": "photos"})).await;
    assert_eq!(extended["expiryUnknown"], true);
    let object = deletable.object.to_string();
    let files = json!([{"name": deletable.blob.to_string(), "blobId": object}]);
    let user = Account::new(&fleet, &uploader.key);
    user.post("/imports/files", json!({"vault": "photos", "files": files})).await;
    assert_eq!(ends_at(&uploader, &extended, 36).await["suiObject"], object);

    wallets.extend(deletable.object, 3).unwrap();
    fleet.cluster.standin().unwrap().chain.change(|state| state.epoch += 2);
    renew(&mut fleet, &mut uploader).await;
    uploader.sees(&text(&ending["id"]), "expired", 0).await;
    assert_eq!(ends_at(&uploader, &extended, 39).await["status"], "certified");
    let command = format!("walrus extend --blob-obj-id {object} --epochs-extended");
    renew(&mut fleet, &mut uploader).await;
    eventually("the alert has the command", async || {
        let alerts = uploader.ask(Method::GET, "/alerts", "text/plain", "").await.json();
        alerts["items"].to_string().contains(&command)
    })
    .await;
}

#[tokio::test]
async fn without_storage_nodes_the_cost_is_shown_and_the_full_term_is_bought_once() {
    let (mut fleet, mut uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.control.walrus.proofs = false;
    })
    .await;
    uploader.has_vault(json!({"name": "photos", "epochs": 9, "renew": true})).await;
    let blob = store(&fleet, 1, "epochs=20").await;
    let linked = link(&uploader, "photos", blob).await;
    assert_eq!(linked["renewalCostFrost"], TERM_COST);
    renew(&mut fleet, &mut uploader).await;
    assert_eq!(ends_at(&uploader, &linked, 43).await["costFrost"], TERM_COST);
    assert_eq!(purchases(&fleet.publisher(), &blob).await, 2);

    // Both uploads buy storage, so only an aggregator shows which of them is someone else's blob.
    store(&fleet, 2, "epochs=20").await;
    let user = Account::new(&fleet, &uploader.key);
    for (seed, status) in [(2, 200), (3, 403)] {
        let content = bytes(seed, 5_000);
        let file = uploader.upload("uploaded", &content).await;
        uploader.sees(&file, "certified", 0).await;
        user.run(&format!("files delete {file} --wait")).await;
        let url = fleet.edge(0, &format!("/cdn/{}", id_of(fleet.encoding, &content)));
        assert_eq!(fleet.client.get(&url).await.status, status);
    }
}
