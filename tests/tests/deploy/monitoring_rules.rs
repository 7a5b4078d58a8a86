//! Rules for Prometheus, and what dashboards ask it, as its own tool reads them.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::{Value, json};
use wcdn_tests::{
    deploy::{self, told},
    monitoring::{Families, promtool},
};

/// The files of a folder of `deploy/monitoring`.
fn files(folder: &str) -> Vec<PathBuf> {
    let files = fs::read_dir(deploy::file("monitoring").join(folder)).unwrap();
    files.map(|file| file.unwrap().path()).collect()
}

fn texts(folder: &str) -> String {
    files(folder).iter().map(|file| fs::read_to_string(file).unwrap()).collect()
}

/// Situations, and the alerts that fire in them.
fn situations() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/deploy/monitoring");
    fs::read_dir(folder).unwrap().map(|file| file.unwrap().path()).collect()
}

/// What it finds wrong; nothing if all is well.
fn wrong(promtool: &mut Command) -> String {
    told(promtool.output().expect("scripts/install deploy installs prometheus"))
}

/// What follows this key in each line that has it.
fn values<'a>(text: &'a str, key: &str) -> Vec<&'a str> {
    text.lines().filter_map(|line| line.trim_start().strip_prefix(key)).map(str::trim).collect()
}

#[test]
fn promtool_finds_nothing_wrong() {
    let config = deploy::file("monitoring/prometheus.yml");
    assert_eq!(wrong(promtool(&["check", "config"]).arg(config)), "");
    for list in files("metrics") {
        let page = File::open(&list).unwrap();
        assert_eq!(wrong(promtool(&["check", "metrics"]).stdin(page)), "", "{}", list.display());
    }
}

#[test]
fn alerts_fire_when_they_should() {
    let situations = situations();
    // The process is short-lived, so frequent garbage collection only costs CPU time.
    assert_eq!(wrong(promtool(&["test", "rules"]).env("GOGC", "400").args(&situations)), "");
    let expected: String =
        situations.iter().map(|file| fs::read_to_string(file).unwrap()).collect();
    let rules = texts("rules");
    let alerts = values(&rules, "- alert:");
    assert!(alerts.len() > 10, "{alerts:?}");
    for alert in alerts {
        assert!(expected.contains(&format!("alertname=\"{alert}\"")), "{alert} is not tested");
    }
}

#[test]
fn each_alert_says_what_to_do_and_where_to_read_on() {
    let rules = texts("rules");
    let (alerts, runbooks) = (values(&rules, "- alert:"), values(&rules, "runbook:"));
    assert_eq!(alerts.len(), runbooks.len());
    assert_eq!(alerts.len(), values(&rules, "description:").len());
    for runbook in runbooks {
        let (page, place) = runbook.split_once('#').unwrap_or((runbook, ""));
        let text = fs::read_to_string(deploy::file("..").join(page)).expect(runbook);
        let headings = text.lines().filter(|line| line.starts_with('#'));
        let mut places = headings.map(|heading| {
            let heading = heading.trim_start_matches('#').trim().to_lowercase();
            let kept = heading.chars().filter(|it| it.is_alphanumeric() || " -".contains(*it));
            kept.map(|it| if it == ' ' { '-' } else { it }).collect::<String>()
        });
        assert!(place.is_empty() || places.any(|it| it == place), "{runbook} leads nowhere");
    }
}

#[test]
fn dashboards_ask_what_prometheus_understands() {
    let mut rules = Vec::new();
    for file in files("dashboards") {
        let dashboard: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
        for panel in dashboard["panels"].as_array().unwrap() {
            for target in panel["targets"].as_array().into_iter().flatten() {
                let expr = target["expr"].as_str().unwrap().replace("$__rate_interval", "5m");
                rules.push(json!({"record": format!("asked:{}", rules.len()), "expr": expr}));
            }
        }
    }
    assert!(rules.len() > 100, "{} queries", rules.len());
    // All JSON is YAML.
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("rules.yaml");
    fs::write(&file, json!({"groups": [{"name": "asked", "rules": rules}]}).to_string()).unwrap();
    assert_eq!(wrong(promtool(&["check", "rules"]).arg(&file)), "");
}

#[test]
fn rules_and_dashboards_use_only_existing_metrics() {
    let rules = texts("rules");
    let mut there: BTreeSet<String> =
        values(&rules, "- record:").into_iter().map(str::to_owned).collect();
    assert!(!there.is_empty());
    there.extend(Families::read(&texts("metrics")).0.into_keys());
    let mut looked_at = 0;
    for text in [rules, texts("dashboards")] {
        let words =
            text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"_:".contains(letter));
        let metrics = words.filter(|word| word.starts_with("wcdn_") || word.contains(":wcdn_"));
        for metric in metrics {
            let parts = ["", "_bucket", "_count", "_sum"];
            let mut families = parts.iter().filter_map(|part| metric.strip_suffix(*part));
            assert!(families.any(|family| there.contains(family)), "nobody tells {metric}");
            looked_at += 1;
        }
    }
    assert!(looked_at > 100, "{looked_at}");
}
