//! What a release tells of the work of others that is in it: licences, and lists of packages.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    process::{Command, Output},
};

use serde_json::Value;
use tempfile::TempDir;
use wcdn_tests::{
    deploy::{file, told},
    tools::tool,
};

use super::{PROGRAMS, named, release, unpack};

/// Tells what is wrong with files of CycloneDX, by its schema.
const CHECK: &str = "
import sys
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator

for path in sys.argv[1:]:
    with open(path, encoding='utf-8') as file:
        wrong = JsonStrictValidator(SchemaVersion.V1_5).validate_str(file.read())
    if wrong:
        sys.exit(f'{path}: {wrong}')
";

/// The scripts, beside pages that were built, as Vite and Tailwind write them.
fn beside_pages() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let (scripts, pages) = (folder.path().join("scripts"), folder.path().join("dashboard/dist"));
    fs::create_dir_all(&scripts).unwrap();
    fs::create_dir_all(pages.join("assets")).unwrap();
    for name in ["release-notices", "release-sbom", "release_contents.py"] {
        fs::copy(file("../scripts").join(name), scripts.join(name)).unwrap();
    }
    fs::copy(file("../Cargo.lock"), folder.path().join("Cargo.lock")).unwrap();
    let licences =
        "# Licenses\n\nThe app bundles:\n\n## @a/b - 1.2.0 (MIT)\n\nCopyright of the author\n";
    fs::write(pages.join("licenses.md"), licences).unwrap();
    let styles = "/*! styles v4.3 | ISC License | https://a.example */\n";
    fs::write(pages.join("assets/a.css"), styles).unwrap();
    folder
}

fn run(folder: &Path, script: &str, to: Option<&Path>) -> Output {
    let mut script = Command::new(folder.join("scripts").join(script));
    script.arg("amd64").args(to).current_dir(file("..")).output().unwrap()
}

fn read(list: &Path) -> Value {
    serde_json::from_slice(&fs::read(list).unwrap()).unwrap()
}

/// The packages in a list, by the names that all registries have in common.
fn packages(list: &Value) -> BTreeSet<&str> {
    let components = list["components"].as_array().unwrap();
    components.iter().filter_map(|one| one["purl"].as_str()).collect()
}

#[test]
fn notices_and_sbom_include_dashboard_packages_once_built() {
    let folder = beside_pages();
    let output = run(folder.path(), "release-notices", None);
    let text = String::from_utf8(output.stdout.clone()).unwrap();
    assert_eq!(told(output), "");
    for said in ["  @a/b 1.2.0: MIT\n", "  styles 4.3: ISC\n"] {
        assert!(text.contains(said), "{said}");
    }
    assert!(text.contains("@a/b 1.2.0:\n\nCopyright of the author\n"));
    assert!(text.contains("Tokio Contributors"));

    assert_eq!(told(run(folder.path(), "release-sbom", Some(folder.path()))), "");
    for (program, has_pages) in [("wcdn-control-plane", true), ("wcdn-dev", true), ("wcdn", false)]
    {
        let list = read(&folder.path().join(program).with_extension("cdx.json"));
        for page in ["pkg:npm/%40a/b@1.2.0", "pkg:npm/styles@4.3"] {
            assert_eq!(packages(&list).contains(page), has_pages, "{program}: {page}");
        }
    }
}

#[test]
fn each_program_has_a_valid_cyclonedx_sbom() {
    let nothing = tempfile::tempdir().unwrap();
    let release = release("022", nothing.path(), &["sbom"]);
    let version = env!("CARGO_PKG_VERSION");
    let lists = PROGRAMS.map(|name| named(release.path(), &format!("{name}-{version}"), ".json"));
    let mut check = Command::new(tool("manifests/bin/python"));
    assert_eq!(told(check.args(["-c", CHECK]).args(&lists).output().unwrap()), "");

    let has = |list: &Value, name: &str| {
        packages(list).iter().any(|one| one.starts_with(&format!("pkg:cargo/{name}@")))
    };
    for (path, name) in lists.iter().zip(PROGRAMS) {
        let list = read(path);
        let itself = &list["metadata"]["component"];
        assert_eq!(itself["name"], name);
        assert_eq!(itself["version"], version);
        assert!(has(&list, "tokio"), "{name}");
        // What only tests use, and what only the compiler runs.
        assert!(!has(&list, "proptest") && !has(&list, "serde_derive"), "{name}");
        assert_eq!(has(&list, "chitchat"), !["wcdn", "wcdn-image"].contains(&name), "{name}");
        assert_eq!(has(&list, "zune-jpeg"), name == "wcdn-image", "{name}");
        every_need_is_described(&list);
    }
}

#[test]
fn macos_archive_has_only_the_cli_and_its_dependencies() {
    let release = tempfile::tempdir().unwrap();
    let mut script = Command::new(file("../scripts/release-macos"));
    // `echo` replaces the CLI, so each completion file holds the arguments that generated it.
    script.args(["arm64", "/bin/echo"]).arg(release.path());
    assert_eq!(told(script.output().unwrap()), "");

    // `.github/publish` checksums and uploads the files whose names start with `wcdn`.
    let unpacked = unpack(&named(release.path(), "wcdn-", "-macos-arm64.tar.gz"));
    let root = named(unpacked.path(), "wcdn-", "-macos-arm64");
    assert!(named(&root.join("bin"), "", "").ends_with("wcdn"));
    let completions = fs::read_to_string(root.join("completions/wcdn.zsh")).unwrap();
    assert_eq!(completions, "completions zsh\n");

    let notices = fs::read_to_string(root.join("NOTICES")).unwrap();
    assert!(notices.contains("  core-foundation "));
    for server_part in ["chitchat", "swagger-ui", "wcdn-image", "The dashboard"] {
        assert!(!notices.contains(server_part), "{server_part}");
    }
    let sbom = read(&named(release.path(), "wcdn-", "-macos-arm64.cdx.json"));
    assert!(packages(&sbom).iter().any(|purl| purl.starts_with("pkg:cargo/core-foundation@")));
    every_need_is_described(&sbom);
}

fn every_need_is_described(list: &Value) {
    let reference = |one: &Value| one["bom-ref"].as_str().unwrap().to_owned();
    let mut described: BTreeSet<_> =
        list["components"].as_array().unwrap().iter().map(reference).collect();
    described.insert(reference(&list["metadata"]["component"]));
    for one in list["dependencies"].as_array().unwrap() {
        let needs = one["dependsOn"].as_array().unwrap().iter().chain([&one["ref"]]);
        for need in needs {
            assert!(described.contains(need.as_str().unwrap()), "{need}");
        }
    }
}
