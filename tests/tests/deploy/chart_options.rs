//! The values that most charts accept, the README and the notes.

use std::fs;

use serde_json::{Value, json};
use toml::Table;
use wcdn_tests::helm::{self, MAJORS, Release, programs};

fn with(values: &str) -> Release {
    Release::with(&["--set=region=us-west", "--set", values])
}

fn spec<'a>(release: &'a Release, name: &str) -> &'a Value {
    &release.find("StatefulSet", name).unwrap()["spec"]
}

#[test]
fn component_values_override_chart_wide_values_and_keep_other_defaults() {
    let release = Release::of(&helm::file("wcdn/ci/customized-values.yaml"));
    for (name, user, team) in [("edge", 20_000, "edge"), ("valkey", 1_000_660_000, "cdn")] {
        let pod = &spec(&release, &format!("wcdn-{name}"))["template"];
        let (labels, context) = (&pod["metadata"]["labels"], &pod["spec"]["securityContext"]);
        assert_eq!([&labels["team"], &labels["app.kubernetes.io/component"]], [team, name]);
        assert_eq!(context["runAsUser"], user);
        assert!(context["runAsGroup"].is_null() && context["runAsNonRoot"] == true, "{context}");
        let context = &pod["spec"]["containers"][0]["securityContext"];
        assert!(context["runAsNonRoot"] == true && context["readOnlyRootFilesystem"] == true);
        for field in ["serviceAccountName", "serviceAccount"] {
            assert_eq!(pod["spec"][field], "wcdn");
        }
    }
    assert!(release.find("ServiceAccount", "wcdn").is_some());
    for program in programs(&release) {
        let level = if program.image == "wcdn-node" { "debug" } else { "warn" };
        assert_eq!(program.variables["WCDN_LOG"], level);
    }
    let edge = spec(&release, "wcdn-edge");
    assert_eq!(edge["updateStrategy"]["type"], "OnDelete");
    assert_eq!(edge["template"]["spec"]["initContainers"][0]["name"], "prepare");
    assert_eq!(edge["template"]["spec"]["topologySpreadConstraints"][0]["maxSkew"], 2);
    let budgets: Vec<_> = release.all("PodDisruptionBudget").map(|one| &one["spec"]).collect();
    let [budget] = budgets[..] else { panic!("{budgets:?}") };
    assert!(budget["minAvailable"] == "50%" && budget["maxUnavailable"].is_null(), "{budget}");

    let release = with("edge.kind=Deployment,edge.updateStrategy.type=Recreate");
    let deployment = release.find("Deployment", "wcdn-edge").unwrap();
    assert_eq!(deployment["spec"]["strategy"]["type"], "Recreate");
}

