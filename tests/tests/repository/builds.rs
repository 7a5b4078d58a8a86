//! `make run`, `make test` and `cargo test -p CRATE` enable the same features, and the dashboard is optional where it can be.

use std::{collections::BTreeSet, env, os::unix::fs::symlink, path::PathBuf, process::Command};

use super::{tree, tree_lines};

const PROGRAMS: [&str; 5] =
    ["-pwcdn-dev", "-pwcdn-image", "-pwcdn-node", "-pwcdn-control-plane", "-pwcdn"];

const WITH_TESTS: &str = "--edges=normal,build,dev";

/// Returns each package that cargo compiles for these options, with its features.
fn compiled(options: &[&str]) -> BTreeSet<(String, String)> {
    // Without a target, `cargo tree` merges a build dependency with the same package in a program.
    let options = [options, &["--target=x86_64-unknown-linux-gnu"]].concat();
    tree_lines("{f}", &options).into_iter().collect()
}

#[test]
fn make_run_reuses_the_workspace_build() {
    let workspace = compiled(&["--workspace", WITH_TESTS]);
    let options = ["--features=wcdn-dev/as-tested", "--edges=normal,build"];
    let run = compiled(&[&PROGRAMS[..], &options].concat());
    assert!(run.len() > 300, "{}", run.len());
    let rebuilt: Vec<_> = run.difference(&workspace).collect();
    assert!(rebuilt.is_empty(), "add their other features to dev/workspace-hack: {rebuilt:#?}");
}

#[test]
fn testing_one_crate_reuses_the_workspace_build() {
    // A crate with few dependencies of its own is the first to miss a feature.
    assert_tests_reuse_the_workspace_build(|name| ["wcdn-ipfs", "wcdn-node"].contains(&name));
}

#[test]
fn extended_testing_any_crate_reuses_the_workspace_build() {
    assert_tests_reuse_the_workspace_build(|_| true);
}

fn assert_tests_reuse_the_workspace_build(is_selected: fn(&str) -> bool) {
    let workspace = compiled(&["--workspace", WITH_TESTS]);
    let members = tree("", &["--workspace", "--depth=0"]);
    assert!(members.len() > 10, "{members:?}");
    let named = members.keys().map(|member| (member.split(' ').next().unwrap(), member));
    let selected: Vec<_> = named.filter(|(name, _)| is_selected(name)).collect();
    assert!(selected.len() > 1, "{selected:?}");
    for (name, member) in selected {
        // Its dev-dependencies are part of `cargo bench`, which must measure the release features.
        if name == "wcdn-bench" {
            continue;
        }
        // A procedural macro's dependencies are built for the host, where the hack would change other crates' features.
        if name == "wcdn-boxed" {
            continue;
        }
        let alone = compiled(&["--package", name, WITH_TESTS]);
        // A crate cannot enable a feature of its own, so wcdn-dev itself is compiled again.
        let rebuilt: Vec<_> = alone.difference(&workspace).filter(|it| it.0 != *member).collect();
        assert!(
            rebuilt.is_empty(),
            "{name} needs wcdn-workspace-hack as a dev-dependency, or dev/workspace-hack lacks \
             features of these packages: {rebuilt:#?}"
        );
    }
}

#[test]
fn microbenchmarks_reuse_the_release_build() {
    let release = compiled(&[&PROGRAMS[..], &["-pwcdn-bench", "--edges=normal,build"]].concat());
    let benches = compiled(&["-pwcdn-bench", WITH_TESTS]);
    let is_shared = |package: &str| release.iter().any(|it| it.0 == package);
    let rebuilt: Vec<_> = benches.difference(&release).filter(|it| is_shared(&it.0)).collect();
    assert!(rebuilt.is_empty(), "add their other features to tests/bench: {rebuilt:#?}");
}

#[test]
fn release_builds_have_no_test_features() {
    let release = tree("{f}", &[&PROGRAMS[..], &["--edges=normal"]].concat());
    assert!(!release.keys().any(|package| package.starts_with("wcdn-workspace-hack ")));
    let (_, features) = release.iter().find(|(package, _)| package.starts_with("tokio ")).unwrap();
    assert!(!features.contains("test-util"), "{features}");
}

/// Returns the lines of `make --dry-run TARGET` that contain `text`.
fn make_commands(target: &str, text: &str) -> Vec<String> {
    let mut make = Command::new("make");
    make.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/..")).env_remove("MAKEFLAGS");
    let output = make.args(["--dry-run", target]).output().unwrap();
    let commands = String::from_utf8(output.stdout).unwrap();
    commands.lines().filter(|line| line.contains(text)).map(str::to_owned).collect()
}

#[test]
fn make_run_and_the_tests_use_one_profile() {
    let manifest: toml::Table = include_str!("../../../Cargo.toml").parse().unwrap();
    assert!(manifest["profile"].get("dev").is_some() && manifest["profile"].get("test").is_none());
}

#[test]
fn optimized_builds_keep_jitter_entropy() {
    let builds = make_commands("build", "cargo build");
    assert!(!builds.is_empty(), "make build builds nothing");
    let keeps_jitter = |build: &String| build.contains("AWS_LC_SYS_NO_JITTER_ENTROPY=0");
    assert!(builds.iter().all(keeps_jitter), "{builds:#?}");
    let release = include_str!("../../../scripts/release-programs");
    assert!(release.contains("export AWS_LC_SYS_NO_JITTER_ENTROPY=0"));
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
        assert!(said.contains(&format!("{what}: Node.js 26+ is required")), "{said}");
    }
}
