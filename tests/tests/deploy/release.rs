//! Releases, as `scripts/release` makes them of programs that are built.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
};

use serde_json::Value;
use tempfile::TempDir;
use wcdn_tests::{
    deploy::{file, told},
    images::Workshop,
    program::program,
};

#[path = "release_contents.rs"]
mod contents;
#[path = "release_elsewhere.rs"]
mod elsewhere;
#[path = "single_server.rs"]
mod single_server;

const PROGRAMS: [&str; 5] = ["wcdn", "wcdn-node", "wcdn-image", "wcdn-control-plane", "wcdn-dev"];

/// The script, run by somebody whose new files are open to as many as this says.
fn script(umask: &str) -> Command {
    let mut script = Command::new("sh");
    script
        .args(["-c", &format!("umask {umask}; exec \"$0\" \"$@\"")])
        .arg(file("../scripts/release"));
    // What is installed is smaller; here time counts.
    script.envs([("DPKG_DEB_COMPRESSOR_TYPE", "gzip"), ("DPKG_DEB_COMPRESSOR_LEVEL", "1")]);
    script.env("RELEASE_GZIP_LEVEL", "1");
    script.envs([("DEBFULLNAME", "Ada Packer"), ("DEBEMAIL", "ada@example.com")]);
    script
}

/// A release of these programs, in a folder.
fn release(umask: &str, programs: &Path, words: &[&str]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let mut script = script(umask);
    script.arg("--programs").arg(programs).arg("--to").arg(folder.path()).args(words);
    assert_eq!(told(script.output().unwrap()), "");
    folder
}

/// Returns a directory of stripped programs. Only those in `started` are real, because packing large binaries is slow.
fn programs(started: &[&str]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for name in PROGRAMS {
        let is_real = started.contains(&name);
        let from = if is_real { program(name) } else { PathBuf::from("/usr/bin/true") };
        let mut strip = Command::new("strip");
        strip.arg("-o").arg(folder.path().join(name)).arg(from);
        assert_eq!(told(strip.output().unwrap()), "");
    }
    folder
}

/// The one file of the release whose name begins and ends like this.
fn named(release: &Path, beginning: &str, ending: &str) -> PathBuf {
    let files = fs::read_dir(release).unwrap().map(|file| file.unwrap());
    let mut files = files.filter(|file| {
        let name = file.file_name().into_string().unwrap();
        name.starts_with(beginning) && name.ends_with(ending)
    });
    let found = files.next().unwrap_or_else(|| panic!("no {beginning}…{ending}"));
    assert!(files.next().is_none(), "several {beginning}…{ending}");
    found.path()
}

fn unpack(archive: &Path) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let mut tar = Command::new("tar");
    tar.arg("--extract").arg("--directory").arg(folder.path()).arg("--file").arg(archive);
    assert_eq!(told(tar.output().unwrap()), "");
    folder
}

fn version(program: &Path) -> String {
    let Output { stdout, .. } = Command::new(program).arg("--version").output().unwrap();
    String::from_utf8(stdout).unwrap()
}

#[test]
fn archive_has_working_binaries_and_valid_configs() {
    check_archive(&["wcdn"]);
}

#[test]
fn extended_every_binary_of_the_archive_works() {
    check_archive(&PROGRAMS);
}

/// Builds and checks an archive in which the programs in `started` are real.
fn check_archive(started: &[&str]) {
    let release = release("022", programs(started).path(), &["archive", "chart"]);
    assert_checksums_match(release.path());
    let folder = unpack(&named(release.path(), "wcdn-", ".tar.gz"));
    let folder = fs::read_dir(&folder).unwrap().next().unwrap().unwrap().path();
    let binary = |name: &str| {
        let packed = folder.join("bin").join(name);
        assert!(packed.exists(), "{name}");
        if started.contains(&name) { packed } else { program(name) }
    };
    for name in PROGRAMS {
        assert!(version(&binary(name)).starts_with(&format!("{name} ")));
    }
    for (name, config) in [("wcdn-node", "edge"), ("wcdn-control-plane", "control-plane")] {
        let mut check = Command::new(binary(name));
        check.arg("--check-config").arg("--config");
        check.arg(folder.join(format!("config/{config}.toml"))).env_clear();
        assert_eq!(told(check.output().unwrap()), "", "{name}");
        assert!(folder.join(format!("systemd/{name}.service")).exists());
    }
    for name in ["wcdn-publisher.service", "wcdn-publisher", "publisher.sh", "sysusers.conf"] {
        assert!(folder.join("systemd").join(name).exists(), "{name}");
    }
    for shell in ["bash", "zsh", "fish"] {
        let script = fs::read_to_string(folder.join(format!("completions/wcdn.{shell}"))).unwrap();
        assert!(script.contains("purge"), "{shell}");
    }
    let notices = fs::read_to_string(folder.join("NOTICES")).unwrap();
    // Of a crate, of a library in C that lies within one, and of pages in an archive.
    for author in ["Tokio Contributors", "Microsoft Corporation, Daan Leijen", "SmartBear"] {
        assert!(notices.contains(author), "{author}");
    }
}

fn assert_checksums_match(release: &Path) {
    let mut check = Command::new("sha256sum");
    check.args(["--check", "--quiet", "SHA256SUMS"]).current_dir(release);
    assert_eq!(told(check.output().unwrap()), "");
}

