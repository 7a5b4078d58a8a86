//! What must hold of the sources themselves.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

use std::{collections::BTreeMap, process::Command};

#[path = "repository/builds.rs"]
mod builds;
#[path = "repository/commands.rs"]
mod commands;
#[path = "repository/dependencies.rs"]
mod dependencies;
#[path = "repository/layering.rs"]
mod layering;
#[path = "repository/links.rs"]
mod links;
#[path = "repository/modules.rs"]
mod modules;

/// What `format` gives of each package that is compiled for `what`, by its name and version.
fn tree(format: &str, what: &[&str]) -> BTreeMap<String, String> {
    tree_lines(format, what).into_iter().collect()
}

/// Like [`tree`], but keeps every line of a package that is compiled more than once.
fn tree_lines(format: &str, what: &[&str]) -> Vec<(String, String)> {
    let mut tree = Command::new(env!("CARGO"));
    tree.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."));
    tree.args(["tree", "--locked", "--prefix", "none"]);
    tree.args(["--format", &format!("{{p}}|{format}")]).args(what);
    let output = tree.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap();
    let lines = text.lines().filter_map(|line| line.split_once('|'));
    // What it has told of before is marked, and told without what it needs in turn.
    let plain = |text: &str| text.trim_end_matches(" (*)").to_owned();
    lines.map(|(package, told)| (package.to_owned(), plain(told))).collect()
}
