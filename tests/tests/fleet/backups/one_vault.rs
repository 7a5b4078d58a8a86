//! Restoring one vault to a point in time, beside a running control plane, and the validity of exports.

use std::{ffi::OsStr, fs, os::unix::fs::MetadataExt as _};

use bytes::Bytes;
use http::Method;
use jiff::Timestamp;
use serde_json::{Value, json};
use wcdn_dev::Topology;
use wcdn_postgres::Postgres;
use wcdn_proto::{ByteSize, Span};
use wcdn_store::now_ms;
use wcdn_tests::{
    backups::{Deployment, RECOVER, content_of},
    bytes, eventually,
    sites::Deployer,
};

use super::{assert_mentions, file_names, objects, start};
use crate::{cli::transfers::User, support::account::text};

/// The files of the vault `shop`, which exists until the mistake.
const SHOP: [&str; 5] = ["big.bin", "blocked.txt", "new.txt", "old.txt", "replaced.txt"];

/// Starts a deployment with backups, and a public, encrypted vault `shop` that batches and renews.
async fn start_shop(change: impl FnOnce(&mut Topology)) -> Deployment {
    let deployment = start(|topology| {
        topology.control.uploads.part_size = ByteSize::mib(1);
        topology.control.walrus.refresh_interval = Span::millis(200);
        change(topology);
    })
    .await;
    let vault = json!({
        "name": "shop", "access": "public", "serverSideEncryption": true,
        "batch": true, "renew": true, "epochs": 4,
    });
    deployment.api().has_vault(vault).await;
    deployment.store("shop/old.txt").await;
    deployment.store("shop/replaced.txt").await;
    deployment.enable_backups().await;
    deployment
}

fn split_content() -> Bytes {
    bytes(1, (1 << 20) + 1_000)
}

fn cli(deployment: &Deployment) -> User {
    User::at(deployment.seat.grpc, &deployment.seat.key)
}

/// Returns a value for `--at` that includes every change so far, and none that follows.
pub(super) async fn mark_time(deployment: &Deployment) -> String {
    deployment.wait_until_backed_up().await;
    let second = now_ms() / 1_000;
    deployment.wait_for("that second is backed up", |it| it.catalog_at_ms / 1_000 > second).await;
    Timestamp::from_second(second.try_into().unwrap()).unwrap().to_string()
}

/// Runs `recover` with paths that also work in the CLI's directory.
async fn restore(deployment: &Deployment, vault: &str, options: &str, status: i32) -> String {
    let recovery_file = deployment.path("recovery.txt");
    let output = deployment.path(&format!("{vault}.catalog"));
    let files =
        format!("--recovery-file {} --output {}", recovery_file.display(), output.display());
    deployment.run(&format!("recover {files} --vault {vault} {options}"), status).await
}

/// Runs the command that a report prints, and returns the name of the new vault.
async fn import(deployment: &Deployment, report: &str) -> String {
    let (_, rest) = report.split_once("run: wcdn ").unwrap();
    let words = Vec::from_iter(rest.split(' ').take(8));
    cli(deployment).succeed(&words.join(" ")).await;
    words[5].to_owned()
}

async fn paid_frost(deployment: &Deployment) -> Value {
    let fleet = &deployment.fleet;
    fleet.client.get(&format!("{}/_stats", fleet.publisher())).await.json()["paid_frost"].clone()
}

