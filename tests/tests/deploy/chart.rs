//! The chart, as Helm, Kubernetes and linters take it.

use std::{fs, path::PathBuf};

use serde_json::json;
use toml::Table;
use wcdn_tests::helm::{self, KUBERNETES, MAJORS, Release};

/// What is the same each time: without the keys, which are new ones.
fn lasting(manifests: &str) -> String {
    let documents = manifests.split("\n---\n").filter(|one| !one.contains("\nkind: Secret\n"));
    // Helm 4.2 keeps the blank lines at the end of a document, and Helm 3 removes them.
    documents.map(str::trim_end).collect::<Vec<_>>().join("\n")
}

#[test]
fn each_helm_version_lints_and_renders_the_chart_identically() {
    lint_and_compare(&[helm::file("wcdn/ci/large-values.yaml")]);
}

#[test]
fn extended_each_helm_version_lints_and_renders_every_value_set_identically() {
    lint_and_compare(&helm::value_sets());
}

fn lint_and_compare(value_sets: &[PathBuf]) {
    for values in value_sets {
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
fn manifests_are_valid_for_the_oldest_kubernetes_version() {
    assert_eq!(helm::refused_by_kubernetes(helm::releases(), &KUBERNETES[..1]), "");
    assert_eq!(helm::refused_by_others(helm::releases()), [""; 0]);
}

#[test]
fn extended_manifests_are_valid_for_each_later_kubernetes_version() {
    assert_eq!(helm::refused_by_kubernetes(helm::releases(), &KUBERNETES[1..]), "");
}

/// Checks the most important of the linter's rules, without the cost of starting it.
#[test]
fn every_workload_runs_without_privileges() {
    let workloads: Vec<_> = helm::releases().iter().flat_map(Release::workloads).collect();
    assert!(!workloads.is_empty());
    for workload in workloads {
        let name = &workload["metadata"]["name"];
        let pod = &workload["spec"]["template"]["spec"];
        assert_eq!(pod["securityContext"]["runAsNonRoot"], true, "{name}");
        assert_eq!(pod["securityContext"]["seccompProfile"]["type"], "RuntimeDefault", "{name}");
        assert_eq!(pod["automountServiceAccountToken"], false, "{name}");
        for container in pod["containers"].as_array().unwrap() {
            let context = &container["securityContext"];
            assert_eq!(context["allowPrivilegeEscalation"], false, "{name}");
            assert_eq!(context["readOnlyRootFilesystem"], true, "{name}");
            assert_eq!(context["capabilities"]["drop"], json!(["ALL"]), "{name}");
        }
    }
}

#[test]
fn extended_a_linter_finds_nothing_open_to_attack() {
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
