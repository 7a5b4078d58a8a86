//! Warm sites and fills between regions, as the chart and `helm/regions` set them up.

use std::{fs, path::Path};

use serde_json::json;
use toml::Table;
use wcdn_tests::helm::{self, Cluster, Release, programs};

use crate::chart_regions::regions;

const PLAIN: &str = "region=us-west,keys.existingSecret=keys,encryption.existingSecret=key";
const WARM: &str =
    "region=us-west,keys.existingSecret=keys,encryption.existingSecret=key,warmNewInstall=true";
const DOMAIN: [&str; 2] = ["--domain", "cdn.example.com"];

async fn installed(values: &str) -> Cluster {
    let release = Release::with(&["--set", values]);
    let objects = release.all("StatefulSet").chain(release.all("ConfigMap"));
    Cluster::with(objects.cloned()).await
}

fn read(folder: &Path, name: &str) -> String {
    fs::read_to_string(folder.join(name)).unwrap()
}

#[test]
fn the_mainnet_values_keep_sites_warm_on_a_disk() {
    let page = read(&helm::file("../docs/production"), "mainnet.md");
    let sample = page.split("```").find_map(|block| block.strip_prefix("yaml\n")).unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(file.path(), sample).unwrap();
    let manifests = helm::template(4, &["--values", file.path().to_str().unwrap()]).unwrap();
    for text in ["keep_warm = true", "default_allowance = \"10240 MiB\"", "size = \"92160 MiB\""] {
        assert!(manifests.contains(text), "{text}");
    }
    assert!(!manifests.contains("region_fills"));
}

#[test]
fn explicit_settings_override_the_warm_defaults() {
    let values = "controlPlane.config.sites.keep_warm=false,\
                  controlPlane.config.keep_warm.default_allowance=0";
    let manifests = helm::template(4, &["--set", WARM, "--set", values]).unwrap();
    assert!(manifests.contains("keep_warm = false"));
    assert!(manifests.contains("default_allowance = 0"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_existing_release_ignores_the_warm_defaults() {
    let cluster = installed(PLAIN).await;
    assert_eq!(cluster.template(WARM).unwrap(), cluster.template(PLAIN).unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_warm_release_stays_warm_after_an_upgrade() {
    let manifests = installed(WARM).await.template(WARM).unwrap();
    for text in ["metadata: {name: disk-cache}", "keep_warm = true", "wcdn/warm-install"] {
        assert!(manifests.contains(text), "{text}");
    }
}

#[test]
fn new_values_for_an_existing_deployment_are_warm_only_if_its_other_values_are() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let is_warm_without = |removed: &[&str]| {
        for name in removed {
            fs::remove_file(folder.join(name)).unwrap();
        }
        assert_eq!(regions(&DOMAIN, folder, &["a", "b"]), "");
        read(folder, "a.yaml").contains("warmNewInstall")
    };
    assert!(is_warm_without(&[]), "a new deployment");
    assert!(is_warm_without(&["a.yaml"]), "b is warm");
    assert!(!is_warm_without(&["a.yaml", "b.yaml"]), "only the keys were saved");
    assert!(!is_warm_without(&["a.yaml"]), "b is not warm");
}

#[test]
fn one_flag_connects_existing_and_added_regions_without_changing_their_values() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    assert_eq!(regions(&DOMAIN, folder, &["a"]), "");
    assert!(!folder.join("region-fills").exists());
    let older = read(folder, "a.yaml").replace("warmNewInstall: true\n", "");
    fs::write(folder.join("a.yaml"), &older).unwrap();

    let options = [DOMAIN[0], DOMAIN[1], "--region-fills"];
    assert!(regions(&options, folder, &["a"]).contains("at least two regions"));
    assert_eq!(regions(&options, folder, &["a", "b"]), "");
    assert_eq!(regions(&options, folder, &["a", "b", "c"]), "");
    assert_eq!(read(folder, "a.yaml"), older);
    assert!(!read(folder, "c.yaml").contains("warmNewInstall"));

    let values = |name: &str| format!("--values={}", folder.join(name).display());
    let ranges = "--set=edge.regionFills.service.loadBalancerSourceRanges={192.0.2.0/24}";
    let release = Release::with(&[&values("a.yaml"), &values("region-fills/a.yaml"), ranges]);
    let edge = programs(&release).into_iter().find(|one| one.image == "wcdn-node").unwrap();
    let config: Table = edge.config().parse().unwrap();
    let others = config["region_fills"]["regions"].as_table().unwrap();
    assert_eq!(others.len(), 2);
    assert_eq!(others["c"][0].as_str(), Some("fills-c.cdn.example.com:4515"));

    let service = release.find("Service", "wcdn-edge-fills").unwrap();
    let hostname = &service["metadata"]["annotations"]["external-dns.kubernetes.io/hostname"];
    assert_eq!(hostname, "fills-a.cdn.example.com");
    assert_eq!(service["spec"]["loadBalancerSourceRanges"], json!(["192.0.2.0/24"]));
    let policy = &release.find("NetworkPolicy", "wcdn-edge").unwrap()["spec"];
    assert!(policy["ingress"].to_string().contains(r#"{"port":"tcp-fills"}"#));
    assert!(policy["egress"].to_string().contains(r#"{"port":4515}"#));
}
