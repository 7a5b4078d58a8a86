//! Our own client in TypeScript: compiled as people get it, and used as its manual says.

use std::{fs, path::Path};

use tokio::process::Command;
use wcdn_tests::Fleet;

use crate::{
    desk::{printed, script},
    python::wait_and_sign,
};

const DASHBOARD: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../dashboard");

/// Puts the client where programs in this folder find it.
pub(crate) async fn install_client(home: &Path) {
    let compiler = Path::new(DASHBOARD).join("node_modules/typescript/bin/tsc");
    assert!(
        compiler.exists(),
        "dashboard/node_modules has no TypeScript; `make test` installs it, or `npm ci` in dashboard"
    );
    let (source, package) =
        (Path::new(DASHBOARD).join("client"), home.join("node_modules/@wcdn/client"));
    fs::create_dir_all(&package).unwrap();
    fs::copy(source.join("package.json"), package.join("package.json")).unwrap();
    let dependencies = Path::new(DASHBOARD).join("node_modules/@noble");
    std::os::unix::fs::symlink(dependencies, home.join("node_modules/@noble")).unwrap();
    let mut compiling = Command::new("node");
    compiling.arg(compiler).arg("--project").arg(source.join("tsconfig.json"));
    printed(compiling.arg("--outDir").arg(package.join("dist"))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn examples_of_our_client_in_typescript() {
    let home = tempfile::tempdir().unwrap();
    install_client(home.path()).await;
    let fleet = Fleet::with(|topology| topology.control_plane = true).await;
    let control_plane = fleet.cluster.control_plane().unwrap();
    let mut node = Command::new("node");
    node.current_dir(&home).env("WCDN_API_KEY", &control_plane.key);
    node.arg(script("readme.mjs")).arg(format!("{DASHBOARD}/client/README.md"));
    let said = printed(node.arg(format!("http://{}", control_plane.http))).await;
    for told in ["on every edge: true\n", "cat.txt a cat\n", "live 1 true ", "42 EUR\n", "begin {"]
    {
        assert!(said.contains(told), "{told:?}: {said}");
    }
    assert!(said.contains("sensitive: id_rsa"), "the upload is reviewed: {said}");
    assert!(said.contains("private-file allow _worker.js\n"), "the deploy is reviewed: {said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_typescript_client_waits_for_uploads_and_signs_urls() {
    let home = tempfile::tempdir().unwrap();
    install_client(home.path()).await;
    // Imports are resolved next to the script.
    fs::copy(script("wait_and_sign.mjs"), home.path().join("main.mjs")).unwrap();
    wait_and_sign(Command::new("node").arg(home.path().join("main.mjs"))).await;
}
