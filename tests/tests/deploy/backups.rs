//! Backup destinations in Helm and Compose, and keys from a recovery file.

use std::{fs, path::Path, process::Command};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use serde_json::json;
use tempfile::NamedTempFile;
use toml::Table;
use wcdn_tests::{
    deploy::{self, Deployment, told},
    helm::{self, Release},
    program::program,
};

use crate::{chart_regions::regions, master_key::render_online};

const BUCKET: &str = "s3://backups/wcdn?endpoint=http://10.0.0.9:3900&region=garage";

/// The first test vector of RFC 8032.
const SIGNING_KEY: &str = "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60";
const ISSUER_KEY: &str = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";

fn key(digit: &str) -> String {
    digit.repeat(64)
}

/// Returns the key lines of a recovery file from after a rotation, with Windows line endings.
fn recovery_file(cluster_key: &str) -> NamedTempFile {
    let keys = [
        ("cluster", cluster_key.to_owned()),
        ("cluster", key("2")),
        ("signing", SIGNING_KEY.to_owned()),
        ("master", key("3")),
        ("master", key("4")),
        ("s3", key("5")),
    ];
    let file = NamedTempFile::new().unwrap();
    fs::write(file.path(), keys.map(|(name, key)| format!("# {name}.key: {key}\r\n")).concat())
        .unwrap();
    file
}

/// Runs `deploy/keys`, and returns its error.
fn run_keys(deployment: &Deployment, flag: &str, value: &str) -> String {
    let mut keys = Command::new(deployment.path("keys"));
    keys.args(["--backup-to", "none"]);
    told(keys.args([flag, value]).arg(program("wcdn-control-plane")).output().unwrap())
}

/// Returns the decoded values of an entry in all Secrets of a region's keys file.
fn entries(folder: &Path, region: &str, name: &str) -> Vec<String> {
    let text = fs::read_to_string(folder.join(format!("{region}.keys.yaml"))).unwrap();
    let prefix = format!("  {name}: ");
    let values = text.lines().filter_map(|line| line.strip_prefix(&prefix));
    values.map(|value| String::from_utf8(BASE64_STANDARD.decode(value).unwrap()).unwrap()).collect()
}

#[test]
fn chart_gives_a_bucket_its_credentials_and_egress() {
    for (destination, port) in
        [(BUCKET, 3900), ("s3://backups", 443), ("s3://b?endpoint=http%3A%2F%2Fs3%3A9000", 9000)]
    {
        let values = format!("backup.destination={destination},backup.existingSecret=bucket-key");
        let release = Release::with(&["--set=region=us-west", "--set", &values]);
        let files = &release.find("ConfigMap", "wcdn-control-plane").unwrap()["data"];
        let config: Table = files["control-plane.toml"].as_str().unwrap().parse().unwrap();
        assert_eq!(config["backup"]["destination"].as_str(), Some(destination));
        let credentials = config["backup"]["credentials_file"].as_str();
        assert_eq!(credentials, Some("/run/secrets/backup/backup.credentials"));
        for workload in release.workloads() {
            let has_secret = workload.to_string().contains("bucket-key");
            assert_eq!(has_secret, workload["metadata"]["name"] == "wcdn-control-plane");
        }
        let policy = release.find("NetworkPolicy", "wcdn-control-plane").unwrap();
        let rule = policy["spec"]["egress"].as_array().unwrap().last().unwrap();
        assert!(rule["ports"].as_array().unwrap().contains(&json!({"port": port})), "{rule}");
    }
}

