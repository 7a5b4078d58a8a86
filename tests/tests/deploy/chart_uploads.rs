//! What the chart has for uploads: a publisher that control planes use, and a way in for browsers.

use serde_json::Value;
use toml::Table;
use wcdn_tests::helm::{self, Cluster, Release, programs};

/// What makes a release with a publisher.
const PUBLISHER: &str = "region=us-west,publisher.enabled=true,backup.destination=none";

fn example() -> Release {
    Release::of(&helm::file("wcdn/examples/uploads.yaml"))
}

/// The secret that a workload has among its files at this place.
fn secret<'a>(release: &'a Release, workload: &str, path: &str) -> &'a Value {
    let pod = &release.find("StatefulSet", workload).unwrap()["spec"]["template"]["spec"];
    let list = |value: &'a Value| value.as_array().unwrap().iter();
    let mount = list(&pod["containers"][0]["volumeMounts"]).find(|one| one["mountPath"] == path);
    let name = &mount.unwrap_or_else(|| panic!("{workload} has no {path}"))["name"];
    &list(&pod["volumes"]).find(|one| one["name"] == *name).unwrap()["secret"]["secretName"]
}

#[test]
fn control_planes_and_their_publisher_know_each_other() {
    let release = example();
    let programs = programs(&release);
    let plane = programs.iter().find(|one| one.image == "wcdn-control-plane").unwrap();
    let config: Table = plane.config().parse().unwrap();
    let (publisher, token) = (&config["publisher"][0], &config["storing"]["tokens"][0]);
    assert_eq!(token["publisher"], publisher["name"]);
    assert_eq!(publisher["url"].as_str(), Some("http://wcdn-publisher.wcdn.svc:31415"));
    assert_eq!(config["storing"]["max_blob"].as_str(), Some("151 MiB"));
    let place = "/run/secrets/publisher";
    let shared = secret(&release, "wcdn-publisher", place);
    assert_eq!(secret(&release, "wcdn-control-plane", place), shared);
    assert!(release.find("Secret", shared.as_str().unwrap()).is_some());
}

#[test]
fn every_upload_hop_allows_the_maximum_file_size() {
    let release = example();
    for (name, variable) in
        [("wcdn-publisher", "PUBLISHER_MAX_BODY"), ("wcdn-scanner", "SCANNER_MAX_FILE")]
    {
        let workload = release.find("StatefulSet", name).unwrap();
        let variables = &workload["spec"]["template"]["spec"]["containers"][0]["env"];
        let mut variables = variables.as_array().unwrap().iter();
        let most = variables.find(|one| one["name"] == variable).unwrap();
        assert_eq!(most["value"], "151", "{name}: files have 150 MiB");
    }
    let ingress = release.find("Ingress", "wcdn-control-plane").unwrap();
    let told = &ingress["metadata"]["annotations"];
    assert_eq!(told["nginx.ingress.kubernetes.io/proxy-body-size"], "0");
    assert_eq!(told["nginx.ingress.kubernetes.io/proxy-request-buffering"], "off");
}

#[test]
fn edge_url_is_derived_from_the_tls_or_ingress_host() {
    let url = |values: &str| {
        let release = Release::with(&["--set=region=us-west", "--set", values]);
        let programs = programs(&release);
        let edge = programs.iter().find(|one| one.image == "wcdn-node").unwrap();
        let config: Table = edge.config().parse().unwrap();
        config["node"].get("url").map(|url| url.as_str().unwrap().to_owned())
    };
    let certified = "edge.tls.existingSecret=tls,edge.tls.names={*.a.example,b.example}";
    let routed = "edge.ingress.enabled=true,edge.ingress.hosts={c.example},edge.config.proxy.trusted={10.0.0.0/8}";
    assert_eq!(url("edge.url="), None, "nobody has said");
    assert_eq!(url(certified).unwrap(), "https://b.example");
    assert_eq!(url(routed).unwrap(), "http://c.example");
    let named = format!("{certified},edge.url=https://d.example");
    assert_eq!(url(&named).unwrap(), "https://d.example");
}

