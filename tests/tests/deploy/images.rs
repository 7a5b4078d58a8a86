//! The Dockerfile.

use std::{collections::BTreeSet, fs, path::Path, process::Command};

use cargo_metadata::{
    MetadataCommand,
    semver::{Version, VersionReq},
};
use wcdn_tests::{
    deploy::{file, hadolint, told},
    eventually,
    images::{Workshop, inside},
    program::program,
};

/// What `distroless/cc` has to link with.
const LIBRARIES: [&str; 4] = ["libc.so.6", "libm.so.6", "libgcc_s.so.1", "ld-linux-x86-64.so.2"];

/// Where pages are once they are built, which a stage of the Dockerfile does: they are part of the control plane.
const PAGES: &str = "dashboard/dist";

fn dockerfile() -> String {
    // Lines that go on are one.
    fs::read_to_string(file("Dockerfile")).unwrap().replace("\\\n", " ")
}

/// The words after an instruction, wherever it stands.
fn instructions<'a>(text: &'a str, name: &str) -> Vec<Vec<&'a str>> {
    let words = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let named = words.filter(|words| words.first() == Some(&name));
    named.map(|words| words[1..].to_vec()).collect()
}

fn programs() -> BTreeSet<String> {
    let mut command = MetadataCommand::new();
    command.manifest_path(concat!(env!("CARGO_MANIFEST_DIR"), "/../Cargo.toml"));
    command.no_deps().other_options(["--locked".to_owned(), "--offline".to_owned()]);
    let packages = command.exec().expect("cargo metadata").packages;
    let targets = packages.into_iter().flat_map(|package| package.targets);
    targets.filter(cargo_metadata::Target::is_bin).map(|target| target.name).collect()
}

#[test]
fn a_linter_finds_nothing_wrong() {
    assert_eq!(hadolint(&file("Dockerfile")), "");
}

#[test]
fn what_images_are_given_is_built_before() {
    let (text, programs) = (dockerfile(), programs());
    let script = fs::read_to_string(file("../scripts/release-programs")).unwrap();
    let list = script.lines().find_map(|line| line.strip_prefix("programs=(")?.strip_suffix(')'));
    let built: BTreeSet<_> = list.expect("what it builds").split(' ').collect();
    assert!(built.iter().all(|name| programs.contains(*name)), "{built:?}");
    let mut copied = BTreeSet::new();
    for words in instructions(&text, "COPY") {
        if words.iter().any(|word| word.starts_with("--from=build")) {
            copied.extend(words.iter().filter_map(|word| word.strip_prefix("/out/")));
        }
    }
    assert!(copied.remove("doc"), "licences");
    assert!(copied.remove("state"), "the folder that is written to");
    assert_eq!(copied, built);
}

#[test]
fn the_toolchain_is_that_of_the_repository() {
    let text = dockerfile();
    let toolchain = fs::read_to_string(file("../rust-toolchain.toml")).unwrap();
    let toolchain: toml::Table = toolchain.parse().unwrap();
    let channel = toolchain["toolchain"]["channel"].as_str().unwrap();
    let image = format!("rust:{channel}-slim-bookworm");
    let here = "--platform=$BUILDPLATFORM";
    assert_eq!(instructions(&text, "FROM")[1], [here, image.as_str(), "AS", "build"]);
}

#[test]
fn pages_are_built_by_a_node_that_takes_them() {
    let text = dockerfile();
    let stage = &instructions(&text, "FROM")[0];
    assert_eq!((stage[0], &stage[2..]), ("--platform=$BUILDPLATFORM", &["AS", "dashboard"][..]));
    let major = stage[1].strip_prefix("node:").and_then(|tag| tag.strip_suffix("-bookworm-slim"));
    let major = major.expect("a Node on the Debian of the other stages").parse().unwrap();
    let package = fs::read(file("../dashboard/package.json")).unwrap();
    let package: serde_json::Value = serde_json::from_slice(&package).unwrap();
    let engines = package["engines"]["node"].as_str().unwrap();
    // The tag leads to the latest of its major.
    let latest = Version::new(major, u64::MAX, 0);
    let takes = |one: &str| VersionReq::parse(one.trim()).unwrap().matches(&latest);
    assert!(engines.split("||").any(takes), "{engines} is not Node {major}");
}

#[test]
fn programs_link_nothing_that_the_image_lacks() {
    for name in ["wcdn-node", "wcdn-image", "wcdn-control-plane", "wcdn", "wcdn-dev"] {
        let output = Command::new("readelf").arg("-d").arg(program(name)).output().unwrap();
        let told = String::from_utf8(output.stdout).unwrap();
        let needed = told.lines().filter(|line| line.contains("(NEEDED)"));
        let needed: Vec<_> = needed.filter_map(|line| line.split(['[', ']']).nth(1)).collect();
        assert!(needed.contains(&"libc.so.6"), "{name}: {told}");
        let missing: Vec<_> = needed.iter().filter(|one| !LIBRARIES.contains(one)).collect();
        assert!(missing.is_empty(), "{name} needs {missing:?}");
    }
}

