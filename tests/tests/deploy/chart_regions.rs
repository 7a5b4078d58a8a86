//! Several regions: what `helm/regions` makes, and whether the releases find each other.

use std::{collections::BTreeSet, fs, path::Path, process::Command};

use serde_json::Value;
use toml::Table;
use wcdn_tests::{
    deploy::told,
    helm::{self, Release, programs},
};

const REGIONS: [&str; 3] = ["us-west", "eu-west", "asia-pacific"];

/// A Route 53 health check ID without its last digit.
const ID_PREFIX: &str = "01234567-89ab-cdef-0123-456789abcde";

/// What it says if it fails.
pub(crate) fn regions(options: &[&str], folder: &Path, regions: &[&str]) -> String {
    let mut command = Command::new(helm::file("regions"));
    command.env("HELM", helm::helm(4).get_program()).args(options).arg(folder).args(regions);
    told(command.output().unwrap())
}

fn values(folder: &Path, region: &str) -> String {
    fs::read_to_string(folder.join(format!("{region}.yaml"))).unwrap()
}

/// The names of what stands in the keys of a region, and the cluster's key.
fn keys(folder: &Path, region: &str) -> (BTreeSet<String>, String) {
    let text = fs::read_to_string(folder.join(format!("{region}.keys.yaml"))).unwrap();
    let (_, data) = text.split_once("\ndata:\n").unwrap();
    let pairs = data.lines().filter_map(|line| line.trim().split_once(": "));
    let pairs: Vec<_> = pairs.collect();
    let cluster = pairs.iter().find(|(name, _)| *name == "cluster.key").unwrap().1;
    (pairs.iter().map(|(name, _)| (*name).to_owned()).collect(), cluster.to_owned())
}

#[test]
fn the_examples_are_what_the_command_makes() {
    let folder = tempfile::tempdir().unwrap();
    let options = ["--domain", "cdn.example.com", "--issuer", "letsencrypt"];
    assert_eq!(regions(&options, folder.path(), &REGIONS), "");
    let examples = helm::file("wcdn/examples/three-regions");
    for region in REGIONS {
        assert_eq!(values(folder.path(), region), values(&examples, region));
    }
}

#[test]
fn all_regions_share_keys_and_only_control_planes_can_sign() {
    let folder = tempfile::tempdir().unwrap();
    let options = ["--domain", "cdn.example.com"];
    assert_eq!(regions(&options, folder.path(), &REGIONS[..2]), "");
    let before = keys(folder.path(), "us-west");
    assert_eq!(regions(&options, folder.path(), &REGIONS), "", "one is added");
    assert_eq!(keys(folder.path(), "us-west"), before, "what is there stays");
    assert!(["signing.key", "api.key", "master.key"].iter().all(|key| before.0.contains(*key)));
    for region in &REGIONS[1..] {
        let (names, cluster) = keys(folder.path(), region);
        assert_eq!(names, ["ca.crt", "cluster.key", "issuer.key"].map(str::to_owned).into());
        assert_eq!(cluster, before.1);
    }
}

#[test]
fn values_name_the_master_key_only_if_the_keys_file_has_it() {
    let render = |folder: &Path| {
        assert_eq!(regions(&["--domain", "cdn.example.com"], folder, &["a", "b"]), "");
        assert!(!values(folder, "b").contains("encryption"), "b has no control plane");
        helm::template(4, &["--values", folder.join("a.yaml").to_str().unwrap()])
    };
    let new = tempfile::tempdir().unwrap();
    assert!(render(new.path()).unwrap().contains("/run/secrets/master-key/master.key"));

    // The keys that are exported from an installed region omit the master key.
    let generated = fs::read_to_string(new.path().join("a.keys.yaml")).unwrap();
    let (exported, _) = generated.split_once("---\n").unwrap();
    let existing = tempfile::tempdir().unwrap();
    fs::write(existing.path().join("a.keys.yaml"), exported).unwrap();
    assert!(render(existing.path()).unwrap_err().contains("set encryption.existingSecret"));
    assert!(!values(existing.path(), "a").contains("encryption"), "it may use another Secret");
}