/// Fills the vault `shop`, destroys it, and restores it. `source` has the options that the database needs.
async fn assert_deleted_vault_is_restored(deployment: &Deployment, source: &str) {
    let api = deployment.api();
    let big = api.upload_to("shop", "big.bin", &split_content()).await;
    assert_eq!(api.sees(&big, "certified", 0).await["split"], true);
    deployment.store("shop/new.txt").await;
    deployment.store("shop/blocked.txt").await;
    let plain = deployment.store("batched/plain.txt").await;
    let cid = text(&api.file(&plain).await["cid"]);
    deployment.store("photos/live.txt").await;
    let sites = Deployer { operator: deployment.operator() };
    sites.create_site("blog").await;
    sites.deploy("blog", &[("index.html", "<h1>Blog</h1>")]).await;
    deployment.upload("pending/unsent.txt").await;
    let at = format!("{source}--at {}", mark_time(deployment).await);

    let replaced = api.upload_to("shop", "replaced.txt", &Bytes::from("a mistake")).await;
    api.sees(&replaced, "certified", 0).await;
    let blocked = text(&api.file("shop%2Fblocked.txt").await["blobId"]);
    for name in SHOP {
        deployment.call(Method::DELETE, &format!("/files/shop%2F{name}"), Value::Null).await;
    }
    deployment.call(Method::DELETE, "/vaults/shop", Value::Null).await;
    deployment.call(Method::DELETE, &format!("/files/{plain}"), Value::Null).await;
    // No file has these IDs now, so the block of the CID does not extend to a patch ID.
    for id in [blocked, cid] {
        deployment.call(Method::PUT, &format!("/blocks/{id}"), json!({"reason": "abuse"})).await;
    }
    deployment.wait_until_backed_up().await;

    let epoch = deployment.operator().head().await.epoch;
    let live_files = file_names(deployment).await;
    let segments = objects(deployment, "/catalog/");
    let paid = paid_frost(deployment).await;
    let report = restore(deployment, "shop", &at, 1).await;
    assert_mentions(&report, &["files 4 not restored 1", "blocked.txt: its content is blocked"]);
    assert!(!report.contains("Problems"), "{report}");
    assert_eq!(fs::metadata(deployment.path("shop.catalog")).unwrap().mode() & 0o777, 0o600);
    assert_eq!(deployment.operator().head().await.epoch, epoch);
    assert_eq!(file_names(deployment).await, live_files);
    assert!(segments.is_subset(&objects(deployment, "/catalog/")));

    let vault = import(deployment, &report).await;
    let settings = deployment.call(Method::GET, &format!("/vaults/{vault}"), Value::Null).await;
    assert_eq!((&settings["access"], &settings["renew"]), (&json!("private"), &json!(false)));
    assert_eq!(settings["files"], 4);
    for name in ["new.txt", "old.txt", "replaced.txt"] {
        let content = deployment.read(&format!("{vault}/{name}")).await;
        assert_eq!(content, content_of(&format!("shop/{name}")));
    }
    assert!(deployment.read(&format!("{vault}/big.bin")).await == split_content());

    // A restored copy of a live vault leaves the original public.
    let report = restore(deployment, "photos", &at, 0).await;
    let vault = import(deployment, &report).await;
    assert_eq!(deployment.read(&format!("{vault}/live.txt")).await, content_of("photos/live.txt"));
    for (vault, status) in [("photos", 200), (vault.as_str(), 403)] {
        assert_eq!(deployment.fleet.get(&format!("/cdn/n/{vault}/live.txt")).await.status, status);
    }
    assert_eq!(paid_frost(deployment).await, paid);

    let report = restore(deployment, "site-blog", &at, 0).await;
    assert_mentions(&report, &["files 1 ", "The vault held a site"]);
    let vault = import(deployment, &report).await;
    // A site's vault names each file by its hash and its path.
    let names = file_names(deployment).await;
    let page = names.iter().find(|it| it.starts_with(&vault) && it.ends_with("/index.html"));
    assert_eq!(deployment.read(page.unwrap()).await, "<h1>Blog</h1>");

    let catalog = fs::read(deployment.path("shop.catalog")).unwrap();
    for (vault, message) in [
        ("batched", "plain.txt: its content is blocked"),
        ("pending", "unsent.txt: omitted version 1 (not stored on Walrus yet)"),
        ("shop", "already exists"),
        ("shops", "there is no vault \"shops\""),
    ] {
        assert_mentions(&restore(deployment, vault, &at, 1).await, &[message]);
    }
    assert_eq!(fs::read(deployment.path("shop.catalog")).unwrap(), catalog);
    assert!(!deployment.path("shops.catalog").exists());
}

#[tokio::test]
async fn a_deleted_vault_is_restored_from_a_snapshot_and_the_catalog() {
    let deployment = Box::pin(start_shop(|_| {})).await;
    Box::pin(assert_deleted_vault_is_restored(&deployment, "")).await;

    for (options, status, message) in [
        ("--at 2020-01-01T00:00:00Z", 1, "the oldest backup is from"),
        ("--at 2999-01-01T00:00:00Z", 1, "in the future"),
        ("--at 2020-01-01T00:00:00Z --recipient ann", 1, "not a public age key"),
        ("--lineage any", 2, "--at <TIME>"),
    ] {
        assert_mentions(&restore(&deployment, "secret", options, status).await, &[message]);
    }
    // Without --vault, this would replace the whole database.
    assert_mentions(&deployment.run(&format!("{RECOVER} --output a"), 2).await, &["--vault"]);
}

