//! Full batches, cost estimates and instant deploys.

use http::Method;
use serde_json::json;
use wcdn_proto::{ByteSize, Span};
use wcdn_tests::{bytes, eventually, sites, uploader};

use crate::support::{
    account::{Account, success, text},
    network::{Database, Network},
};

on_both_databases!(
    deploys_and_folders_buy_the_estimated_full_batches,
    an_instant_deploy_is_live_before_it_is_stored,
    the_ids_of_an_upload_survive_merges_and_a_deleted_neighbour,
);

/// Writes a page and `count` assets into `dist`.
fn write_site(account: &Account, page: &str, count: u64) {
    account.cli.write("dist/index.html", page);
    (1..=count).for_each(|n| account.cli.write(&format!("dist/{n}.bin"), bytes(n, 3_000)));
}

async fn deploys_and_folders_buy_the_estimated_full_batches(database: Database) {
    // Only the client's hints can close a batch that is not full.
    let network =
        Network::start(database, |it| it.control.storing.quilt_delay = Span::secs(3_600)).await;
    let ann = network.tenant("ann").await;
    success(ann.send(Method::PATCH, "/vaults/ann", json!({"batch": true})).await);
    // A quilt of this network holds 66 files.
    write_site(&ann, "home", 70);
    ann.cli.write("dist/empty.txt", "");
    for (command, wait) in [("deploy dist --site shop", ""), ("upload dist --vault ann", "--wait")]
    {
        let (blobs_before, paid_before) = network.purchases().await;
        let files_before = ann.get("/files?limit=1000").await["items"].as_array().unwrap().len();
        let estimate =
            async || ann.run_json(&format!("{command} --dry-run")).await["estimate"].take();
        let planned = estimate().await;
        ann.assert_fails(&format!("{command} --max-cost 0.000000001"), "--max-cost").await;
        assert_eq!(
            ann.get("/files?limit=1000").await["items"].as_array().unwrap().len(),
            files_before
        );

        ann.run(&format!("{command} --max-cost 100 {wait}")).await;
        let ((blobs, paid), cost) =
            (network.purchases().await, planned["costFrost"].as_u64().unwrap());
        assert_eq!((blobs - blobs_before, &planned["blobs"]), (2, &json!(2)), "{command}");
        assert!(
            cost.abs_diff(paid - paid_before) * 4 <= cost,
            "{command}: {planned}, paid {}",
            paid - paid_before
        );
        assert_eq!(estimate().await["costFrost"], 0, "{command}");
    }
}

async fn an_instant_deploy_is_live_before_it_is_stored(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let (ann, home) = (network.tenant("ann").await, "http://shop.localhost/");
    ann.host("shop", &[("index.html", "old")]).await;
    network.set_publisher_down(true).await;
    write_site(&ann, "new", 2);
    ann.assert_fails("deploy dist --site shop --timeout 1s", "nothing was published").await;
    assert_eq!(network.visit(home).await.body, "old");

    ann.run("deploy dist --site shop --instant").await;
    let page = network.assert_status(home, 200).await;
    assert_eq!((page.header("x-source"), &page.body[..]), ("control-plane", &b"new"[..]));

    network.set_publisher_down(false).await;
    eventually("the deploy's files are certified", async || {
        let files = network.operator.get("/files?vault=site-shop").await;
        let files = files["items"].as_array().unwrap();
        !files.is_empty() && files.iter().all(|file| file["status"] == "certified")
    })
    .await;
    network.fleet.operator().barrier().await;
    assert_eq!(network.assert_status(home, 200).await.header("etag"), page.header("etag"));
    let revalidation = sites::request(&network.fleet, 0, "shop.localhost", "/")
        .header("if-none-match", page.header("etag"));
    assert_eq!(revalidation.send().await.status, 304);
    assert_eq!(network.visit("http://shop.localhost/2.bin").await.body, bytes(2, 3_000));

    write_site(&ann, "newest", 2);
    ann.run("deploy dist --site shop --instant").await;
    eventually("the deploy has its cost", async || {
        ann.get("/sites/shop/deploys").await["items"][0]["costFrost"].as_u64() > Some(0)
    })
    .await;
}

#[tokio::test]
async fn an_instant_deploy_that_cannot_be_stored_stays_live_and_raises_an_alert() {
    let network = Network::start(Database::Sqlite, |it| {
        (it.control.storing.give_up_after, it.control.alerts.interval) =
            (Span::secs(1), Span::secs(1));
    })
    .await;
    let ann = network.tenant("ann").await;
    // The budget holds the files back until the deploy is live.
    network.operator.run("owners limit ann --budget 0.000000001").await;
    write_site(&ann, "home", 1);
    ann.run("deploy dist --site shop --instant").await;
    uploader::fault(&network.fleet.publisher(), json!({"status": 400})).await;
    network.operator.run("owners limit ann --budget 0").await;
    eventually("the alert fires", async || {
        network.operator.get("/alerts").await.to_string().contains("uploads-failed")
    })
    .await;
    assert_eq!(network.visit("http://shop.localhost/").await.body, "home");
}

#[tokio::test]
async fn the_estimate_of_a_longer_term_counts_each_existing_quilt() {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let ann = network.tenant("ann").await;
    success(ann.send(Method::PATCH, "/vaults/ann", json!({"batch": true})).await);
    for count in 0..3 {
        write_site(&ann, "home", 2 * count);
        ann.run("upload dist --vault ann --epochs 2 --wait").await;
    }
    // Existing quilts are bought whole, whatever the vault does with new files.
    success(ann.send(Method::PATCH, "/vaults/ann", json!({"batch": false})).await);
    assert_eq!(
        ann.run_json("upload dist --vault ann --epochs 20 --dry-run").await["estimate"]["blobs"],
        3
    );
    success(ann.send(Method::PATCH, "/vaults/ann", json!({"batch": true})).await);
    let (command, (_, paid_before)) =
        ("upload dist --vault ann --epochs 20", network.purchases().await);
    let planned = ann.run_json(&format!("{command} --dry-run")).await["estimate"].take();
    ann.run(&format!("{command} --wait")).await;
    assert_eq!(planned["blobs"], 3);
    eventually("the estimated cost is paid", async || {
        planned["costFrost"] == network.purchases().await.1 - paid_before
    })
    .await;
}