#[test]
fn edges_of_each_region_find_every_control_plane() {
    let folder = tempfile::tempdir().unwrap();
    let url = "postgres://wcdn@db.example.com/wcdn?sslmode=verify-full";
    let options =
        ["--domain", "cdn.example.com", "--control-planes", "us-west,eu-west", "--postgres", url];
    assert_eq!(regions(&options, folder.path(), &REGIONS), "");
    let releases = REGIONS.map(|region| Release::of(&folder.path().join(format!("{region}.yaml"))));
    let hostname = |service: &Value| {
        let hostname =
            &service["metadata"]["annotations"]["external-dns.alpha.kubernetes.io/hostname"];
        let port = &service["spec"]["ports"][0]["port"];
        hostname.as_str().map(|name| format!("https://{name}:{port}"))
    };
    let services = releases.iter().flat_map(|release| release.all("Service"));
    let doors: BTreeSet<_> =
        services.filter_map(hostname).filter(|url| url.contains("control-")).collect();
    assert_eq!(doors.len(), 2);
    for release in &releases {
        let edge = programs(release).into_iter().find(|one| one.image == "wcdn-node").unwrap();
        let config: Table = edge.config().parse().unwrap();
        let endpoints = config["control"]["endpoints"].as_array().unwrap();
        let own = usize::from(release.find("StatefulSet", "wcdn-control-plane").is_some());
        assert_eq!(endpoints.len(), 2 + own, "its own by both services, others from outside");
        let outside =
            endpoints.iter().filter_map(|one| one.as_str()).filter(|one| !one.contains(".svc"));
        assert!(outside.clone().all(|one| doors.contains(one)), "{endpoints:?}, {doors:?}");
    }
}

#[test]
fn each_control_plane_replica_has_its_own_name_that_other_regions_use() {
    let folder = tempfile::tempdir().unwrap();
    let options = "--domain cdn.example.com --postgres postgres://db.example.com/wcdn --replicas 2";
    let options = Vec::from_iter(options.split(' '));
    assert_eq!(regions(&options, folder.path(), &["a", "b"]), "");
    let home = Release::of(&folder.path().join("a.yaml"));
    let other = programs(&Release::of(&folder.path().join("b.yaml")));
    let edge = other.iter().find(|one| one.image == "wcdn-node").unwrap();
    for replica in 0..2 {
        let name = format!("control{replica}-a.cdn.example.com");
        let service = home.find("Service", &format!("wcdn-control-plane-{replica}")).unwrap();
        let hostnames = &service["metadata"]["annotations"]["external-dns.kubernetes.io/hostname"];
        assert_eq!(*hostnames, format!("control-a.cdn.example.com,{name}"));
        assert!(edge.config().contains(&format!("https://{name}:4501")), "{name}");
    }
}

#[test]
fn invalid_options_are_rejected_before_writing_anything() {
    let folder = tempfile::tempdir().unwrap();
    for (options, names, word) in [
        (&[][..], &["us-west"][..], "--domain is missing"),
        (&["--domain", "cdn.example.com"], &["us_west"], "invalid region us_west"),
        (&["--domain", "cdn.example.com", "--control-planes", "mars"], &["us-west"], "mars"),
        (&["--domain", "a.example", "--replicas", "0"], &["a"], "invalid --replicas 0"),
        (&["--domain", "a.example", "--replicas", "2"], &["a"], "--postgres is missing"),
        (
            &["--domain", "a.example", "--control-planes", "a,b"],
            &["a", "b"],
            "--postgres is missing",
        ),
    ] {
        let said = regions(options, folder.path(), names);
        assert!(said.contains(word), "{options:?} {names:?}: {said}");
    }
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0, "nothing is made");
}

#[test]
fn control_planes_get_the_public_url_and_edges_wait_for_state() {
    let containers =
        programs(&Release::of(&helm::file("wcdn/examples/three-regions/us-west.yaml")));
    let container = |image: &str| containers.iter().find(|one| one.image == image).unwrap();
    let config: Table = container("wcdn-control-plane").config().parse().unwrap();
    assert_eq!(config["cdn"]["public_url"].as_str(), Some("https://cdn.example.com"));
    assert_eq!(config["gossip"]["region"].as_str(), Some("us-west"));
    assert_eq!(container("wcdn-node").variables["WCDN_READY_REQUIRES_STATE"], "true");
}

