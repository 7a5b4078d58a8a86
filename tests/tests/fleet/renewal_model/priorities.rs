//! Cases that the five-year model does not cover: the order of purchases, wasted downloads, and the limits of an estimated epoch.

use serde_json::json;
use wcdn_dev::standin::chain::FIRST_EPOCH;
use wcdn_tests::{bytes, eventually, uploader::plain_vault};

use super::{
    conditions::{ChainOutage, Conditions, DAY, EPOCH, HOUR, PurchaseOutage},
    deployment::{Deployment, File, SITE, SITE_VAULT, Shutdown},
};

/// The first files expire at the start of [`END`].
const TERM: u32 = 4;
const END: u32 = FIRST_EPOCH + TERM;

/// A daily budget in FROST that pays for one blob.
const BUDGET: u64 = 690_000;

/// Returns the time of a day of an epoch.
fn at(epoch: u32, day: u64) -> u64 {
    u64::from(epoch - FIRST_EPOCH) * EPOCH + day * DAY + 2 * HOUR
}

/// Starts a deployment with `count` stored files in the renewing vault "photos".
async fn with_photos(count: u64) -> Deployment {
    let mut deployment = Box::pin(Deployment::start(TERM, |_| {})).await;
    deployment.post("/vaults", plain_vault(&json!({"name": "photos", "renew": true}))).await;
    for number in 1..=count {
        deployment.upload("photos", &format!("{number}.png"), &bytes(number, 200)).await;
    }
    deployment.settle().await;
    deployment
}

async fn settle_at(deployment: &mut Deployment, time: u64, conditions: Conditions) -> Vec<File> {
    deployment.advance(time, conditions).await;
    Box::pin(deployment.settle()).await
}

fn named<'a>(files: &'a [File], name: &str) -> &'a File {
    files.iter().find(|file| file.name == name).unwrap()
}

#[tokio::test]
async fn an_estimated_epoch_renews_files_but_marks_none_as_expired() {
    let mut deployment = Box::pin(with_photos(1)).await;
    deployment
        .post("/vaults", plain_vault(&json!({"name": "scratch", "epochs": 2, "renew": false})))
        .await;
    let scratch = deployment.upload("scratch", "notes.txt", &bytes(9, 200)).await;
    deployment.settle().await;
    let outage = |includes_storage_nodes| Conditions {
        chain: Some(ChainOutage { is_frozen: false, includes_storage_nodes }),
        ..Conditions::HEALTHY
    };
    settle_at(&mut deployment, at(FIRST_EPOCH, 1), outage(true)).await;
    // From here on, only the saved schedule has the date.
    deployment.restart(Shutdown::Kill).await;
    deployment.settle().await;

    let files = settle_at(&mut deployment, at(END - 1, 0), outage(true)).await;
    assert_eq!(deployment.end_epoch(named(&files, "1.png")), Some(END - 1 + TERM));
    let files = settle_at(&mut deployment, at(END - 1, 1), outage(true)).await;
    deployment.wait_for_alert(&["epoch-stale"]).await;
    let gone = named(&files, "notes.txt");
    assert_eq!(deployment.end_epoch(gone), None);
    assert_eq!(gone.status, "certified");

    settle_at(&mut deployment, at(END - 1, 2), outage(false)).await;
    deployment.api.sees(&scratch, "expired", 0).await;
}

#[tokio::test]
async fn a_live_site_is_renewed_first_under_a_tight_budget() {
    let mut deployment = Box::pin(with_photos(8)).await;
    deployment.create_site(SITE).await;
    deployment.deploy(SITE, &[("index.html", bytes(9, 200))]).await;
    deployment.settle().await;
    deployment.set_budget(BUDGET).await;
    deployment.settle().await;

    // Nine days of budget and the margin do not fit into the last epoch.
    let files = settle_at(&mut deployment, at(END - 2, 0), Conditions::HEALTHY).await;
    let renewed = files.iter().filter(|file| deployment.end_epoch(file) > Some(END));
    assert_eq!(Vec::from_iter(renewed.map(|file| file.vault.as_str())), [SITE_VAULT]);
}

#[tokio::test]
async fn nothing_is_downloaded_once_the_budget_is_spent() {
    let mut deployment = Box::pin(with_photos(3)).await;
    deployment.set_budget(BUDGET).await;
    deployment.settle().await;

    let mut downloads = Vec::new();
    for file in settle_at(&mut deployment, at(END - 1, 0), Conditions::HEALTHY).await {
        let count = deployment.servers.fleet.fetches(&file.blob.unwrap()).await;
        downloads.push((deployment.end_epoch(&file).unwrap(), count));
    }
    downloads.sort_unstable();
    assert_eq!(downloads, [(END, 0), (END, 0), (END - 1 + TERM, 1)]);
}

#[tokio::test]
async fn nothing_is_downloaded_while_the_wallet_is_known_to_be_empty() {
    let mut deployment = Box::pin(with_photos(1)).await;
    let empty =
        Conditions { purchases: Some(PurchaseOutage::WalRunsOut(0)), ..Conditions::HEALTHY };
    settle_at(&mut deployment, at(FIRST_EPOCH, 1), empty).await;

    let files = settle_at(&mut deployment, at(END - 1, 0), empty).await;
    eventually("the renewal is reported as failing", async || {
        deployment.servers.seat.metric("wcdn_storing_renewals_failing", "").await == 1.0
    })
    .await;
    assert_eq!(deployment.servers.fleet.fetches(&files[0].blob.unwrap()).await, 0);

    let files = settle_at(&mut deployment, at(END - 1, 1), Conditions::HEALTHY).await;
    assert_eq!(deployment.end_epoch(&files[0]), Some(END - 1 + TERM));
}

#[tokio::test]
async fn an_urgent_renewal_goes_before_a_new_upload() {
    let mut deployment = Box::pin(with_photos(1)).await;
    deployment.set_budget(BUDGET).await;
    deployment.settle().await;

    // The renewal cannot download its blob, so the upload finds the whole budget unspent.
    deployment.servers.fleet.fault_all(json!({"status": 500})).await;
    settle_at(&mut deployment, at(END - 1, 5), Conditions::HEALTHY).await;
    let upload = deployment.upload("photos", "new.png", &bytes(9, 200)).await;
    deployment.api.is_told(&upload, "reserved for renewals").await;

    deployment.servers.fleet.fault_all(json!({})).await;
    let files = deployment.settle().await;
    assert_eq!(deployment.end_epoch(named(&files, "1.png")), Some(END - 1 + TERM));
    assert!(named(&files, "new.png").is_pending(), "{files:?}");

    let files = settle_at(&mut deployment, at(END - 1, 7), Conditions::HEALTHY).await;
    assert_eq!(named(&files, "new.png").status, "certified");
}
