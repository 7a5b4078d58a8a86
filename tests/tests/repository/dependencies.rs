//! Licences, bans and sources of all that is compiled, by `deny.toml`, which `cargo deny` reads too.

use std::collections::{BTreeMap, BTreeSet};

use spdx::{Expression, ParseMode};
use toml::{Table, Value};

use super::tree;

const EVERYTHING: [&str; 4] = ["--workspace", "--all-features", "--edges", "normal,build,dev"];

fn rules() -> Table {
    include_str!("../../../deny.toml").parse().unwrap()
}

fn words(list: &Value) -> BTreeSet<&str> {
    list.as_array().unwrap().iter().map(|word| word.as_str().unwrap()).collect()
}

/// What `format` gives of every package, on each platform that is supported.
fn packages(rules: &Table, format: &str) -> BTreeMap<String, String> {
    let platforms = words(&rules["graph"]["targets"]);
    platforms
        .iter()
        .flat_map(|it| tree(format, &[&EVERYTHING[..], &["--target", it]].concat()))
        .collect()
}

#[test]
fn every_licence_is_one_that_is_allowed() {
    let rules = rules();
    let exceptions = rules["licenses"]["exceptions"].as_array().unwrap();
    for (package, licence) in packages(&rules, "{l}") {
        let mut allowed = words(&rules["licenses"]["allow"]);
        let name = package.split(' ').next();
        if let Some(exception) = exceptions.iter().find(|it| it["crate"].as_str() == name) {
            allowed.extend(words(&exception["allow"]));
        }
        let expression = Expression::parse_mode(&licence, ParseMode::LAX);
        let expression = expression.unwrap_or_else(|error| panic!("{package}: {error}"));
        let is_allowed = |one: &spdx::LicenseReq| allowed.contains(one.to_string().as_str());
        assert!(expression.evaluate(is_allowed), "{package} is under {licence}");
    }
}

#[test]
fn all_dependencies_come_from_crates_io() {
    let lock: Table = include_str!("../../../Cargo.lock").parse().unwrap();
    for package in lock["package"].as_array().unwrap() {
        let source = package.get("source").map(|source| source.as_str().unwrap());
        let crates_io = "registry+https://github.com/rust-lang/crates.io-index";
        assert!(source.is_none_or(|it| it == crates_io), "{package}");
    }
}

#[test]
fn banned_crates_are_used_only_by_their_allowed_wrappers() {
    let rules = rules();
    let there = packages(&rules, "{l}");
    let name = |package: &str| package.split(' ').next().unwrap().to_owned();
    let there: BTreeSet<_> = there.keys().map(|package| name(package)).collect();
    for ban in rules["bans"]["deny"].as_array().unwrap() {
        let banned = ban["crate"].as_str().unwrap();
        if !there.contains(banned) {
            continue;
        }
        let excused = ban.get("wrappers").map(words).unwrap_or_default();
        let users = tree("", &[&EVERYTHING[..], &["--invert", banned, "--depth", "1"]].concat());
        let users = users.keys().map(|package| name(package)).filter(|it| it != banned);
        let others: Vec<_> = users.filter(|it| !excused.contains(it.as_str())).collect();
        assert!(others.is_empty(), "{others:?} use {banned}: {}", ban["reason"]);
    }
}
