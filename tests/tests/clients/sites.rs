//! Deploys as users run them: real builds work in Chromium, and every client gets the same review.

use std::{fs, os::unix::fs::symlink, path::Path};

use serde_json::Value;
use tokio::process::Command;
use wcdn_tests::{
    Fleet,
    program::program,
    sites,
    tools::{in_python, script, tool},
};

#[path = "sites/review.rs"]
mod review;

/// The default theme, except that it does not load highlight.js from a public CDN.
const MKDOCS_CONFIG: &str = "site_name: Manual\ntheme: {name: mkdocs, highlightjs: false}\n";

/// Runs a command that must succeed, and returns its standard output.
pub(crate) async fn run(command: &mut Command) -> Vec<u8> {
    let output = command.kill_on_drop(true).output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

/// Builds the app into `dir/dist`, with the Vite and React that the dashboard has installed.
async fn build_app(dir: &Path) {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR"));
    run(Command::new("cp").arg("-R").arg(tests.join("clients/vite-app")).arg(dir)).await;
    symlink(tests.join("../dashboard/node_modules"), dir.join("node_modules")).unwrap();
    run(Command::new("node").args(["node_modules/vite/bin/vite.js", "build"]).current_dir(dir))
        .await;
}

/// Builds the starter project of MkDocs, with one more page, into `dir/site`.
async fn build_docs(dir: &Path) {
    let mkdocs = || Command::from(in_python("mkdocs", "mkdocs"));
    run(mkdocs().arg("new").arg(dir)).await;
    fs::write(dir.join("mkdocs.yml"), MKDOCS_CONFIG).unwrap();
    fs::write(dir.join("docs/guide.md"), "# Guide\n\nHow to fly a zeppelin.\n").unwrap();
    run(mkdocs().arg("build").current_dir(dir)).await;
}

/// Returns the command that deploys `dir`, which is relative to `home`.
fn deploy_command(fleet: &Fleet, home: &Path, dir: &str, site: &str) -> Command {
    let control_plane = fleet.cluster.control_plane().unwrap();
    let mut wcdn = Command::new(program("wcdn"));
    wcdn.args(["deploy", dir, "--site", site]).current_dir(home).env_clear();
    wcdn.env("HOME", home).env("WCDN_API_KEY", &control_plane.key);
    wcdn.env("WCDN_ENDPOINT", format!("http://{}", control_plane.grpc));
    wcdn
}

/// Deploys a directory to a new site, and returns the URL that the CLI prints.
async fn deploy(fleet: &Fleet, home: &Path, dir: &str, site: &str) -> String {
    let output = run(deploy_command(fleet, home, dir, site).arg("--json")).await;
    let result: Value = serde_json::from_slice(&output).unwrap();
    let url = result["url"].as_str().unwrap();
    let expected = format!("http://{site}.localhost:{}", fleet.address().port());
    assert_eq!(url.trim_end_matches('/'), expected);
    url.to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn vite_and_mkdocs_builds_work_in_chromium_after_one_deploy() {
    let home = tempfile::tempdir().unwrap();
    let (app, docs) = (home.path().join("app"), home.path().join("docs"));
    let ((fleet, _), (), ()) = tokio::join!(
        sites::fleet(|topology| topology.regions = 1),
        build_app(&app),
        build_docs(&docs)
    );
    let app_url = deploy(&fleet, home.path(), "app/dist", "app").await;
    let docs_url = deploy(&fleet, home.path(), "docs/site", "manual").await;

    let mut node = Command::new("node");
    node.arg(script("browser/deployed_sites.mjs")).arg(tool("browser/node_modules"));
    run(node.args([app_url, docs_url])).await;
}
