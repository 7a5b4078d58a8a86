//! Values of the chart: every key of the programs can be set, and mistakes are refused with the remedy.

use std::{collections::BTreeSet, fs};

use serde_json::Value;
use toml::Table;
use wcdn_tests::helm::{self, MAJORS, programs};

/// Values that make no sense, and what is said to them.
const MISTAKES: &[(&str, &[&str])] = &[
    ("region=", &["region is empty", "--set region=us-west"]),
    ("region=US", &["region"]),
    ("regoin=us-west", &["regoin"]),
    ("edge.config.cache.memroy=1GiB", &["memroy", "pinned_memory"]),
    ("edge.config.listen.edge=0.0.0.0:80", &["listen"]),
    ("edge.config.images.worker_memory=1GiB", &["images needs 1024 MiB", "551 MiB are free"]),
    ("edge.config.cache.memory=2GiB", &["edge.resources.limits.memory is 2Gi", "three quarters"]),
    (
        "edge.diskCache.enabled=true,edge.diskCache.size=100Mi,edge.diskCache.hostPath=/mnt/nvme,edge.config.cache.disk.index_memory=1GiB",
        &[
            "use at least 1Gi",
            "use DaemonSet",
            "2112 MiB (memory, pinned_memory and disk.index_memory)",
        ],
    ),
    ("controlPlane.config.sites.acme.agree=true", &["agree_to_terms"]),
    ("edge.resources=null", &["resources"]),
    (
        "edge.tls.acme.names={a.example}",
        &["edge.tls.acme requires a single edge", "edge.tls.issuer"],
    ),
    (
        "edge.replicas=1,edge.persistence.enabled=false,edge.tls.acme.names={a.example}",
        &["edge.persistence.enabled"],
    ),
    (
        "edge.tls.issuer.name=a,edge.tls.existingSecret=b,edge.tls.names={a.example}",
        &["edge.tls has several"],
    ),
    ("edge.tls.issuer.name=letsencrypt", &["without edge.tls.names"]),
    ("edge.ingress.enabled=true,edge.ingress.hosts={a.example}", &["edge.config.proxy.trusted"]),
    (
        "edge.gateway.enabled=true,edge.config.proxy.trusted={10.0.0.0/8}",
        &["edge.gateway.parentRefs"],
    ),
    ("edge.kind=DaemonSet,edge.autoscaling.enabled=true", &["use StatefulSet"]),
    ("edge.external.type=NodePort", &["without edge.external.addresses"]),
    (
        "edge.external.type=NodePort,edge.external.addresses={192.0.2.1:30001}",
        &["edge.external.addresses lists 1, and edge.replicas is 2"],
    ),
    ("edge.external.addresses={192.0.2.1:30001,192.0.2.2:30001}", &["LoadBalancer or NodePort"]),
    (
        "edge.external.type=NodePort,edge.external.addresses={192.0.2.1:1,192.0.2.2:1},edge.autoscaling.enabled=true",
        &["no edge.autoscaling"],
    ),
    ("controlPlane.replicas=2", &["controlPlane.postgres.url is empty"]),
    ("controlPlane.external.type=LoadBalancer", &["without controlPlane.tls.enabled"]),
    (
        "controlPlane.enabled=false",
        &["controlPlane.endpoints", "keys.existingSecret", "helm/regions"],
    ),
    ("controlPlane.endpoints={control.example:4501}", &["endpoints"]),
    (
        "edge.podDisruptionBudget.minAvailable=1,edge.podDisruptionBudget.maxUnavailable=1",
        &["edge.podDisruptionBudget has both"],
    ),
    ("valkey.replicas=2", &["valkey.replicas is 2"]),
    ("redis.ca=true", &["redis.existingSecret"]),
    (
        "redis.urls={redis://:secret@redis.example}",
        &["redis.urls has a pass", "redis.existingSecret"],
    ),
    (
        "controlPlane.postgres.url=postgres://wcdn:secret@db.example/wcdn",
        &["controlPlane.postgres.url has a password", "controlPlane.postgres.existingSecret"],
    ),
    (
        "controlPlane.config.limits.redis_url=redis://wcdn:secret@redis.example",
        &["limits.redis_url has a password", "limits.redis_password_file"],
    ),
    ("controlPlane.endpoints={https://control.example:4501}", &["keys.existingSecret is empty"]),
    (
        "controlPlane.config.uploads.max_spool=9GiB",
        &["uploads.max_spool is 9216 MiB, and controlPlane.persistence.size is 10Gi"],
    ),
    (
        "controlPlane.config.uploads.max_file=6GiB",
        &["controlPlane.persistence.size is 10Gi", "files of 6144 MiB"],
    ),
    (
        "controlPlane.ingress.enabled=true",
        &[
            "controlPlane.config.proxy.trusted",
            "controlPlane.ingress.hosts is empty",
            "networkPolicy.controlPlaneFrom",
        ],
    ),
    (
        "controlPlane.gateway.enabled=true",
        &[
            "controlPlane.config.proxy.trusted",
            "controlPlane.gateway.parentRefs is empty",
            "networkPolicy.controlPlaneFrom",
        ],
    ),
    (
        "controlPlane.gateway.enabled=true,controlPlane.ingress.enabled=true",
        &["controlPlane.ingress and controlPlane.gateway are both enabled"],
    ),
    (
        "controlPlane.gateway.enabled=true,controlPlane.gateway.grpcHostnames={a.example}",
        &["without controlPlane.gateway.hostnames"],
    ),
    (
        "controlPlane.gateway.enabled=true,controlPlane.gateway.hostnames={*.example},controlPlane.gateway.grpcHostnames={a.example}",
        &["use separate hostnames for REST and gRPC"],
    ),
    ("image.digests.edge=latest", &["digests"]),
    ("edge.ipFamilies={IPv5}", &["ipFamilies"]),
    (
        "publisher.enabled=true,controlPlane.config.uploads.max_file=1GiB",
        &["publisher.resources.limits.memory is 4Gi", "need 24600 MiB"],
    ),
    ("publisher.enabled=true,controlPlane.enabled=false", &["only control planes use a publisher"]),
    ("scanner.enabled=true,controlPlane.enabled=false", &["only control planes accept uploads"]),
    ("publisher.payers.balance=half", &["balance"]),
];

