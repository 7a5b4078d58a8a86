//! The files and vaults that a recovery restores, on both databases.

use std::{ffi::OsStr, fs, os::unix::fs::MetadataExt as _};

use http::Method;
use serde_json::{Value, json};
use wcdn_postgres::Postgres;
use wcdn_store::now_ms;
use wcdn_tests::{
    backups::{DRILL, Deployment, RECOVER, content_of},
    eventually,
};

use super::{assert_mentions, file_names, objects, read_keys, snapshots, start};

/// The files that keep their names. The snapshot or the dump has only the old ones.
const UNCHANGED: [&str; 7] = [
    "batched/new.txt",
    "batched/old.txt",
    "later/new.txt",
    "pending/old.txt",
    "photos/new.txt",
    "secret/new.txt",
    "secret/old.txt",
];

const DAMAGED_DRILL: &str = "recover --recovery-file damaged.txt --dry-run";

/// The IDs of the files that change after the snapshot or the dump.
struct OldFiles {
    renamed: String,
    moved: String,
    deleted: String,
}

async fn store_old_files(deployment: &Deployment) -> OldFiles {
    deployment.upload("pending/old.txt").await;
    deployment.store("secret/old.txt").await;
    deployment.store("batched/old.txt").await;
    OldFiles {
        renamed: deployment.store("photos/draft.txt").await,
        moved: deployment.store("photos/moved.txt").await,
        deleted: deployment.store("photos/deleted.txt").await,
    }
}

/// Makes changes that only the catalog records.
async fn change_files(deployment: &Deployment, old: &OldFiles) {
    deployment.api().has_vault(json!({"name": "later", "access": "public"})).await;
    for file in UNCHANGED.into_iter().filter(|file| file.ends_with("new.txt")) {
        deployment.store(file).await;
    }
    for (method, id, body) in [
        (Method::PATCH, &old.renamed, json!({"name": "final.txt", "metadata": {"by": "ann"}})),
        (Method::PATCH, &old.moved, json!({"vault": "later"})),
        (Method::DELETE, &old.deleted, Value::Null),
    ] {
        deployment.call(method, &format!("/files/{id}"), body).await;
    }
    deployment.upload("pending/lost.txt").await;
    deployment.wait_until_backed_up().await;
}

/// Enables encryption for the vault `pending`, and waits until the catalog has the key of its old file.
async fn encrypt_pending_vault(deployment: &Deployment) {
    let change = json!({"serverSideEncryption": true});
    deployment.call(Method::PATCH, "/vaults/pending", change).await;
    eventually("the pending file is encrypted", async || {
        deployment.api().file("pending%2Fold.txt").await["serverSideEncryption"] == true
    })
    .await;
    deployment.wait_until_backed_up().await;
}

/// Recovers a destroyed control plane, and checks every file. The edge has none of them in its cache.
async fn assert_recovers(deployment: &mut Deployment, old: &OldFiles) {
    let report = deployment.run(RECOVER, 0).await;
    assert_mentions(&report, &["vaults 5 files 10 ", "Vault \"later\"", "\"pending/lost.txt\""]);
    assert!(!report.contains("Problems") && !report.contains("pending/old.txt"), "{report}");
    deployment.start().await;

    let mut names = file_names(deployment).await;
    names.retain(|name| !UNCHANGED.contains(&name.as_str()));
    assert_eq!(names, ["later/moved.txt", "pending/lost.txt", "photos/final.txt"]);
    deployment.assert_served(&UNCHANGED).await;
    assert_eq!(deployment.read("photos/final.txt").await, content_of("photos/draft.txt"));
    assert_eq!(deployment.read("later/moved.txt").await, content_of("photos/moved.txt"));
    assert_eq!(deployment.api().file(&old.renamed).await["metadata"]["by"], "ann");
    for (file, status) in [
        ("photos/new.txt", 200),
        ("photos/deleted.txt", 404),
        ("secret/new.txt", 403),
        // A vault that only the catalog has is private.
        ("later/new.txt", 403),
    ] {
        let reply = deployment.fleet.get(&format!("/cdn/n/{file}")).await;
        assert_eq!(reply.status.as_u16(), status, "{file}");
    }
}