#[tokio::test]
async fn a_deleted_vault_is_restored_from_a_postgres_dump_and_the_catalog() {
    let mut postgres = Postgres::temporary().await.unwrap();
    postgres.start(&[("fsync", "off")]).await.unwrap();
    postgres.create_database("wcdn").await.unwrap();
    postgres.create_database("spare").await.unwrap();
    let live = postgres.url("wcdn");
    let spare = postgres.url("spare");
    let use_postgres = |it: &mut Topology| it.control.store.url = Some(live.parse().unwrap());
    let deployment = Box::pin(start_shop(use_postgres)).await;
    let early = mark_time(&deployment).await;
    deployment.store("secret/dumped.txt").await;
    let dump = postgres.write("wcdn.dump", b"").unwrap();
    let dump = dump.to_str().unwrap();
    postgres.program("pg_dump", &["-Fc", "-f", dump, "wcdn"].map(OsStr::new)).await.unwrap();

    let assert_rejected = async |source: &str, message| {
        let output = restore(&deployment, "shop", &format!("{source}--at {early}"), 1).await;
        assert_mentions(&output, &[message]);
    };
    let source = format!("--dump-url {spare} ");
    assert_rejected("", "pass its URL with --dump-url").await;
    assert_rejected(&format!("--dump-url {live} "), "is the live database").await;
    assert_rejected(&source, "is empty").await;
    postgres.program("pg_restore", &["-d", "spare", dump].map(OsStr::new)).await.unwrap();
    assert_rejected(&source, "restore an earlier dump").await;

    Box::pin(assert_deleted_vault_is_restored(&deployment, &source)).await;
}

#[tokio::test]
async fn a_restore_follows_later_repacks_and_reports_expired_files() {
    let deployment = Box::pin(start_shop(|_| {})).await;
    let api = deployment.api();
    let user = cli(&deployment);
    api.has_vault(json!({"name": "brief", "epochs": 2, "renew": false})).await;
    let brief = deployment.store("brief/gone.txt").await;
    let late = deployment.upload("pending/late.txt").await;
    let at = format!("--at {}", mark_time(&deployment).await);

    let before = api.file("shop%2Fold.txt").await;
    let date = text(&before["endsAt"]).chars().take(10).collect::<String>();
    let validity = format!("valid until about {date} (Walrus epoch {})", before["endEpoch"]);
    assert_mentions(&user.succeed("vaults export shop --catalog a.age").await.1, &[&validity]);
    assert_mentions(&user.succeed("files export-key shop/old.txt").await.0, &[&validity]);

    user.succeed("vaults update pending --batch-delay 1s").await;
    api.sees(&late, "certified", 0).await;
    deployment.wait_until_backed_up().await;
    assert_mentions(&restore(&deployment, "pending", &at, 0).await, &["files 1 "]);

    let chain = &deployment.fleet.cluster.standin().unwrap().chain;
    chain.change(|state| state.epoch += 3);
    eventually("the two quilts are merged", async || {
        api.file("shop%2Fold.txt").await["blobId"] != before["blobId"]
    })
    .await;
    chain.change(|state| state.epoch += 1);
    api.sees(&brief, "expired", 0).await;
    deployment.wait_until_backed_up().await;
    assert_mentions(&restore(&deployment, "brief", &at, 1).await, &["gone.txt", "(expired)"]);

    // The tenant receives the catalog, and needs no recovery file.
    let identity: Value =
        serde_json::from_str(&user.succeed("vaults identity --json").await.0).unwrap();
    let recipient = text(&identity["recipient"]);
    let command = format!("{RECOVER} --vault shop {at} --output - --recipient {recipient}");
    let output = deployment.command(&command).output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    user.write("shop.catalog", output.stdout);
    user.succeed("vaults import catalog shop.catalog --vault copy").await;
    assert_ne!(api.file("copy%2Fold.txt").await["blobId"], before["blobId"]);
    assert_eq!(deployment.read("copy/old.txt").await, content_of("shop/old.txt"));
}
