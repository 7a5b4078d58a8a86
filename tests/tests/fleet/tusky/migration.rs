//! Whoever comes from Tusky finds all files here, in every region, and can take them along again.

use std::{collections::BTreeSet, fs, path::Path, process::Output};

use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_tests::{Fleet, eventually, program::program};

use crate::uploads::{self, fault};

/// Files of the account: one has a blob of its own, and the others share one.
const FILES: usize = 30;

async fn fleet() -> Fleet {
    Fleet::with(|topology| {
        (topology.control_plane, topology.tusky, topology.tusky_files) = (true, true, FILES);
    })
    .await
}

/// Runs the command line; what it printed, once it succeeded.
async fn wcdn(fleet: &Fleet, home: &Path, line: &str) -> Value {
    let control_plane = fleet.cluster.control_plane().unwrap();
    let mut command = Command::new(program("wcdn"));
    command.args(line.split(' ')).arg("--json").current_dir(home).env("HOME", home);
    command.env("WCDN_ENDPOINT", format!("http://{}", control_plane.grpc));
    command.env("WCDN_API_KEY", &control_plane.key);
    let Output { status, stdout, stderr } = command.output().await.unwrap();
    assert!(status.success(), "{line}: {}", String::from_utf8_lossy(&stderr));
    serde_json::from_slice(&stdout).unwrap_or_default()
}

#[tokio::test]
async fn tusky_account_is_imported_served_in_every_region_and_exported() {
    let (fleet, home) = (fleet().await, tempfile::tempdir().unwrap());
    let run = async |line: &str| wcdn(&fleet, home.path(), line).await;
    let import = run("import tusky tusky-v1").await["import"].clone();
    assert_eq!((&import["linked"]["files"], &import["left"]["files"]), (&FILES.into(), &0.into()));

    let list = run("files --vault photos").await;
    let files = list["files"].as_array().unwrap();
    assert_eq!(files.len(), FILES / 2, "{list}");
    for file in [&files[0], &files[FILES / 2 - 1]] {
        let path = format!("/cdn/{}", file["blobId"].as_str().unwrap());
        for edge in 0..3 {
            let reply = fleet.client.get(&fleet.edge(edge, &path)).await;
            assert_eq!(reply.status, StatusCode::OK, "{file}");
            assert!(String::from_utf8_lossy(&reply.body).contains("came from Tusky"), "{reply:?}");
        }
    }
    let again = run("import tusky tusky-v1").await["import"].clone();
    assert_eq!(again["known"]["files"], FILES, "{again}");

    run("export --vault photos --to out --list photos.csv").await;
    let names: BTreeSet<&str> = files.iter().map(|file| file["name"].as_str().unwrap()).collect();
    for name in &names {
        let text = fs::read_to_string(home.path().join("out").join(name)).unwrap();
        assert!(text.contains("came from Tusky"), "{name}: {text}");
    }
    // What is there is not fetched again, and what was changed is put aside.
    fs::write(home.path().join("out").join(names.first().unwrap()), "mine").unwrap();
    run("export --vault photos --to out").await;
    let kept = fs::read_to_string(home.path().join("out").join(names.first().unwrap())).unwrap();
    let aside = fs::read_dir(home.path().join("out/.wcdn-aside")).unwrap().count();
    assert_eq!((kept.as_str(), aside), ("mine", 1));

    run("vaults create copies --access public --batch=false --renew=false").await;
    for _ in 0..2 {
        let sent = run("import list photos.csv --vault copies").await;
        assert_eq!(sent["files"].as_array().unwrap().len(), names.len(), "{sent}");
    }
    let copies = run("files --vault copies").await;
    let of = |list: &Value| -> BTreeSet<(String, String, u64)> {
        let files = list["files"].as_array().unwrap().iter();
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let version = |file: &Value| file["version"].as_u64().unwrap();
        files.map(|file| (text(&file["name"]), text(&file["blobId"]), version(file))).collect()
    };
    assert_eq!(of(&copies), of(&list), "the same, and no second version");
}

#[tokio::test]
async fn unresponsive_account_is_retried_and_reported() {
    let with_files = |topology: &mut wcdn_dev::Topology| {
        topology.regions = 1;
        (topology.tusky, topology.tusky_files) = (true, 3);
    };
    let (fleet, uploader) = uploads::fleet(with_files).await;
    let tusky = fleet.cluster.tusky().unwrap().v1.api.to_string();
    fault(&tusky, json!({"latency_ms": 3_600_000})).await;
    let asked = json!({"publisher": "tusky-v1"}).to_string();
    let begun = uploader.ask(Method::POST, "/imports", "application/json", asked).await.json();
    let path = format!("/imports/{}", begun["id"].as_str().unwrap());
    let import = async || uploader.ask(Method::GET, &path, "text/plain", "").await.json();
    eventually("it is told", async || {
        let problem = import().await["problem"].clone();
        problem.as_str().is_some_and(|it| it.contains("did not respond within 30 s"))
    })
    .await;
    fault(&tusky, json!({})).await;
    eventually("it has ended", async || import().await["state"] == "done").await;
    assert_eq!(import().await["linked"]["files"], 3);
}