#[tokio::test]
async fn batches_that_waited_for_a_budget_share_one_quilt() {
    let network =
        Network::start(Database::Sqlite, |it| it.control.storing.quilt_delay = Span::millis(50))
            .await;
    let ann = network.tenant("ann").await;
    success(ann.send(Method::PATCH, "/vaults/ann", json!({"batch": true})).await);
    network.operator.run("owners limit ann --budget 0.000000001").await;
    let mut files = Vec::new();
    for n in 0..4 {
        let file = ann.rest.upload_to("ann", &n.to_string(), &bytes(n, 3_000)).await;
        ann.rest.is_told(&file, "owner's daily storage budget").await;
        let planned = ann.get(&format!("/files/{file}")).await["blobId"].take();
        files.push((file, planned));
    }
    network.operator.run("owners limit ann --budget 0").await;
    for (n, (file, planned)) in (0..).zip(&files) {
        let stored = ann.rest.sees(file, "certified", 1).await;
        for id in [&stored["blobId"], planned] {
            let path = format!("/cdn/{}", id.as_str().unwrap());
            assert_eq!(network.fleet.get(&path).await.body, bytes(n, 3_000));
        }
    }
    assert_eq!(network.purchases().await.0, 1);
}

async fn the_ids_of_an_upload_survive_merges_and_a_deleted_neighbour(database: Database) {
    let network = Network::start(database, |_| {}).await;
    let ann = network.tenant("ann").await;
    ann.run("vaults update ann --batch --batch-delay 1h").await;
    network.operator.run("owners limit ann --budget 0.000000001").await;
    let mut files = Vec::new();
    for n in 0..3 {
        let reply = success(ann.rest.send_file("ann", &n.to_string(), &bytes(n, 3_000)).await);
        let file = &reply.json()["files"][0];
        assert!(file["blobId"].is_null(), "the batch is open: {file}");
        files.push((text(&file["id"]), vec![text(&file["stableId"])]));
    }
    ann.run("vaults update ann --batch-delay 1s").await;
    for (file, ids) in &mut files {
        ann.rest.is_told(file, "owner's daily storage budget").await;
        ids.push(text(&ann.rest.file(file).await["blobId"]));
    }
    let (deleted, deleted_ids) = files.pop().unwrap();
    ann.run(&format!("files delete {deleted}")).await;
    let late = ann.rest.upload_to("ann", "late", &bytes(9, 3_000)).await;
    ann.rest.is_told(&late, "owner's daily storage budget").await;

    network.operator.run("owners limit ann --budget 0").await;
    for (n, (file, ids)) in (0..).zip(&files) {
        let stored = ann.rest.sees(file, "certified", 1).await;
        assert_eq!(stored["stableId"], ids[0]);
        assert_ne!(stored["blobId"], ids[1]);
        for id in ids {
            assert_eq!(network.fleet.get(&format!("/cdn/{id}")).await.body, bytes(n, 3_000));
        }
    }
    assert_eq!(network.fleet.get(&format!("/cdn/{}", deleted_ids[0])).await.status, 404);
}

#[tokio::test]
async fn a_batch_that_is_too_large_is_divided_by_a_lower_limit() {
    let mut network = Network::start(Database::Sqlite, |it| {
        it.control.storing.quilt_delay = Span::millis(50);
        // A retry that the restart interrupts would count as possibly paid.
        it.control.storing.retry_after = Span::secs(600);
    })
    .await;
    let ann = network.tenant("ann").await;
    success(ann.send(Method::PATCH, "/vaults/ann", json!({"batch": true})).await);
    // The files wait for the budget, and so end up in one batch however slowly they arrive.
    network.operator.run("owners limit ann --budget 0.000000001").await;
    let mut files = Vec::new();
    for n in 0..4 {
        let file = ann.rest.upload_to("ann", &n.to_string(), &bytes(n, 10_000)).await;
        ann.rest.is_told(&file, "owner's daily storage budget").await;
        files.push(file);
    }
    uploader::fault(&network.fleet.publisher(), json!({"max_body": 30_000})).await;
    network.operator.run("owners limit ann --budget 0").await;
    let mut planned = Vec::new();
    for file in &files {
        ann.rest.is_told(file, "lower storing.quilt_bytes").await;
        planned.push(ann.get(&format!("/files/{file}")).await["blobId"].take());
    }
    assert_eq!(network.purchases().await.0, 0);

    network.fleet.stop_control_plane().await;
    network.fleet.cluster.reconfigure_control_plane(|config| {
        config.storing.quilt_bytes = ByteSize::new(20_000);
    });
    network.fleet.start_control_plane().await;
    let rest = uploader::Uploader::of(&network.fleet);
    for (n, (file, planned)) in (0..).zip(files.iter().zip(&planned)) {
        let stored = rest.sees(file, "certified", 1).await;
        for id in [&stored["blobId"], planned] {
            let path = format!("/cdn/{}", id.as_str().unwrap());
            assert_eq!(network.fleet.get(&path).await.body, bytes(n, 10_000));
        }
    }
    assert_eq!(network.purchases().await.0, 2);
}