#[test]
fn the_disk_cache_fits_on_its_own_volume_in_every_workload() {
    let claim = "spec/resources/requests/storage";
    let pod = "/spec/template/spec";
    for (kind, values, pointer, expected) in [
        ("StatefulSet", "", format!("/spec/volumeClaimTemplates/1/{claim}"), "10G"),
        ("Deployment", "", format!("{pod}/volumes/4/ephemeral/volumeClaimTemplate/{claim}"), "10G"),
        ("DaemonSet", "/mnt/nvme", format!("{pod}/volumes/4/hostPath/path"), "/mnt/nvme"),
    ] {
        let disk =
            format!(r#"edge.diskCache={{"enabled":true,"size":"10G","hostPath":"{values}"}}"#);
        let workload = format!("--set=region=us-west,edge.kind={kind}");
        let release = Release::with(&[&workload, "--set-json", &disk]);
        let edge = release.find(kind, "wcdn-edge").unwrap();
        assert_eq!(edge.pointer(&pointer), Some(&json!(expected)), "{edge}");
        let mounts = edge.pointer(&format!("{pod}/containers/0/volumeMounts")).unwrap();
        assert_eq!(mounts[2], json!({"name": "disk-cache", "mountPath": "/var/cache/wcdn"}));
        let program = programs(&release).into_iter().find(|it| it.image == "wcdn-node").unwrap();
        let config: Table = program.config().parse().unwrap();
        let disk =
            json!({"path": "/var/cache/wcdn", "size": "8583 MiB", "index_memory": "256 MiB"});
        assert_eq!(json!(config["cache"]["disk"]), disk);
    }
}

#[test]
fn congestion_control_is_rendered_only_if_set_because_older_images_reject_it() {
    let rendered = |values: &str| {
        let programs = programs(&with(values));
        let servers = ["wcdn-node", "wcdn-control-plane"];
        servers.map(|image| {
            let program = programs.iter().find(|it| it.image == image).unwrap();
            program.config().contains("congestion_control")
        })
    };
    assert_eq!(rendered("edge.config.listen.congestion_control=system"), [true, false]);
    assert_eq!(rendered("controlPlane.config.listen.congestion_control=cubic"), [false, true]);
}

#[test]
fn the_global_registry_applies_to_every_image_without_its_own() {
    let all = "global.imageRegistry=mirror.example,publisher.enabled=true,backup.destination=none,scanner.enabled=true";
    let manifests = json!(with(all).manifests()).to_string();
    let images: Vec<_> = manifests.split("\"image\":\"").skip(1).collect();
    assert!(images.len() > 5 && images.iter().all(|image| image.starts_with("mirror.example/")));

    let release = with(&format!("{all},image.registry=own.example,image.repository=cdn"));
    let image = &spec(&release, "wcdn-edge")["template"]["spec"]["containers"][0]["image"];
    assert!(image.as_str().unwrap().starts_with("own.example/cdn/wcdn-node:"), "{image}");
}

/// `helm upgrade --reuse-values` passes the old chart's values, which lack the newer keys.
#[test]
fn values_that_an_older_release_lacks_are_optional() {
    let absent = "global=null,serviceAccount=null,configCheck=null,podLabels=null,logLevel=null,\
                  podSecurityContext=null,securityContext=null,image.repository=null,\
                  edge.podLabels=null,edge.podDisruptionBudget=null,edge.podSecurityContext=null,\
                  controlPlane.postgres.keepEpochOnFailover=null,edge.tls.sitesSecret=null,\
                  controlPlane.maintenance=null,controlPlane.podDisruptionBudget=null,backup=null";
    let without_keys = [
        "--set=region=us-west,keys.existingSecret=keys,encryption.existingSecret=key",
        "--set",
        absent,
    ];
    for major in MAJORS {
        let defaults = helm::template(major, &without_keys[..1]).unwrap();
        assert_eq!(helm::template(major, &without_keys).unwrap(), defaults);
    }
}

#[test]
fn the_epoch_is_kept_on_failover_only_if_enabled() {
    for is_enabled in [false, true] {
        let postgres = "controlPlane.postgres";
        let release = with(&format!(
            "{postgres}.url=postgres://a@db/a,{postgres}.keepEpochOnFailover={is_enabled}"
        ));
        let config = release.find("ConfigMap", "wcdn-control-plane").unwrap().to_string();
        assert_eq!(config.contains("keep_epoch_on_failover = true"), is_enabled, "{config}");
    }
}

#[test]
fn the_migration_runbook_mounts_the_volume_and_the_password_together() {
    let release = with("controlPlane.maintenance=true,controlPlane.postgres.existingSecret=db");
    let pod = spec(&release, "wcdn-control-plane").to_string();
    assert!(
        pod.contains("persistentVolumeClaim") && pod.contains("/run/secrets/postgres"),
        "{pod}"
    );
}

#[test]
fn a_replaced_control_plane_is_found_without_waiting_for_dns() {
    for program in programs(&with("edge.replicas=1")) {
        let config: Table = program.config().parse().unwrap();
        let (list, stable) = match program.image.as_str() {
            "wcdn-node" => {
                (&config["control"]["endpoints"], "http://wcdn-control-plane.wcdn.svc:4501")
            }
            _ => (&config["gossip"]["seeds"], "wcdn-edge-nodes.wcdn.svc:4519"),
        };
        assert!(list.as_array().unwrap().contains(&stable.into()), "{list}");
    }
}

#[test]
fn network_policies_allow_the_test_pod_and_private_walrus_servers() {
    let release = with(
        "networkPolicy.metricsFrom=null,edge.config.walrus.storage_nodes={https://10.0.0.1:9185},\
         backup.destination=none,\
         controlPlane.config.publisher[0].name=own,controlPlane.config.publisher[0].url=http://10.0.0.2:31416",
    );
    let rules = |name, direction| {
        release.find("NetworkPolicy", name).unwrap()["spec"][direction].as_array().unwrap()
    };
    for (name, port) in
        [("wcdn-edge", 9185), ("wcdn-control-plane", 9185), ("wcdn-control-plane", 31416)]
    {
        let ports = rules(name, "egress").last().unwrap()["ports"].as_array().unwrap();
        assert!(ports.contains(&json!({"port": port})), "{name}: {ports:?}");
    }
    let admin =
        rules("wcdn-edge", "ingress").iter().find(|rule| rule["ports"][0]["port"] == "http-admin");
    let labels = &admin.unwrap()["from"][0]["podSelector"]["matchLabels"];
    assert_eq!(labels["app.kubernetes.io/component"], "test");
}

#[test]
fn sites_get_their_wildcard_certificate_and_egress_for_custom_domains() {
    let values = helm::file("wcdn/ci/sites-values.yaml");
    for (other, keys) in [
        ("edge.replicas=1", &["sites_certificate", "sites_key"][..]),
        ("edge.tls.existingSecret=cdn", &["certificate", "key", "sites_certificate", "sites_key"]),
    ] {
        let release = Release::with(&["--values", values.to_str().unwrap(), "--set", other]);
        let edge = programs(&release).into_iter().find(|one| one.image == "wcdn-node").unwrap();
        let config: Table = edge.config().parse().unwrap();
        assert_eq!(config["tls"].as_table().unwrap().keys().collect::<Vec<_>>(), keys);
        let volumes = spec(&release, "wcdn-edge")["template"]["spec"]["volumes"].to_string();
        assert!(volumes.contains("sites-wildcard") && !volumes.contains("wcdn-edge-tls"));
        let ports = &release.find("Service", "wcdn-edge").unwrap()["spec"]["ports"];
        assert_eq!([&ports[0]["port"], &ports[1]["port"]], [80, 443]);

        let policy = release.find("NetworkPolicy", "wcdn-control-plane").unwrap();
        let rule = policy["spec"]["egress"].as_array().unwrap().last().unwrap();
        for port in [9000, 1053, 9100] {
            assert!(rule["ports"].as_array().unwrap().contains(&json!({"port": port})), "{rule}");
        }
    }
}

#[test]
fn single_sign_on_gets_its_roles_and_egress_to_the_issuer() {
    let release = Release::of(&helm::file("wcdn/ci/extras-values.yaml"));
    let plane = programs(&release).into_iter().find(|one| one.image == "wcdn-control-plane");
    let config: Table = plane.unwrap().config().parse().unwrap();
    let roles = json!(config["sso"]["role"]);
    assert_eq!(roles[0]["claims"], json!({"hd": "acme.example", "/org/id": "7"}));
    assert_eq!(roles[1]["groups"], json!(["cdn-admins"]));
    for (name, is_allowed) in [("wcdn-control-plane", true), ("wcdn-edge", false)] {
        let policy = release.find("NetworkPolicy", name).unwrap();
        let rule = policy["spec"]["egress"].as_array().unwrap().last().unwrap();
        let ports = rule["ports"].as_array().unwrap();
        assert_eq!(ports.contains(&json!({"port": 8443})), is_allowed, "{name}: {rule}");
    }
}

#[test]
fn the_s3_api_gets_its_port_host_names_key_and_shared_spool() {
    let values = helm::file("wcdn/ci/s3-values.yaml");
    let release = Release::of(&values);
    let s3_section = |release: &Release| {
        let plane = programs(release).into_iter().find(|one| one.image == "wcdn-control-plane");
        let config: Table = plane.unwrap().config().parse().unwrap();
        assert_eq!(config["listen"]["s3"].as_str(), Some("0.0.0.0:4550"));
        config["s3"].clone()
    };
    assert_eq!(s3_section(&release)["public_url"].as_str(), Some("https://s3.example.com"));
    let secret = "controlPlane.s3.existingSecret=wcdn-s3";
    let release = Release::with(&["--values", values.to_str().unwrap(), "--set", secret]);
    let config = release.find("ConfigMap", "wcdn-control-plane").unwrap()["data"].to_string();
    assert!(config.contains("/run/secrets/s3/s3.key"), "{config}");
    let volumes = spec(&release, "wcdn-control-plane")["template"]["spec"]["volumes"].to_string();
    assert!(volumes.contains("wcdn-spool") && volumes.contains("wcdn-s3"), "{volumes}");
    let ingress = release.find("Ingress", "wcdn-control-plane").unwrap();
    let port =
        |n: usize| &ingress["spec"]["rules"][n]["http"]["paths"][0]["backend"]["service"]["port"];
    assert_eq!([0, 1, 2].map(|n| &port(n)["name"]), ["http", "http-s3", "http-s3"]);
    let policy = release.find("NetworkPolicy", "wcdn-control-plane").unwrap();
    assert!(policy["spec"]["ingress"][1].to_string().contains("http-s3"));

    // The publisher is sized for uploads.max_file, so objects are no larger by default.
    let release = Release::with(&[
        "--set",
        "region=us-west,controlPlane.s3.enabled=true,controlPlane.config.uploads.max_file=50MiB",
    ]);
    assert_eq!(s3_section(&release)["max_object"].as_str(), Some("50MiB"));
}

#[test]
fn the_notes_state_the_upgrade_timeout_and_warn_about_an_empty_url() {
    let notes = |values: &str| {
        let mut helm = helm::helm(4);
        helm.env("KUBECONFIG", "/dev/null").args(["install", "wcdn", "--dry-run=client"]);
        helm.arg(helm::file("wcdn")).args(["--set=region=us-west", "--set", values]);
        let output = String::from_utf8(helm.output().unwrap().stdout).unwrap();
        output.split_once("\nNOTES:\n").unwrap().1.to_owned()
    };
    let four = notes("edge.replicas=4");
    for words in ["--timeout 600s", "edge.url is empty", "wcdn doctor", "exec -i", "api\\.key"] {
        assert!(four.contains(words), "{words} is not in {four}");
    }
    assert!(!notes("backup.destination=none").contains("recovery-file"));
    let complete = "edge.url=https://cdn.example.com,backup.destination=s3://backups";
    let text = notes(complete);
    assert!(!text.contains("WARNING") && text.contains("recovery-file - >"), "{text}");
    let text = notes(&format!("{complete},controlPlane.maintenance=true"));
    assert!(text.contains("recover --recovery-file - <"), "{text}");
    let acme = format!("{complete},controlPlane.config.sites.acme.agree_to_terms=true");
    assert!(notes(&acme).contains("layer 4 load balancer"));
    assert!(!notes(&format!("{acme},edge.tls.sitesSecret=sites")).contains("WARNING"));
    assert!(notes("controlPlane.maintenance=true").contains("restore - < backup.db"));
    let text = notes("edge.config.cache.memory=1400MiB");
    assert!(text.contains("exceed the limit by 263 MiB"), "{text}");
}

#[test]
fn the_readme_states_the_default_footprint() {
    let number = |value: &Value| -> u64 {
        let text = value.as_str().unwrap();
        let number: u64 = text.trim_end_matches(char::is_alphabetic).parse().unwrap();
        if text.ends_with("Gi") { number * 1024 } else { number }
    };
    let release = Release::with(&["--set=region=us-west"]);
    let size = |claim: &Value| number(&claim["spec"]["resources"]["requests"]["storage"]);
    let mut disk: u64 = release.all("PersistentVolumeClaim").map(size).sum();
    let (mut pods, mut cpu, mut memory) = (0, 0, 0);
    for spec in release.workloads().map(|workload| &workload["spec"]) {
        let replicas = spec["replicas"].as_u64().unwrap();
        let requests = &spec["template"]["spec"]["containers"][0]["resources"]["requests"];
        pods += replicas;
        cpu += replicas * number(&requests["cpu"]);
        memory += replicas * number(&requests["memory"]);
        disk += replicas * spec["volumeClaimTemplates"].get(0).map_or(0, size);
    }
    let total = format!("| {pods} | {cpu}m | {memory}Mi | {}Gi |", disk / 1024);
    assert!(fs::read_to_string(helm::file("wcdn/README.md")).unwrap().contains(&total), "{total}");
}

#[test]
fn http_routes_get_default_timeouts_only_with_envoy_gateway() {
    const ENVOY: &str = "--api-versions=gateway.envoyproxy.io/v1alpha1";
    // These values have an HTTPRoute, and a GRPCRoute, which must get no timeouts.
    let values = format!("--values={}", helm::file("wcdn/ci/extras-values.yaml").display());
    for (options, expected) in [
        (&[][..], None),
        (&[ENVOY], Some(r#"{"request":"0s"}"#)),
        (&[ENVOY, "--set-json=controlPlane.gateway.timeouts={}"], None),
        (&["--set=controlPlane.gateway.timeouts.request=1h"], Some(r#"{"request":"1h"}"#)),
    ] {
        let manifests = helm::template(4, &[&[values.as_str()], options].concat()).unwrap();
        let timeouts = manifests.lines().filter_map(|line| line.strip_prefix("      timeouts: "));
        assert_eq!(Vec::from_iter(timeouts), Vec::from_iter(expected), "{options:?}");
    }
}

/// Cilium never matches a pod by `ipBlock`.
#[test]
fn egress_to_dependencies_selects_pods_in_any_namespace() {
    let release = with(
        "redis.urls={redis://redis.data:6380},controlPlane.postgres.url=postgres://db.data/wcdn,\
         publisher.enabled=true,backup.destination=none,publisher.fullNode=http://sui.data:9000",
    );
    for (name, port) in
        [("wcdn-edge", 6380), ("wcdn-control-plane", 5432), ("wcdn-publisher", 9000)]
    {
        let policy = release.find("NetworkPolicy", name).unwrap();
        let rule = policy["spec"]["egress"].as_array().unwrap().last().unwrap();
        let has = |field: &str, entry: Value| rule[field].as_array().unwrap().contains(&entry);
        assert!(has("to", json!({"namespaceSelector": {}})), "{name}: {rule}");
        assert!(has("ports", json!({"port": port})), "{name}: {rule}");
    }
}