/// Runs a drill beside the running control plane.
async fn assert_drill_changes_nothing(deployment: &Deployment) {
    let observe = async || {
        let inode = fs::metadata(deployment.seat.store()).ok().map(|file| file.ino());
        (
            inode,
            deployment.operator().head().await.epoch,
            read_keys(deployment),
            file_names(deployment).await,
        )
    };
    let before = observe().await;
    let local_files = deployment.files_in("control-plane");
    let objects = deployment.files_in("backups");

    let report = deployment.run(DRILL, 0).await;
    assert_mentions(&report, &["Would recover", "files 10 ", "a file key for 1 of 1 master keys"]);
    assert_eq!(observe().await, before);
    // The control plane may delete a published spool entry meanwhile.
    assert!(deployment.files_in("control-plane").is_subset(&local_files));
    assert_eq!(deployment.files_in("backups"), objects);
    assert_eq!(
        deployment.call(Method::GET, "/vaults/later", Value::Null).await["access"],
        "public"
    );
}

/// Writes the file for [`DAMAGED_DRILL`], and runs that.
async fn assert_drill_names_a_damaged_key(deployment: &Deployment) {
    let [cluster_key, ..] = read_keys(deployment);
    let intact = fs::read_to_string(deployment.path("recovery.txt")).unwrap();
    let damaged = intact.replace(&cluster_key, &"0".repeat(64));
    fs::write(deployment.path("damaged.txt"), damaged).unwrap();
    assert_mentions(&deployment.run(DAMAGED_DRILL, 1).await, &["lacks the cluster.key"]);
}

#[tokio::test]
async fn sqlite_is_recovered_into_an_empty_directory_with_the_changes_after_its_snapshot() {
    let mut deployment = start(|_| {}).await;
    let old = store_old_files(&deployment).await;
    deployment.enable_backups().await;
    let first = snapshots(&deployment);
    change_files(&deployment, &old).await;
    assert_drill_changes_nothing(&deployment).await;

    let keys = read_keys(&deployment);
    deployment.destroy().await;
    assert_eq!(snapshots(&deployment), first, "only the catalog has the changes");
    let destroyed_ms = now_ms();
    assert_recovers(&mut deployment, &old).await;
    assert_eq!(read_keys(&deployment), keys);

    // Backups continue in the same lineage, for the same recovery file.
    deployment.wait_for_snapshot(destroyed_ms).await;
    deployment.store("secret/afterwards.txt").await;
    deployment.wait_until_backed_up().await;
    assert_mentions(&deployment.run(DRILL, 0).await, &["files 11 "]);
}

#[tokio::test]
async fn an_upload_that_was_encrypted_after_the_snapshot_is_recovered_with_its_key() {
    let mut deployment = start(|_| {}).await;
    let id = deployment.upload("pending/old.txt").await;
    deployment.enable_backups().await;
    let saved = deployment.files_in("backups");
    encrypt_pending_vault(&deployment).await;
    let export = format!("/files/{id}/export-key");
    let key = deployment.call(Method::POST, &export, json!({"version": 1})).await;

    // The disk is lost before the next snapshot.
    deployment.destroy().await;
    for folder in ["/snapshots/", "/spool/"] {
        for path in objects(&deployment, folder).difference(&saved) {
            fs::remove_file(path).unwrap();
        }
    }
    let report = deployment.run(RECOVER, 0).await;
    assert!(!report.contains("pending/old.txt"), "{report}");
    deployment.start().await;
    deployment.assert_served(&["pending/old.txt"]).await;
    assert_eq!(deployment.call(Method::POST, &export, json!({"version": 1})).await, key);
}

