//! Releases for other machines, and programs that others build of the sources.

use std::{
    collections::BTreeSet,
    fs,
    io::Write as _,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::Path,
    process::{Command, Stdio},
};

use wcdn_tests::{
    deploy::{file, told},
    program::program,
};

use super::{Image, PROGRAMS, named, programs, script};

fn write_program(folder: &Path, name: &str, text: &str) {
    let path = folder.join(name);
    fs::write(&path, format!("#!/bin/sh\n{text}\n")).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
}

/// Programs of this machine say that they are for the other architecture, and its compiler is that of this one.
#[test]
fn extended_a_release_for_the_other_architecture_says_so_everywhere() {
    let (programs, release) = (programs(&[]), tempfile::tempdir().unwrap());
    for name in PROGRAMS {
        let path = programs.path().join(name);
        let mut bytes = fs::read(&path).unwrap();
        bytes[18] = 183;
        fs::write(path, bytes).unwrap();
    }
    let tools = tempfile::tempdir().unwrap();
    let loader = "s/ld-linux-aarch64.so.1/ld-linux-x86-64.so.2/";
    let compiler = format!("exec cc \"$(echo \"$1\" | sed {loader})\"");
    write_program(tools.path(), "aarch64-linux-gnu-gcc", &compiler);
    // The command line is compiled for this machine as well, to make completions: here it is there.
    let run =
        format!("while [ \"$1\" != -- ]; do shift; done; shift; exec {:?} \"$@\"", program("wcdn"));
    write_program(
        tools.path(),
        "cargo",
        &format!("[ \"$1\" = run ] || exec {:?} \"$@\"\n{run}", env!("CARGO")),
    );
    let path = format!("{}:{}", tools.path().display(), std::env::var("PATH").unwrap());

    let make = |arch: &str| {
        let mut script = script("022");
        script.env("PATH", &path).env("CARGO", tools.path().join("cargo"));
        script.args(["--arch", arch, "--base", "scratch", "--programs"]).arg(programs.path());
        script.arg("--to").arg(release.path()).args(["debian", "images"]);
        told(script.output().unwrap())
    };
    assert!(make("amd64").contains("wcdn is not built for amd64"));
    assert_eq!(make("arm64"), "");

    let package = named(release.path(), "wcdn_", "_arm64.deb");
    let field = Command::new("dpkg-deb").arg("--field").arg(package).arg("Architecture").output();
    assert_eq!(field.unwrap().stdout, b"arm64\n");
    for image in ["node", "control-plane", "walrus"] {
        let archive = named(release.path(), &format!("wcdn-{image}-"), "-linux-arm64.oci.tar");
        assert_eq!(Image::read(&archive).told["architecture"], "arm64");
    }
}

#[test]
fn missing_cross_toolchain_is_reported_with_install_commands() {
    // Nothing is there but what the script itself runs, and a Rust for this machine alone.
    let tools = tempfile::tempdir().unwrap();
    for name in ["bash", "dirname", "sed"] {
        let found = std::env::split_paths(&std::env::var_os("PATH").unwrap())
            .map(|folder| folder.join(name))
            .find(|path| path.exists());
        symlink(found.unwrap(), tools.path().join(name)).unwrap();
    }
    let rust =
        "if [ \"$1\" = -vV ]; then echo host: x86_64-unknown-linux-gnu; else echo /nowhere; fi";
    write_program(tools.path(), "rustc", rust);
    let mut build = Command::new(file("../scripts/release-programs"));
    let said = told(build.arg("arm64").env("PATH", tools.path()).output().unwrap());
    for command in [
        "apt-get install crossbuild-essential-arm64",
        "rustup target add aarch64-unknown-linux-gnu",
    ] {
        assert!(said.contains(command), "{said}");
    }
}

/// `cargo install --git` builds of a clone, which has nothing that `make` puts beside the sources.
#[test]
fn no_build_input_is_ignored_by_git() {
    let repository = fs::canonicalize(file("..")).unwrap();
    let mut files = BTreeSet::new();
    for name in PROGRAMS {
        let program = program(name);
        let told = fs::read_to_string(program.with_extension("d")).unwrap();
        let (_, paths) = told.split_once(": ").unwrap();
        // A space within a name has a backslash before it.
        let paths = paths.trim_end().replace("\\ ", "\0");
        let paths = paths.split(' ').map(|path| path.replace('\0', " "));
        let built = program.ancestors().nth(2).unwrap().to_str().unwrap();
        files.extend(paths.filter(|path| {
            let is_source = Path::new(path).starts_with(&repository) && !path.starts_with(built);
            // Without pages, a control plane says how to have them.
            is_source && !path.contains("dashboard/dist")
        }));
    }
    assert!(files.len() > 100, "{files:?}");
    let mut ignored = Command::new("git");
    ignored.args(["check-ignore", "--stdin"]).current_dir(&repository);
    let mut ignored = ignored.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let list = files.into_iter().collect::<Vec<_>>().join("\n");
    ignored.stdin.take().unwrap().write_all(list.as_bytes()).unwrap();
    let output = ignored.wait_with_output().unwrap();
    let found = String::from_utf8(output.stdout).unwrap();
    // So it tells that none is.
    assert_eq!((output.status.code(), found.as_str()), (Some(1), ""));
}