#[test]
fn route_53_records_have_both_prefixes_and_an_owner_per_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let options = "--domain cdn.example.com --route53 a=us-west-2,id-a --route53 b=eu-west-1,id-b";
    let options = options.replace("id-", ID_PREFIX);
    assert_eq!(regions(&Vec::from_iter(options.split(' ')), folder.path(), &["a", "b"]), "");
    let output = folder.path().join("route53");
    for (region, aws_region) in [("a", "us-west-2"), ("b", "eu-west-1")] {
        let service = values(&output, region);
        assert!(service.contains(&format!("externalName: {region}.cdn.example.com\n")));
        for annotation in [
            "hostname: cdn.example.com".to_owned(),
            "ttl: \"30\"".to_owned(),
            format!("set-identifier: \"{region}\""),
            format!("aws-region: {aws_region}"),
            format!("aws-health-check-id: \"{ID_PREFIX}{region}\""),
        ] {
            for prefix in ["external-dns.kubernetes.io", "external-dns.alpha.kubernetes.io"] {
                assert!(service.contains(&format!("\n    {prefix}/{annotation}\n")), "{service}");
            }
        }
        let settings = values(&output, &format!("{region}.external-dns"));
        assert!(settings.contains(&format!("\ntxtOwnerId: {region}.cdn.example.com\n")));
        assert!(settings.contains(&format!("{{name: AWS_DEFAULT_REGION, value: {aws_region}}}")));
    }
}

#[test]
fn missing_helm_and_stale_dns_files_are_reported() {
    let folder = tempfile::tempdir().unwrap();
    let run_without_helm = || {
        let mut command = Command::new(helm::file("regions"));
        command.env("HELM", "missing-helm").args(["--domain", "cdn.example.com"]);
        let output = command.arg(folder.path()).args(["a", "b"]).output().unwrap();
        String::from_utf8(output.stderr).unwrap()
    };
    assert!(run_without_helm().contains("install Helm"));

    let options = format!(
        "--domain cdn.example.com --powerdns ns.example --address a=192.0.2.1 \
         --route53 a=us-west-2,{ID_PREFIX}a"
    );
    assert_eq!(regions(&Vec::from_iter(options.split(' ')), folder.path(), &["a"]), "");
    let warnings = run_without_helm();
    assert!(warnings.contains("geo.zone lacks b"), "{warnings}");
    assert!(warnings.contains("route53 lacks b"), "{warnings}");
    assert!(!warnings.contains("lacks a"), "{warnings}");
}

#[test]
fn invalid_dns_options_are_rejected_before_writing_anything() {
    let folder = tempfile::tempdir().unwrap();
    for (options, expected) in [
        ("--address a=192.0.2.1", "host names of your name servers"),
        ("--powerdns 192.0.2.53", "host names of your name servers"),
        ("--powerdns ns.example", "needs --address"),
        ("--powerdns ns.example --address c=192.0.2.1", "listed regions"),
        ("--powerdns ns.example --address a=192.0.2.256", "no valid IP address"),
        ("--powerdns ns.example --address a=2001:db8", "no valid IP address"),
        ("--powerdns ns.example --address a=192.0.2.1", "b has no address for the A record"),
        ("--powerdns ns.example --address a=2001:db8::1", "b has no address for the AAAA"),
        ("--route53 a=us-west-2", "invalid --route53"),
        ("--route53 c=us-west-2,id", "listed regions"),
        ("--route53 a=us-west-2,ID", "no valid health check ID"),
        ("--route53 a=us-west-2,id-a", "b has no latency record"),
        ("--route53 a=us-west-2,id-a --route53 b=us-west-2,id-b", "us-west-2 twice"),
    ] {
        let options = format!("--domain cdn.example.com {options}").replace("id-", ID_PREFIX);
        let error = regions(&Vec::from_iter(options.split(' ')), folder.path(), &["a", "b"]);
        assert!(error.contains(expected), "{options}: {error}");
    }
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
}