#[tokio::test]
async fn postgres_is_recovered_with_pg_restore_and_the_catalog() {
    let mut postgres = Postgres::temporary().await.unwrap();
    postgres.start(&[("fsync", "off")]).await.unwrap();
    postgres.create_database("wcdn").await.unwrap();
    let url = postgres.url("wcdn");
    let mut deployment =
        start(|topology| topology.control.store.url = Some(url.parse().unwrap())).await;
    let old = store_old_files(&deployment).await;
    deployment.enable_backups().await;
    let store = deployment.open_store().await;
    eventually("the keys are recorded", async || !store.recorded_keys().await.unwrap().is_empty())
        .await;
    store.close().await;
    let dump = postgres.write("wcdn.dump", b"").unwrap();
    let dump = dump.to_str().unwrap();
    postgres.program("pg_dump", &["-Fc", "-f", dump, "wcdn"].map(OsStr::new)).await.unwrap();
    encrypt_pending_vault(&deployment).await;
    change_files(&deployment, &old).await;
    assert_drill_changes_nothing(&deployment).await;
    assert_drill_names_a_damaged_key(&deployment).await;

    let keys = read_keys(&deployment);
    let epoch = deployment.operator().head().await.epoch;
    deployment.destroy().await;
    let recreate = async || {
        postgres.execute("postgres", "DROP DATABASE wcdn WITH (FORCE)").await.unwrap();
        postgres.create_database("wcdn").await.unwrap();
    };
    let restore = ["-d", "wcdn", dump].map(OsStr::new);
    recreate().await;
    // pg_restore fails if either command creates a table.
    assert_mentions(&deployment.run(DRILL, 0).await, &["Verified", "the database is empty"]);
    assert_mentions(&deployment.run(RECOVER, 1).await, &["run pg_restore first"]);
    postgres.program("pg_restore", &restore).await.unwrap();
    // A drill that committed the catalog would leave nothing for the recovery to report.
    assert_mentions(&deployment.run(DRILL, 0).await, &["Vault \"later\""]);
    // The dump is now older than the retention period.
    postgres.execute("wcdn", "UPDATE backup_state SET attempted_at_ms = 1").await.unwrap();
    postgres.execute("wcdn", "UPDATE backup_keys SET needed_until_ms = 2").await.unwrap();
    assert_mentions(&deployment.run(DAMAGED_DRILL, 1).await, &["lacks the cluster.key"]);
    assert_recovers(&mut deployment, &old).await;
    assert_eq!(read_keys(&deployment), keys);
    assert!(deployment.operator().head().await.epoch > epoch);
    assert!(snapshots(&deployment).is_empty());

    // This time, a control plane starts between pg_restore and the recovery.
    deployment.kill().await;
    recreate().await;
    postgres.program("pg_restore", &restore).await.unwrap();
    postgres.execute("wcdn", "UPDATE jobs SET until_ms = 0").await.unwrap();
    deployment.start().await;
    deployment.api().has_vault(json!({"name": "early"})).await;
    deployment.wait_until_backed_up().await;
    assert_mentions(&deployment.run(RECOVER, 1).await, &["stop every control plane"]);
    // Its leases have not expired yet.
    deployment.kill().await;
    assert_mentions(&deployment.run(RECOVER, 0).await, &["ran on a restored database", "--at"]);

    // A damaged file fails every attempt, and leaves nothing that the intact file cannot repair.
    deployment.destroy().await;
    recreate().await;
    postgres.program("pg_restore", &restore).await.unwrap();
    postgres.execute("wcdn", "UPDATE jobs SET until_ms = 0").await.unwrap();
    for _ in 0..2 {
        let output = deployment.run("recover --recovery-file damaged.txt", 1).await;
        assert_mentions(&output, &["damaged or missing in the recovery file: cluster.key"]);
    }
    deployment.run(RECOVER, 0).await;
    assert_eq!(read_keys(&deployment), keys);

    // A drill that repeated this migration would fail.
    postgres.execute("wcdn", "DELETE FROM _sqlx_migrations WHERE version = 51").await.unwrap();
    assert_mentions(&deployment.run(DRILL, 0).await, &["the schema of an earlier version"]);
}
