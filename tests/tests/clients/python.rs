//! Our own client in Python: packed as people get it, and used as they use it.

use std::{fs, path::Path};

use tokio::process::Command;
use wcdn_proto::Span;
use wcdn_tests::{Fleet, bytes, tools::tool};

use crate::desk::{Desk, printed, script};

const PACKAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../libs/python");

fn python() -> Command {
    Command::new(tool("python/bin/python"))
}

/// Python with the client, which it reads from a package in this folder.
pub(crate) async fn with_client(home: &Path) -> Command {
    let mut packing = python();
    packing.args(["-m", "hatchling", "build", "--target", "wheel", "--directory"]).arg(home);
    printed(packing.current_dir(PACKAGE)).await;
    let package = fs::read_dir(home).unwrap().next().expect("it is packed").unwrap();
    let mut python = python();
    python.env("PYTHONPATH", package.path());
    python
}

#[tokio::test(flavor = "multi_thread")]
async fn python_client_uploads_files_that_are_then_served() {
    let (desk, home) = (Desk::open().await, tempfile::tempdir().unwrap());
    let mut python = with_client(home.path()).await;
    python.arg(script("client.py"));
    let names = desk.upload(python).await;
    desk.all_are_served(&names).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn examples_of_our_client_in_python() {
    let fleet = Fleet::with(|topology| topology.control_plane = true).await;
    let control_plane = fleet.cluster.control_plane().unwrap();
    let (home, files) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    for (name, length) in [("cat.jpg", 3_000), ("film.ts", 2_000_000)] {
        fs::write(files.path().join(name), bytes(1, length)).unwrap();
    }
    let mut python = with_client(home.path()).await;
    python.current_dir(&files).env("WCDN_API_KEY", &control_plane.key);
    python.arg(script("readme.py")).arg(format!("{PACKAGE}/README.md"));
    let said = printed(python.arg(format!("http://{}", control_plane.http))).await;
    assert!(said.contains("2000000 2000000\n"), "it is sent: {said}");
    assert!(said.contains("\n2000000\n"), "it is served: {said}");
    assert!(said.contains("live 1 "), "the site is deployed: {said}");
    assert!(said.contains("sensitive: id_rsa"), "the upload is reviewed: {said}");
    assert!(said.contains("private-file allow _worker.js\n"), "the deploy is reviewed: {said}");
    assert!(said.contains("b'42 EUR'"), "the signed URL works: {said}");
}

/// Runs a `wait_and_sign` script against a fleet that gives up on a file soon.
pub(crate) async fn wait_and_sign(script: &mut Command) {
    let fleet = Fleet::with(|topology| {
        topology.control_plane = true;
        topology.control.storing.retry_after = Span::millis(50);
        topology.control.storing.give_up_after = Span::secs(3);
    })
    .await;
    let control_plane = fleet.cluster.control_plane().unwrap();
    let url = format!("http://{}", control_plane.http);
    printed(script.args([&url, &control_plane.key, &fleet.publisher()])).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_python_client_waits_for_uploads_and_signs_urls() {
    let home = tempfile::tempdir().unwrap();
    wait_and_sign(with_client(home.path()).await.arg(script("wait_and_sign.py"))).await;
}

#[tokio::test]
async fn parts_of_our_client_in_python() {
    let mut python = python();
    python.args(["-B", "-m", "unittest", "discover", "tests"]).env("PYTHONPATH", "src");
    printed(python.current_dir(PACKAGE)).await;
}
