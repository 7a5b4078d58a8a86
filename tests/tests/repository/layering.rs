//! Dependencies between our crates go one way.

use cargo_metadata::{DependencyKind, MetadataCommand};

/// Which of our crates each one may depend on, directly or through another. Dependencies of tests count too. Names omit `wcdn-`.
const ARROWS: &[(&str, &[&str])] = &[
    ("workspace-hack", &[]),
    ("cost", &[]),
    ("failure-report", &[]),
    ("postgres", &["failure-report"]),
    ("boxed", &[]),
    ("ipfs", &[]),
    ("crypto", &[]),
    ("types", &["ipfs"]),
    ("encoding", &["types"]),
    ("walrus", &["encoding"]),
    ("probe", &["walrus"]),
    ("tusky", &["walrus"]),
    ("site", &["types"]),
    ("gossip", &["types"]),
    ("daemon", &["types"]),
    ("acme", &["daemon"]),
    ("disk", &["types"]),
    ("resize", &[]),
    ("image", &["resize"]),
    ("transport", &["daemon"]),
    (
        "node",
        &[
            "probe",
            "site",
            "gossip",
            "acme",
            "disk",
            "transport",
            "crypto",
            "resize",
            "failure-report",
        ],
    ),
    ("proto", &["types"]),
    ("json", &["proto"]),
    ("wcdn", &["json", "site", "probe", "crypto"]),
    ("control-plane-ui", &[]),
    ("control-plane-config", &["proto", "tusky", "gossip", "daemon"]),
    ("control-plane-store", &["control-plane-config", "site", "postgres", "crypto", "boxed"]),
    ("control-plane-core", &["control-plane-store", "acme", "probe"]),
    ("control-plane-grpc", &["control-plane-core"]),
    ("control-plane-rest", &["control-plane-grpc", "json"]),
    ("control-plane-s3", &["control-plane-core"]),
    ("control-plane-backup", &["control-plane-core"]),
    (
        "control-plane",
        &["control-plane-backup", "control-plane-rest", "control-plane-s3", "control-plane-ui"],
    ),
    ("dev", &["node", "control-plane"]),
    ("fuzz", &["node", "control-plane"]),
    ("tests", &["dev", "wcdn"]),
    ("bench", &["tests"]),
];

/// What the programs that are shipped use in their tests only.
const FOR_TESTS: [&str; 3] = ["wcdn-failure-report", "wcdn-postgres", "wcdn-workspace-hack"];

/// Returns whether `upper` may depend on `lower`.
fn may_depend(upper: &str, lower: &str) -> bool {
    let (_, below) = ARROWS
        .iter()
        .find(|(name, _)| *name == upper)
        .unwrap_or_else(|| panic!("{upper} has no place in the layering; give it one here"));
    lower == "workspace-hack" || below.iter().any(|it| *it == lower || may_depend(it, lower))
}

fn metadata() -> cargo_metadata::Metadata {
    let mut command = MetadataCommand::new();
    command.manifest_path(concat!(env!("CARGO_MANIFEST_DIR"), "/../Cargo.toml"));
    command.no_deps().other_options(["--locked".to_owned(), "--offline".to_owned()]);
    command.exec().expect("cargo metadata")
}

#[test]
fn crates_depend_on_those_below_them_only() {
    let short = |name: &str| name.trim_start_matches("wcdn-").to_owned();
    for package in metadata().packages {
        for dependency in package.dependencies.iter().filter(|it| it.name.starts_with("wcdn")) {
            let (upper, lower) = (short(&package.name), short(&dependency.name));
            assert!(may_depend(&upper, &lower), "{upper} must not depend on {lower}");
        }
    }
}

#[test]
fn changes_to_the_operator_api_and_the_dashboard_recompile_little() {
    assert!(may_depend("node", "types") && !may_depend("node", "proto"));
    assert!(!may_depend("control-plane-rest", "control-plane-ui"));
}

#[test]
fn shipped_crates_have_no_test_only_dependencies() {
    for package in metadata().packages {
        if !["wcdn-dev", "wcdn-postgres", "wcdn-tests", "wcdn-bench"]
            .contains(&package.name.as_str())
        {
            let normal =
                package.dependencies.iter().filter(|it| it.kind != DependencyKind::Development);
            for dependency in normal {
                let (name, needed) = (&package.name, dependency.name.as_str());
                assert!(!FOR_TESTS.contains(&needed), "{name} needs {needed} outside its tests");
            }
        }
    }
}

#[test]
fn no_crate_has_a_feature_for_tests() {
    for package in metadata().packages {
        for feature in package.features.keys() {
            let for_tests = ["test", "mock", "dev"].iter().any(|word| feature.starts_with(word));
            assert!(!for_tests, "{} has the feature {feature}", package.name);
        }
    }
}