/// The files of the repository that a program is made of, those that it includes among them.
fn made_of(program: &Path) -> Vec<String> {
    let repository = fs::canonicalize(file("..")).unwrap();
    let told = fs::read_to_string(program.with_extension("d")).unwrap();
    let (_, files) = told.split_once(": ").unwrap();
    // A space within a name has a backslash before it.
    let files = files.replace("\\ ", "\0");
    let files = files.split_whitespace().map(|path| path.replace('\0', " "));
    let generated = program.ancestors().nth(2).unwrap();
    let ours = files.filter(|path| !Path::new(path).starts_with(generated));
    let ours = ours.filter_map(|path| {
        Some(Path::new(&path).strip_prefix(&repository).ok()?.to_str()?.to_owned())
    });
    ours.collect()
}

#[test]
fn the_build_is_given_all_that_programs_are_made_of() {
    let workshop = Workshop::new();
    let context = workshop.context();
    assert!(context.join("scripts/release-programs").exists());
    for name in ["wcdn-node", "wcdn-control-plane", "wcdn", "wcdn-dev"] {
        let files = made_of(&program(name));
        assert!(files.len() > 20, "{name} is made of {files:?}");
        let copied = files.iter().filter(|path| !path.contains(PAGES));
        let missing: Vec<_> = copied.filter(|path| !context.join(path).exists()).collect();
        assert!(missing.is_empty(), "{name} lacks {missing:?}");
    }
    let mut command = MetadataCommand::new();
    command.manifest_path(context.join("Cargo.toml")).no_deps();
    command.other_options(["--locked".to_owned(), "--offline".to_owned()]);
    command.exec().expect("the workspace is whole");
    pages_are_still_to_be_built(&context);
}

/// What they are built of is there, nothing that was built or installed here is, and no control plane is made
/// without them.
fn pages_are_still_to_be_built(context: &Path) {
    let mut diff = Command::new("diff");
    diff.args(["--recursive", "--brief", "--exclude=node_modules", "--exclude=dist"]);
    diff.arg("--exclude=*.md").arg(file("../dashboard")).arg(context.join("dashboard"));
    assert_eq!(told(diff.output().unwrap()), "");
    for path in [PAGES, "dashboard/client/dist", "dashboard/node_modules"] {
        assert!(!context.join(path).exists(), "{path}");
    }
    let mut build = Command::new(context.join("scripts/release-programs"));
    let build = build.arg("amd64").arg(context.join("out")).env("CARGO", "false").output();
    assert!(told(build.unwrap()).contains("dashboard has not been built"));
}

#[test]
#[ignore = "needs Linux namespaces"]
fn extended_every_image_has_its_programs_and_they_start_there() {
    let workshop = Workshop::new();
    for (target, programs) in [
        ("control-plane", &["wcdn-control-plane", "wcdn"][..]),
        ("walrus", &["wcdn-dev"]),
        ("node", &["wcdn-node", "wcdn-image"]),
    ] {
        let image = workshop.image(target, programs);
        for name in programs {
            let output = inside(&image, name).arg("--version").output().unwrap();
            assert!(output.stdout.starts_with(name.as_bytes()), "{name}: {}", told(output));
        }
    }
}

#[tokio::test]
#[ignore = "needs Linux namespaces"]
async fn an_edge_serves_from_its_image() {
    let workshop = Workshop::new();
    let image = workshop.image("node", &["wcdn-node", "wcdn-image"]);
    let log = tempfile::NamedTempFile::new().unwrap();
    wcdn_failure_report::add_log(log.path());
    let mut edge = inside(&image, "wcdn-node");
    edge.envs([
        ("WCDN_LISTEN__EDGE", "127.0.0.1:0"),
        ("WCDN_LISTEN__ADMIN", "127.0.0.1:0"),
        ("WCDN_NODE__STATE_DIR", "/var/lib/wcdn"),
        ("WCDN_CACHE__DISK__PATH", "/var/cache/wcdn"),
        ("WCDN_CACHE__DISK__SIZE", "16 MiB"),
        ("WCDN_ORIGINS", r#"[{name = "nobody", url = "http://127.0.0.1:1"}]"#),
    ]);
    let mut edge = edge.stderr(log.reopen().unwrap()).spawn().unwrap();
    eventually("the edge serves", || {
        let said = fs::read_to_string(log.path()).unwrap();
        assert!(edge.try_wait().unwrap().is_none(), "{said}");
        async move { said.contains("edge started") }
    })
    .await;
    edge.kill().unwrap();
    edge.wait().unwrap();
}
