//! `make run` and `make test` share what they compile, and do without the dashboard where they may.

use std::{env, os::unix::fs::symlink, path::PathBuf, process::Command};

use super::tree;

#[test]
fn what_is_run_has_the_features_that_are_tested() {
    let programs = ["wcdn-dev", "wcdn-node", "wcdn-control-plane", "wcdn"];
    let programs = programs.map(|name| ["-p", name]).concat();
    let shared = ["--features", "wcdn-dev/as-tested", "--edges"];
    let run = tree("{f}", &[&shared[..], &["normal"], &programs].concat());
    let tested = tree("{f}", &[&shared[..], &["normal,dev", "--workspace"]].concat());
    assert!(run.len() > 300, "{}", run.len());
    let other: Vec<_> =
        run.iter().filter(|(name, features)| tested.get(*name) != Some(features)).collect();
    assert!(other.is_empty(), "add to the feature as-tested of wcdn-dev: {other:#?}");
}

/// Where this program is.
fn program(name: &str) -> PathBuf {
    let path = env::var_os("PATH").unwrap();
    let mut places = env::split_paths(&path).map(|folder| folder.join(name));
    places.find(|place| place.is_file()).unwrap()
}

#[test]
fn without_node_the_dashboard_is_left_out_unless_it_is_needed() {
    let programs = tempfile::tempdir().unwrap();
    symlink(program("dirname"), programs.path().join("dirname")).unwrap();
    let ways = [
        ("", 0, "skipping the dashboard"),
        ("--needed", 1, "cannot build the dashboard, which this target requires"),
    ];
    for (needed, end, what) in ways {
        let mut make = Command::new(program("bash"));
        make.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../dashboard/scripts/make"));
        let output = make.args(["build", needed]).env("PATH", programs.path()).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(end), "{needed}: {said}");
        assert!(said.contains(&format!("{what}: Node 20.19+ or 22.12+ is required")), "{said}");
    }
}