#[test]
fn invalid_values_are_rejected_with_the_remedy() {
    assert_mistakes_are_rejected(MAJORS[1]);
}

#[test]
fn extended_the_older_helm_rejects_invalid_values_with_the_remedy() {
    assert_mistakes_are_rejected(MAJORS[0]);
}

fn assert_mistakes_are_rejected(major: u8) {
    for (values, words) in MISTAKES {
        let set = ["--set", "region=us-west", "--set", values];
        let said = helm::template(major, &set).expect_err(values);
        for word in *words {
            assert!(said.contains(word), "Helm {major}, {values}: {word} is not in {said}");
        }
        assert!(!said.contains("secret@"), "Helm {major}, {values}: {said}");
    }
}

/// Keys of an example, with those that stand there as comments, after their sections.
fn keys(example: &str) -> BTreeSet<String> {
    let text = fs::read_to_string(helm::file("..").join(example)).unwrap();
    let (mut section, mut keys) = (String::new(), BTreeSet::new());
    for line in text.lines().map(|line| line.trim_start_matches("# ")) {
        if line.starts_with('[') && line.ends_with(']') {
            line.trim_matches(['[', ']']).clone_into(&mut section);
        } else if let Some((key, _)) = line.split_once(" = ")
            && key.chars().all(|letter| letter.is_ascii_lowercase() || letter == '_')
        {
            keys.insert(format!("{section}.{key}"));
        }
    }
    keys
}

/// Keys that the schema lets through to a program.
fn let_through(part: &str) -> BTreeSet<String> {
    let schema = fs::read_to_string(helm::file("wcdn/values.schema.json")).unwrap();
    let schema: Value = serde_json::from_str(&schema).unwrap();
    let mut keys = BTreeSet::new();
    for (section, schema) in schema["$defs"][part]["properties"].as_object().unwrap() {
        let table = if schema["type"] == "array" { &schema["items"] } else { schema };
        let names = table["propertyNames"]["enum"].as_array().unwrap();
        for name in names.iter().map(|name| name.as_str().unwrap()) {
            let key = format!("{section}.{name}");
            let nested = &table["properties"][name];
            // The example has a section for roles, but writes other arrays of tables as one value.
            let nested = if key == "sso.role" { &nested["items"] } else { nested };
            if let Some(nested) = nested["propertyNames"]["enum"].as_array() {
                keys.extend(nested.iter().map(|name| format!("{key}.{}", name.as_str().unwrap())));
            } else {
                keys.insert(key);
            }
        }
    }
    keys
}

/// Keys that the chart sets itself in some release, in files or by variables.
fn set_by_the_chart(image: &str) -> BTreeSet<String> {
    let containers = helm::releases().iter().flat_map(programs);
    let mut keys = BTreeSet::new();
    for container in containers.filter(|container| container.image == image) {
        let config: Table = container.config().parse().unwrap();
        for (section, table) in &config {
            for (name, value) in table.as_table().into_iter().flatten() {
                keys.insert(format!("{section}.{name}"));
                let nested = value.as_table().into_iter().flat_map(Table::keys);
                keys.extend(nested.map(|key| format!("{section}.{name}.{key}")));
            }
        }
        let variables = container.variables.keys().filter_map(|name| name.strip_prefix("WCDN_"));
        keys.extend(variables.map(|name| name.to_lowercase().replace("__", ".")));
    }
    keys
}

#[test]
fn every_key_of_the_programs_can_be_set_and_no_other() {
    for (image, example, part) in [
        ("wcdn-node", "node/config.example.toml", "edgeConfig"),
        ("wcdn-control-plane", "control-plane/config.example.toml", "controlPlaneConfig"),
    ] {
        let (known, open, set) = (keys(example), let_through(part), set_by_the_chart(image));
        assert!(known.len() > 50, "{known:?}");
        // Two processes never share a port there; tables within [tls] pass as a whole.
        let elsewhere = |key: &str| {
            key == "listen.reuse_port"
                || ["tls.acme.", "tls.hsts."].iter().any(|it| key.starts_with(it))
        };
        let missing: Vec<_> = known
            .iter()
            .filter(|key| !open.contains(*key) && !set.contains(*key) && !elsewhere(key))
            .collect();
        assert!(missing.is_empty(), "values.schema.json lacks, in {part}: {missing:?}");
        // A template rejects the removed settings, because a schema cannot give the upgrade steps.
        let is_expected = |key: &str| key == "tls.hsts" || crate::upgrade::REMOVED.contains(&key);
        let unknown: Vec<_> =
            open.iter().filter(|key| !known.contains(*key) && !is_expected(key)).collect();
        assert!(unknown.is_empty(), "values.schema.json has, in {part}: {unknown:?}");
    }
}
