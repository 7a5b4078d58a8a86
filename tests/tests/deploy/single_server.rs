//! The guides to a single server, run against the Debian package.

use std::{
    fs,
    process::{Command, Output},
};

use wcdn_tests::{
    deploy::{file, told},
    program::program,
};

use super::{named, programs, script};

const GUIDE: &str = "../docs/production/single-server.md";
const BLOBS_GUIDE: &str = "../docs/guides/your-blobs.md";
const BACKUP_GUIDE: &str = "../docs/operations/backup-single-server.md";

/// Returns the lines of the shell blocks in one section of a guide.
fn commands(page: &str, heading: &str) -> Vec<String> {
    let guide = fs::read_to_string(file(page)).unwrap();
    let section = guide.split("\n## ").find(|text| text.lines().next() == Some(heading)).unwrap();
    let blocks = section.split("```sh\n").skip(1).map(|rest| rest.split("```").next().unwrap());
    blocks.flat_map(str::lines).map(str::to_owned).collect()
}

/// Checks that there are `count` commands, and that none joins several.
fn assert_command_count(commands: &[String], count: usize) {
    assert_eq!(commands.len(), count, "{commands:#?}");
    for command in commands {
        let is_piped = command.contains('|') && !command.contains("install.wal.app");
        assert!(!is_piped && !command.contains(['&', ';', '$', '`']), "a chain: {command}");
    }
}

/// Builds the package, and runs commands on a simulated server that has it.
fn run_on_server(commands: &[String]) -> Output {
    // The package does not contain wcdn-dev, which is the largest program.
    let programs = programs(&["wcdn", "wcdn-node", "wcdn-image", "wcdn-control-plane"]);
    let release = tempfile::tempdir().unwrap();
    let mut build = script("022");
    build.env("DPKG_DEB_COMPRESSOR_TYPE", "none").arg("--programs").arg(programs.path());
    assert_eq!(told(build.arg("--to").arg(release.path()).arg("debian").output().unwrap()), "");

    let mut server = Command::new("timeout");
    server.args(["--signal=KILL", "300"]).arg(file("../tests/tests/deploy/single_server/run"));
    server.arg(named(release.path(), "wcdn_", ".deb")).arg(program("wcdn-dev"));
    server.args(commands).output().unwrap()
}

#[test]
#[ignore = "needs Linux namespaces"]
fn root_recovers_the_backups_of_the_service_on_an_empty_server() {
    let commands = include_str!("single_server/recovery.sh").to_owned();
    assert_eq!(told(run_on_server(&[commands])), "");
}

#[test]
#[ignore = "needs Linux namespaces"]
fn a_server_without_uploads_serves_thumbnails_over_tls_and_can_enable_uploads() {
    let install = commands(BLOBS_GUIDE, "Install");
    assert_command_count(&install, 5);
    let mut lines = vec![include_str!("single_server/no_uploads_before.sh").to_owned()];
    // Enabling uploads ends with testnet's exchange of SUI for WAL.
    lines.extend(
        install
            .iter()
            .map(|it| it.replace("mainnet", "testnet").replace("YOUR_ADDRESS", "$address")),
    );
    lines.push(include_str!("single_server/no_uploads_after.sh").to_owned());
    let output = run_on_server(&lines);
    let transcript = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(told(output), "");
    for command in &install[2..] {
        let step = format!("\n     {command}\n");
        assert!(transcript.contains(&step), "init does not print {command:?}:\n{transcript}");
    }
}

#[test]
#[ignore = "needs Linux namespaces"]
fn ten_commands_serve_a_site_over_tls_on_a_custom_domain() {
    let install = commands(GUIDE, "Install");
    assert_command_count(&install, 10);

    let deploy = commands(GUIDE, "Deploy from a laptop or CI");
    let save = commands(BACKUP_GUIDE, "Save the wallets and the configuration");
    let output = run_on_server(&[install, deploy, save].concat());
    let transcript = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{}", told(output));
    for expected in [
        "abababab WAL ",
        "exchanged 4000000000 MIST\n",
        "page: <h1>Hello from Walrus</h1>\n",
        "site URL: https://www.example.com/\n",
        "belongs to testnet, so nothing was changed",
        "cannot read /etc/wcdn/network",
        "network after the move: mainnet\n",
        "foreign blob: 403\n",
        "public ports: 0.0.0.0:443 0.0.0.0:80\n",
    ] {
        assert!(transcript.contains(expected), "no {expected:?} in:\n{transcript}");
    }
}
