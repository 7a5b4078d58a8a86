//! `wcdn login` against a real control plane, by the dashboard's address and by the gRPC address.

use std::{fs, process::Stdio};

use http::Method;
use tempfile::TempDir;
use tokio::process::Command;
use wcdn_tests::{bytes, eventually, program::program};

use crate::uploads::fleet;

/// Runs `wcdn` with no settings except those in `home`, checks its exit code, and returns all of its output.
async fn run(home: &TempDir, line: &str, code: i32) -> String {
    let mut command = Command::new(program("wcdn"));
    command.args(line.split_whitespace()).current_dir(home).env_clear().env("HOME", home.path());
    let output = command.stdin(Stdio::null()).output().await.unwrap();
    assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[tokio::test]
async fn commands_work_after_a_login_at_either_port() {
    let (fleet, _) = fleet(|it| it.regions = 1).await;
    let plane = fleet.cluster.control_plane().unwrap();
    for (vault, address) in [("http", plane.http), ("grpc", plane.grpc)] {
        let home = tempfile::tempdir().unwrap();
        run(&home, &format!("login http://{address}/#key=wcdn_wrong"), 3).await;
        let printed = run(&home, &format!("login http://{address}/#key={}", plane.key), 0).await;
        assert!(!printed.contains(&plane.key), "{printed}");
        assert!(run(&home, "status", 0).await.contains(&address.to_string()));

        // These calls stream their requests or responses.
        let content = bytes(address.port().into(), 1 << 20);
        fs::write(home.path().join("sent"), &content).unwrap();
        run(&home, &format!("vaults create {vault}"), 0).await;
        run(&home, &format!("upload sent --vault {vault} --wait"), 0).await;
        run(&home, &format!("download {vault}/sent -o received"), 0).await;
        assert!(fs::read(home.path().join("received")).unwrap() == content);
        run(&home, "barrier --wait", 0).await;
    }
}

#[tokio::test]
async fn scopes_and_networks_of_a_key_apply_on_the_http_port() {
    let (fleet, _) = fleet(|it| it.regions = 1).await;
    let plane = fleet.cluster.control_plane().unwrap();
    let (operator, user) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    // The key is the first line, and notices follow it.
    let login = |printed: &str| {
        format!("login http://{}/#key={}", plane.http, printed.lines().next().unwrap())
    };
    run(&operator, &login(&plane.key), 0).await;

    let create = "keys create -q --scope files:read --all-tenants --network";
    let remote = run(&operator, &format!("{create} 192.0.2.0/24 remote"), 0).await;
    run(&user, &login(&remote), 3).await;
    let local = run(&operator, &format!("{create} 127.0.0.0/8 local"), 0).await;
    run(&user, &login(&local), 0).await;
    run(&user, "vaults", 0).await;
    run(&user, "vaults create photos", 3).await;
}

#[tokio::test]
async fn alerts_create_requires_a_new_name_and_update_an_existing_one() {
    let (fleet, _) = fleet(|it| it.regions = 1).await;
    let plane = fleet.cluster.control_plane().unwrap();
    let home = tempfile::tempdir().unwrap();
    run(&home, &format!("login http://{}/#key={}", plane.http, plane.key), 0).await;
    for (group, settings) in [
        ("alerts", "--metric nodes_live --below 1"),
        ("alerts channels", "--kind webhook url=http://127.0.0.1:1/ --disable"),
    ] {
        let line = |verb: &str| format!("{group} {verb} mine {settings}");
        assert!(run(&home, &line("update"), 1).await.contains("does not exist"));
        run(&home, &line("create"), 0).await;
        assert!(run(&home, &line("create"), 1).await.contains("already exists"));
        run(&home, &line("update"), 0).await;
        run(&home, &line("set"), 0).await;
    }
}

#[tokio::test]
async fn the_simulated_network_reports_one_day_epochs() {
    let (_fleet, uploader) = fleet(|it| it.regions = 1).await;
    eventually("the control plane has read the current epoch", async || {
        uploader.ask(Method::GET, "/me", "text/plain", "").await.json()["epochSeconds"] == 86_400
    })
    .await;
}
