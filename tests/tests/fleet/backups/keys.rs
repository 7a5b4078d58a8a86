//! The encryption of backups, and the keys in the recovery file.

use std::{fs, os::unix::fs::MetadataExt as _, path::Path};

use serde_json::Value;
use tokio::process::Command;
use wcdn_daemon::secret::Key;
use wcdn_dev::redis::write_cluster_key;
use wcdn_tests::{
    backups::{DRILL, Deployment, RECOVER, content_of},
    program::program,
};

use super::{assert_mentions, contains, objects, read_keys, start};

/// Opens the objects whose path contains `part` with standard tools, and concatenates them.
async fn decrypt(deployment: &Deployment, part: &str) -> Vec<u8> {
    let mut shell = Command::new("sh");
    shell.args(["-ec", "for object; do age -d -i recovery.txt \"$object\" | gunzip; done", "sh"]);
    shell.args(objects(deployment, part)).current_dir(deployment.path(""));
    let output = shell.output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

#[tokio::test]
async fn backups_reveal_no_name_hold_no_key_and_open_with_stock_age() {
    let mut deployment = start(|topology| topology.regions = 0).await;
    deployment.upload("pending/salaries.txt").await;
    deployment.enable_backups().await;
    deployment.store("secret/merger.txt").await;
    deployment.wait_until_backed_up().await;
    deployment.kill().await;

    let mut visible = Vec::new();
    for path in deployment.files_in("backups") {
        let name = path.strip_prefix(deployment.path("backups")).unwrap();
        visible.extend_from_slice(name.as_os_str().as_encoded_bytes());
        visible.extend(fs::read(&path).unwrap());
    }
    for name in ["pending", "salaries", "secret", "merger"] {
        assert!(!contains(&visible, name), "{name}");
    }

    assert_eq!(decrypt(&deployment, "/spool/").await, content_of("pending/salaries.txt"));
    let snapshot = decrypt(&deployment, ".db.gz.age").await;
    assert!(snapshot.starts_with(b"SQLite format 3") && contains(&snapshot, "salaries.txt"));
    let catalog = String::from_utf8(decrypt(&deployment, "/catalog/").await).unwrap();
    let mut records = catalog.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    assert!(records.any(|record| record["file"]["entry"]["name"] == "merger.txt"), "{catalog}");

    let everything = [visible, snapshot, catalog.into_bytes()].concat();
    assert!(!contains(&everything, "AGE-SECRET-KEY"));
    for key in read_keys(&deployment) {
        assert!(!contains(&everything, &key));
        assert!(!contains(&everything, Key::parse(&key).unwrap().expose()));
    }
}

#[tokio::test]
async fn an_updated_recovery_file_restores_files_from_both_sides_of_a_master_key_rotation() {
    let mut deployment = start(|_| {}).await;
    deployment.store("secret/old.txt").await;
    deployment.enable_backups().await;
    deployment.kill().await;

    let without_previous_key = deployment.seat.clone();
    let master = deployment.path("control-plane/master.key");
    let previous = deployment.path("control-plane/previous.key");
    fs::rename(&master, &previous).unwrap();
    // All keys have the same format.
    write_cluster_key(&master).unwrap();
    deployment.seat.set("WCDN_ENCRYPTION__PREVIOUS_MASTER_KEY_FILE", previous.to_str().unwrap());
    deployment.start().await;
    deployment.store("secret/new.txt").await;
    deployment.wait_until_backed_up().await;
    assert_mentions(&deployment.run(DRILL, 1).await, &["recovery file lacks the master.key"]);

    // The snapshot still needs the old key, which now comes only from the old recovery file.
    deployment.seat = without_previous_key;
    assert_mentions(&deployment.run("recovery-file new.txt", 1).await, &["pass it with --from"]);
    deployment.run("recovery-file new.txt --from recovery.txt", 0).await;
    let keys = read_keys(&deployment);
    deployment.destroy().await;
    assert_damaged_keys_are_named(&deployment, &keys).await;
    let report = deployment.run("recover --recovery-file new.txt", 0).await;
    assert!(report.contains("2 of 2 master keys") && !report.contains("Problems"), "{report}");
    assert_eq!(read_keys(&deployment), keys);
    deployment.start().await;
    deployment.assert_served(&["secret/old.txt", "secret/new.txt"]).await;
}

/// Overwrites `recovery.txt` with damaged copies of `new.txt`, and tries to recover with each.
async fn assert_damaged_keys_are_named(deployment: &Deployment, keys: &[String; 3]) {
    let [cluster_key, signing_key, _] = keys;
    let intact = fs::read_to_string(deployment.path("new.txt")).unwrap();
    for (name, damaged) in [
        ("cluster.key", intact.replace(cluster_key, &"0".repeat(64))),
        ("signing.key", intact.replace(&format!("# signing.key: {signing_key}\n"), "")),
    ] {
        fs::write(deployment.path("recovery.txt"), damaged).unwrap();
        assert_mentions(&deployment.run(DRILL, 1).await, &[&format!("lacks the {name}")]);
    }
    let output = deployment.run(RECOVER, 1).await;
    assert_mentions(&output, &["Recovered lineage", "in the recovery file: signing.key"]);
}

async fn init(home: &Path, dir: &str, flags: &[&str]) -> std::process::Output {
    let mut command = Command::new(program("wcdn-control-plane"));
    command.args("init --network testnet --host cdn.example.com --agree-to-acme-terms".split(' '));
    command.arg("--dir").arg(home.join(dir)).arg("--backup-to").arg(home.join("backups"));
    command.args(flags).current_dir(home).output().await.unwrap()
}

#[tokio::test]
async fn init_gives_a_replacement_server_the_keys_of_the_recovery_file() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let read = |file: &str| fs::read_to_string(home.join(file)).unwrap();
    let output = init(home, "first", &[]).await;
    assert!(output.status.success(), "{output:?}");
    let recovery_file = read("wcdn-recovery.txt");
    assert_eq!(fs::metadata(home.join("wcdn-recovery.txt")).unwrap().mode() & 0o777, 0o600);

    // An unrelated server must neither overwrite the file nor take its keys.
    let output = init(home, "second", &[]).await;
    assert!(!output.status.success() && contains(&output.stderr, "--recovery-file"), "{output:?}");

    let output = init(home, "second", &["--recovery-file", "wcdn-recovery.txt"]).await;
    assert!(output.status.success(), "{output:?}");
    for step in ["-xf config.tar", "recover --recovery-file", "-xf wallets.tar", "existing API key"]
    {
        assert!(contains(&output.stdout, step), "{step}: {output:?}");
    }
    for step in ["first.key", "faucet"] {
        assert!(!contains(&output.stdout, step), "{step}: {output:?}");
    }
    assert_eq!(read("wcdn-recovery.txt"), recovery_file);
    for key in ["cluster.key", "signing.key", "master.key"] {
        assert_eq!(read(&format!("second/{key}")), read(&format!("first/{key}")), "{key}");
    }
    for file in ["first/control-plane.toml", "second/control-plane.toml"] {
        let config: toml::Table = toml::from_str(&read(file)).unwrap();
        let recipient = config["backup"]["initial_recipient"].as_str().unwrap();
        assert!(recovery_file.contains(&format!("# public key: {recipient}\n")), "{file}");
        assert_eq!(config["backup"]["destination"].as_str(), home.join("backups").to_str());
    }
}