#[test]
fn chart_mounts_the_backup_claim_for_maintenance_but_not_for_the_config_check() {
    let release = Release::with(&[
        "--set=region=us-west,controlPlane.maintenance=true",
        "--set=backup.destination=/backup/,backup.existingClaim=offsite",
        // Offline, the check cannot know that the master key's Secret exists, and would skip secrets for that reason.
        "--set=controlPlane.config.encryption.master_key_file=/keys/master.key",
    ]);
    let workload = release.find("StatefulSet", "wcdn-control-plane").unwrap().to_string();
    assert!(workload.contains(r#""mountPath":"/backup""#) && workload.contains("offsite"));
    for job in release.all("Job").map(ToString::to_string) {
        assert!(!job.contains("offsite") && !job.contains("WCDN_SKIP_SECRETS"), "{job}");
    }
}

#[test]
fn chart_rejects_a_destination_that_cannot_hold_backups() {
    for (destination, cause) in [
        ("/backup", "no volume is mounted there"),
        ("/var/lib/wcdn/backup,backup.existingClaim=offsite", "overlaps"),
        ("backup", "use an absolute directory"),
        ("s3://id:hunter2@backups", "contains credentials"),
        ("s3://backups,backup.existingClaim=offsite", "remove the claim"),
    ] {
        let values = format!("--set=region=us-west,backup.destination={destination}");
        let error = helm::template(3, &[&values]).unwrap_err();
        assert!(error.contains(cause) && !error.contains("hunter2"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_new_release_that_accepts_uploads_needs_a_choice() {
    const NEEDS_CHOICE: &str = "backup.destination is empty";
    for values in ["publisher.enabled=true", "network=testnet"] {
        let error = helm::template(4, &["--set=region=us-west", "--set", values]).unwrap_err();
        assert!(error.contains(NEEDS_CHOICE), "{values}: {error}");
    }
    let own_keys = "--set=region=us-west,publisher.enabled=true,keys.existingSecret=keys,\
                    encryption.existingSecret=wcdn-master-key";
    assert!(render_online(true, &[own_keys]).await.unwrap_err().contains(NEEDS_CHOICE));
    assert_eq!(render_online(true, &[own_keys, "--is-upgrade"]).await.err(), None);
    assert_eq!(helm::template(4, &[own_keys]).err(), None, "Argo CD always renders an install");

    let declined = helm::template(4, &[own_keys, "--set=backup.destination=none"]).unwrap();
    assert!(declined.contains("destination = \"none\""), "{declined}");
}

#[test]
fn only_a_new_compose_deployment_needs_a_choice() {
    let deployment = Deployment::make();
    assert_eq!(deployment.variables()["WCDN_BACKUP__DESTINATION"], "none");
    let run = || {
        told(
            Command::new(deployment.path("keys"))
                .arg(program("wcdn-control-plane"))
                .output()
                .unwrap(),
        )
    };
    let variables = fs::read_to_string(deployment.path(".env")).unwrap();
    fs::write(deployment.path(".env"), variables.replace("WCDN_BACKUP__DESTINATION=none", ""))
        .unwrap();
    assert_eq!(run(), "");
    fs::remove_file(deployment.path(".env")).unwrap();
    assert!(run().contains("--backup-to is missing"));
    assert!(!deployment.path(".env").exists());
}

#[test]
fn a_replacement_region_takes_its_keys_from_the_recovery_file() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let run = |file: Option<&NamedTempFile>, home: &str| {
        let mut options = vec!["--domain", "cdn.example.com"];
        if let Some(file) = file {
            options.extend(["--recovery-file", file.path().to_str().unwrap()]);
        }
        regions(&options, folder, &[home, "eu-west"])
    };
    let file = recovery_file(&key("1"));
    assert!(run(Some(&NamedTempFile::new().unwrap()), "us-west").contains("no valid cluster.key"));
    assert_eq!(run(Some(&file), "us-west"), "");
    assert!(run(None, "us-east").contains("us-west.keys.yaml to it"));

    fs::remove_file(folder.join("us-west.keys.yaml")).unwrap();
    let error = run(None, "us-east");
    assert!(error.contains("--recovery-file") && !error.contains("delete"), "{error}");
    assert!(run(Some(&recovery_file(&key("9"))), "us-east").contains("another cluster.key"));
    assert_eq!(run(Some(&file), "us-east"), "");

    let home = |name: &str| entries(folder, "us-east", name);
    assert_eq!(home("cluster.key"), [key("1")]);
    assert_eq!(home("issuer.key"), [ISSUER_KEY]);
    assert_eq!(home("master.key"), [key("3")]);
    assert_eq!(home("s3.key"), [key("5")]);
    assert_eq!(home("ca.crt"), entries(folder, "eu-west", "ca.crt"));
    for name in ["signing.key", "master.key", "s3.key"] {
        assert!(entries(folder, "eu-west", name).is_empty(), "edges have {name}");
    }
}

#[test]
fn compose_takes_its_keys_from_the_recovery_file_and_overwrites_none() {
    let deployment = Deployment::make();
    let file = recovery_file(&key("1"));
    let recover = || run_keys(&deployment, "--recovery-file", file.path().to_str().unwrap());
    let secrets = || {
        ["cluster", "master"].map(|name| {
            fs::read_to_string(deployment.path(&format!("secrets/{name}.key"))).unwrap_or_default()
        })
    };
    let before = secrets();
    assert!(recover().contains("differ from the recovery file"));
    assert_eq!(secrets(), before);

    fs::remove_dir_all(deployment.path("secrets")).unwrap();
    fs::remove_file(deployment.path(".env")).unwrap();
    for _ in 0..2 {
        assert_eq!(recover(), "");
        assert_eq!(secrets(), ["1", "3"].map(key));
    }
    assert_eq!(deployment.variables()["WCDN_ISSUER_KEY"], ISSUER_KEY);
}

#[test]
fn compose_takes_a_directory_or_a_bucket_in_one_flag() {
    let deployment = Deployment::make();
    assert!(run_keys(&deployment, "--backup-to", "backups").contains("absolute directory"));

    let directory = deployment.path("my backups");
    assert_eq!(run_keys(&deployment, "--backup-to", directory.to_str().unwrap()), "");
    assert!(directory.is_dir());
    let mount =
        format!("{}:{}", directory.display(), deployment.variables()["WCDN_BACKUP__DESTINATION"]);
    let compose = deployment.compose();
    for name in ["control-plane-1", "control-plane-2"] {
        assert_eq!(compose["services"][name]["volumes"][2], mount);
        assert!(compose["services"][name]["environment"].get("WCDN_BACKUP__DESTINATION").is_some());
    }

    assert_eq!(run_keys(&deployment, "--backup-to", BUCKET), "");
    let variables = deployment.variables();
    assert_eq!(variables["WCDN_BACKUP__DESTINATION"], BUCKET);
    assert!(!variables.contains_key("WCDN_BACKUP_PATH"));
    let compose = deployment.compose();
    let credentials = compose["secrets"]["backup.credentials"]["file"].as_str().unwrap();
    assert!(deployment.path(credentials).is_file());
    assert_eq!(deploy::docker(&deployment.path("compose.yaml")), "");
}