#[test]
fn upload_urls_default_to_the_host_of_an_ingress_with_tls() {
    let values = helm::file("wcdn/ci/uploads-values.yaml");
    for (setting, expected) in [
        ("ingress.hosts={*.a.example,b.example,c.example}", Some("https://b.example")),
        ("config.uploads.public_url=https://d.example", Some("https://d.example")),
        ("ingress.tlsSecret=", None),
    ] {
        let set = format!("--set=controlPlane.{setting}");
        let release = Release::with(&["--values", values.to_str().unwrap(), set.as_str()]);
        let programs = programs(&release);
        let plane = programs.iter().find(|one| one.image == "wcdn-control-plane").unwrap();
        let config: Table = plane.config().parse().unwrap();
        assert_eq!(config["uploads"].get("public_url").and_then(|url| url.as_str()), expected);
    }
}

/// It costs money there.
#[test]
fn the_test_stores_a_file_only_where_there_is_a_publisher() {
    let stores = |values: &str| {
        let release = Release::with(&["--set", values]);
        let pod = release.find("Pod", "wcdn-test").unwrap();
        let mut variables = pod["spec"]["containers"][0]["env"].as_array().unwrap().iter();
        variables.any(|one| one["name"] == "VAULT")
    };
    assert!(stores(PUBLISHER));
    assert!(!stores("region=us-west"));
}

#[test]
fn publisher_has_one_replica_and_a_long_termination_grace() {
    let release = example();
    let publisher = &release.find("StatefulSet", "wcdn-publisher").unwrap()["spec"];
    let pod = &publisher["template"]["spec"];
    assert_eq!(publisher["replicas"], 1);
    assert_eq!(publisher["volumeClaimTemplates"][0]["spec"]["accessModes"][0], "ReadWriteOncePod");
    assert_eq!(pod["terminationGracePeriodSeconds"], 600);
    let stop = &pod["containers"][0]["lifecycle"]["preStop"]["exec"]["command"];
    assert_eq!(stop[2], "kill -INT 1");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_is_made_when_a_publisher_is_added_and_stays() {
    let before: Vec<Value> =
        Release::with(&["--set=region=us-west"]).all("Secret").cloned().collect();
    let added = Cluster::with(before).await.template(PUBLISHER).unwrap();
    assert!(added.contains("\n  jwt: "), "{added}");
    let with_it: Vec<Value> = Release::with(&["--set", PUBLISHER]).all("Secret").cloned().collect();
    assert_eq!(with_it.len(), 2, "keys, and a token");
    let upgraded = Cluster::with(with_it).await.template(PUBLISHER).unwrap();
    assert!(!upgraded.contains("\n  jwt: "), "{upgraded}");
}

#[test]
fn splitting_keeps_the_publishers_limit_unless_max_blob_is_set() {
    let render = |settings: &[&str]| {
        let mut values = format!("{PUBLISHER},controlPlane.config.uploads.part_size=100MiB");
        for setting in settings {
            values.push_str(",controlPlane.config.");
            values.push_str(setting);
        }
        helm::template(4, &["--set", values.as_str()]).unwrap()
    };
    for (manifests, mib) in [
        (render(&[]), 101),
        (render(&["uploads.max_file=150MiB"]), 151),
        (render(&["storing.max_blob=151MiB"]), 151),
        (render(&["uploads.max_file=2GiB", "storing.max_blob=101MiB"]), 101),
    ] {
        let (_, rest) = manifests.split_once("name: PUBLISHER_MAX_BODY\n").unwrap();
        assert_eq!(rest.lines().next().unwrap().trim(), format!("value: \"{mib}\""));
    }
}

/// A volume may have been made before there were uploads.
#[test]
fn a_small_volume_takes_small_files() {
    let release = Release::with(&["--set=region=us-west,controlPlane.persistence.size=100Mi"]);
    let programs = programs(&release);
    let plane = programs.iter().find(|one| one.image == "wcdn-control-plane").unwrap();
    let config: Table = plane.config().parse().unwrap();
    let uploads = ["max_file", "max_spool"].map(|key| config["uploads"][key].as_str());
    assert_eq!(uploads, [Some("50 MiB"); 2]);
}

#[test]
fn only_the_publishers_default_image_is_always_pulled() {
    let is_always_pulled = |image: &str| {
        let manifests = helm::template(4, &["--set", PUBLISHER, "--set", image]).unwrap();
        manifests.contains("imagePullPolicy: Always")
    };
    assert!(is_always_pulled("publisher.image="));
    assert!(!is_always_pulled("publisher.image=registry.example.com/walrus:1"));
}