#[test]
fn extended_the_same_programs_make_the_same_release() {
    let workshop = Workshop::new();
    let base = format!("oci-archive:{}", workshop.base().display());
    let made = ["022", "077"].map(|umask| {
        let words = ["--base", &base, "archive", "debian", "images", "chart", "sbom"];
        release(umask, programs(&["wcdn"]).path(), &words)
    });
    let sums = |release: &TempDir| fs::read_to_string(release.path().join("SHA256SUMS")).unwrap();
    assert_eq!(sums(&made[0]), sums(&made[1]));
    assert_eq!(sums(&made[0]).lines().count(), 12, "{}", sums(&made[0]));
    assert_checksums_match(made[0].path());
    for (image, program) in
        [("node", "wcdn-node"), ("control-plane", "wcdn-control-plane"), ("walrus", "wcdn-dev")]
    {
        let archive = named(made[0].path(), &format!("wcdn-{image}-"), ".oci.tar");
        let image = Image::read(&archive);
        assert_eq!(image.told["config"]["Entrypoint"][0], format!("/usr/local/bin/{program}"));
        for file in ["LICENSE", "NOTICES"] {
            assert!(image.files.contains(&format!("usr/share/doc/wcdn/{file}")), "{file}");
        }
    }
}

/// An image, as others find it in its archive.
struct Image {
    /// What it says of how it is run, and where.
    told: Value,
    files: BTreeSet<String>,
}

impl Image {
    fn read(archive: &Path) -> Self {
        let image = unpack(archive);
        let blob = |of: &Value| {
            let digest = of["digest"].as_str().unwrap();
            image.path().join("blobs").join(digest.replace(':', "/"))
        };
        let read =
            |file: PathBuf| -> Value { serde_json::from_slice(&fs::read(file).unwrap()).unwrap() };
        let index = read(image.path().join("index.json"));
        let manifest = read(blob(&index["manifests"][0]));
        let mut files = BTreeSet::new();
        for layer in manifest["layers"].as_array().unwrap() {
            let list = Command::new("tar").arg("--list").arg("--file").arg(blob(layer)).output();
            let list = String::from_utf8(list.unwrap().stdout).unwrap();
            files.extend(list.lines().map(str::to_owned));
        }
        Self { told: read(blob(&manifest["config"])), files }
    }
}

#[test]
fn units_of_the_package_find_their_programs_and_users() {
    let release = release("022", programs(&["wcdn"]).path(), &["debian"]);
    let (package, folder) = (named(release.path(), "wcdn_", ".deb"), tempfile::tempdir().unwrap());
    let root = folder.path();
    let mut unpack = Command::new("dpkg-deb");
    assert_eq!(told(unpack.arg("--extract").arg(&package).arg(root).output().unwrap()), "");
    assert!(version(&root.join("usr/bin/wcdn")).starts_with("wcdn "));
    let maintainer =
        Command::new("dpkg-deb").arg("--field").arg(&package).arg("Maintainer").output();
    assert_eq!(maintainer.unwrap().stdout, b"Ada Packer <ada@example.com>\n");
    let depends = Command::new("dpkg-deb").arg("--field").arg(&package).arg("Depends").output();
    assert!(String::from_utf8(depends.unwrap().stdout).unwrap().contains("ca-certificates"));
    assert_eq!(fs::read_dir(root.join("etc/wcdn")).unwrap().count(), 0);
    let preinst = Command::new("dpkg-deb").arg("--info").arg(&package).arg("preinst").output();
    assert_eq!(preinst.unwrap().stdout, fs::read(file("debian/preinst")).unwrap());
    let setup = Command::new(root.join("usr/libexec/wcdn/master-key")).output().unwrap();
    assert!(told(setup).contains("usage: master-key"));

    let mut sysusers = Command::new("systemd-sysusers");
    sysusers.arg(format!("--root={}", root.display())).arg("wcdn.conf");
    assert_eq!(told(sysusers.output().unwrap()), "");
    let users = fs::read_to_string(root.join("etc/passwd")).unwrap();
    for name in ["wcdn-node", "wcdn-control-plane"] {
        let unit = root.join(format!("usr/lib/systemd/system/{name}.service"));
        let started = format!("ExecStart=/usr/bin/{name}");
        assert!(fs::read_to_string(unit).unwrap().lines().any(|line| line == started), "{name}");
        assert!(root.join("usr/bin").join(name).exists(), "{name}");
        assert!(users.contains(&format!("{name}:x:")), "{users}");
    }
}

#[test]
fn extended_lintian_finds_no_error_in_the_package() {
    let release = release("022", programs(&["wcdn"]).path(), &["debian"]);
    let package = named(release.path(), "wcdn_", ".deb");
    let mut lint = Command::new("lintian");
    let lint = lint.args(["--allow-root", "--fail-on", "error"]).arg(package).output();
    assert_eq!(told(lint.expect("lintian is installed; run `scripts/install deploy`")), "");
}

#[test]
fn unknown_release_part_is_rejected_before_building() {
    let folder = tempfile::tempdir().unwrap();
    let output = script("022").arg("--to").arg(folder.path()).arg("windows").output().unwrap();
    assert!(told(output).contains("unknown release part windows"));
    assert_eq!(fs::read_dir(folder).unwrap().count(), 0);
}
