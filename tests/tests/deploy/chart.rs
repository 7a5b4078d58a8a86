//! The chart, as Helm, Kubernetes and linters take it.

use std::fs;

use toml::Table;
use wcdn_tests::helm::{self, MAJORS};

/// What is the same each time: without the keys, which are new ones.
fn lasting(manifests: &str) -> String {
    let documents = manifests.split("\n---\n").filter(|one| !one.contains("\nkind: Secret\n"));
    // Helm 4.2 keeps the blank lines at the end of a document, and Helm 3 removes them.
    documents.map(str::trim_end).collect::<Vec<_>>().join("\n")
}

#[test]
fn each_helm_version_lints_and_renders_the_chart_identically() {
    for values in helm::value_sets() {
        let values = ["--values", values.to_str().unwrap()];
        let made = MAJORS.map(|major| {
            assert_eq!(helm::lint(major, &values), "", "{values:?}");
            lasting(&helm::template(major, &values).unwrap())
        });
        assert!(made[0].len() > 5_000, "{values:?}: {}", made[0]);
        assert!(made[0] == made[1], "{values:?} are not the same for both");
    }
}

#[test]
fn manifests_are_valid_for_each_kubernetes_version() {
    assert_eq!(helm::refused_by_kubernetes(helm::releases()), "");
    assert_eq!(helm::refused_by_others(helm::releases()), [""; 0]);
}

#[test]
fn a_linter_finds_nothing_open_to_attack() {
    assert_eq!(helm::checkov(helm::releases()), "");
}

#[test]
fn its_version_is_that_of_the_programs() {
    let chart = fs::read_to_string(helm::file("wcdn/Chart.yaml")).unwrap();
    let workspace: Table =
        fs::read_to_string(helm::file("../Cargo.toml")).unwrap().parse().unwrap();
    let version = workspace["workspace"]["package"]["version"].as_str().unwrap();
    for line in [format!("\nversion: {version}\n"), format!("\nappVersion: \"{version}\"\n")] {
        assert!(chart.contains(&line), "Chart.yaml lacks {}", line.trim());
    }
}
