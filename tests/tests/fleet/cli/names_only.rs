//! The command line against edges that reject blob URLs (`content.only`).

use std::fs;

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_node::config::{Mode, Only};
use wcdn_tests::{Fleet, bytes, eventually};

use crate::{
    cli::transfers::User,
    uploads::{Uploader, fleet, id_of},
};

async fn start(only: Option<Only>) -> (Fleet, Uploader, User) {
    let (fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.edge.content.only = only;
        topology.edge.verify.mode = Mode::Off;
    })
    .await;
    let user = User::of(&fleet);
    (fleet, uploader, user)
}

/// Runs a command that must fail without output and without showing a signature, and returns its error.
async fn error_of(user: &User, line: &str) -> String {
    let output = user.run(line).await;
    assert_eq!((output.status.code(), output.stdout.len()), (Some(1), 0), "{line}: {output:?}");
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(!error.replace("/cdn/l/REDACTED/", "").contains("/cdn/l/"), "{error}");
    error
}

#[tokio::test]
async fn every_kind_of_vault_is_downloaded_and_exported() {
    let (fleet, _, user) = start(Some(Only::Names)).await;
    let names = ["a.bin", "index.html", "about.html", "deep/50% ü?#+.txt"];
    for (seed, (vault, options)) in (0..).step_by(10).zip([
        ("public", "--access public --batch=false"),
        ("key", "--access key --batch=false"),
        ("private", "--access private --batch=false"),
        ("batched", "--access private --batch"),
        ("encrypted", "--encrypted --recovery-file recovery --batch=false"),
        ("site", "--access public --site"),
    ]) {
        user.succeed(&format!("vaults create {vault} {options}")).await;
        let files: Vec<_> = (seed..).zip(names).map(|(n, name)| (name, bytes(n, 70_000))).collect();
        for (name, content) in &files {
            user.write(&format!("up/{name}"), content);
        }
        user.succeed(&format!("upload up/ --vault {vault} --wait")).await;
        for (range, expected) in [("", &files[0].1[..]), ("--range 7-9", &files[0].1[7..10])] {
            let output = user.run(&format!("download {vault}/a.bin -o - {range}")).await;
            assert!(
                output.stdout == expected,
                "{vault}: {}",
                String::from_utf8_lossy(&output.stderr)
            );
        }
        user.succeed(&format!("export --vault {vault} --to {vault}")).await;
        for (name, content) in files {
            let exported = fs::read(user.home.path().join(vault).join(name)).unwrap();
            assert!(exported == content, "{vault}/{name}");
        }
    }

    fleet.fault_all(json!({"corrupt": true})).await;
    user.succeed("purge --all --wait").await;
    for file in ["public/a.bin", "encrypted/a.bin --range 7-9"] {
        let error = error_of(&user, &format!("download {file} -o -")).await;
        assert!(error.contains("signed URL failed its integrity check"), "{error}");
    }
    // An edge authenticates what it decrypts, even if it verifies nothing else.
    let error = error_of(&user, "download private/a.bin -o -").await;
    assert!(error.contains("502 Bad Gateway"), "{error}");
}

#[tokio::test]
async fn a_file_that_no_signed_url_delivers_has_a_clear_error() {
    let (fleet, _, user) = start(Some(Only::Names)).await;
    user.succeed("vaults create v --site --access public --batch=false").await;
    for name in ["trashed", "blocked", "_headers"] {
        user.write(&format!("up/{name}"), format!("# {name}"));
    }
    let (uploaded, _) = user.succeed("upload up/ --vault v --wait --json").await;
    let uploaded: Value = serde_json::from_str(&uploaded).unwrap();
    let field = |name: &str, field: &str| {
        let mut files = uploaded["files"].as_array().unwrap().iter();
        files.find(|file| file["name"] == name).unwrap()[field].as_str().unwrap().to_owned()
    };
    user.succeed("files trash v/trashed").await;
    user.succeed("block /cdn/n/v/blocked --reason test --wait").await;
    let blob = fleet.store(bytes(1, 9_000)).await;
    let (_, quilt) = fleet.store_quilt(&[("a", bytes(2, 9_000), "text/plain")]).await;
    let patch = quilt["storedQuiltBlobs"][0]["quiltPatchId"].as_str().unwrap();
    user.write("list.csv", format!("blob,{blob}\npatch,{patch}\n"));
    user.succeed("import list list.csv --vault v").await;

    assert!(user.run("download v/blob -o -").await.stdout == bytes(1, 9_000));
    for (file, cause) in [
        (field("trashed", "id").as_str(), "wcdn files restore"),
        ("v/patch", "stores it in a bundle"),
        ("v/_headers", "does not serve its _headers and _redirects"),
        ("v/blocked", "/blocked returned 451"),
    ] {
        let error = error_of(&user, &format!("download {file} -o -")).await;
        assert!(error.contains("(content.only)") && error.contains(cause), "{error}");
    }
}

#[tokio::test]
async fn signed_urls_are_created_only_when_needed() {
    for only in [None, Some(Only::Pinned), Some(Only::Names)] {
        let (mut fleet, _, user) = start(only).await;
        user.succeed("vaults create v --access public --batch=false").await;
        for name in ["a", "b", "c"] {
            user.write(&format!("up/{name}"), name);
        }
        user.succeed("upload up/ --vault v --wait").await;
        if only == Some(Only::Pinned) {
            assert!(
                error_of(&user, "download v/a").await.contains("with `wcdn cache pins create ")
            );
            continue;
        }
        user.succeed("export --vault v --to out").await;
        // A shutdown flushes the audit log, including its counts of repeated actions.
        fleet.stop_control_plane().await;
        fleet.start_control_plane().await;
        let (audit, _) = User::of(&fleet).succeed("audit").await;
        assert_eq!(audit.matches("link.create").count(), usize::from(only.is_some()), "{audit}");
    }
}

#[tokio::test]
async fn uploads_the_doctor_and_renewals_need_no_blob_urls() {
    let (mut fleet, uploader, user) = start(Some(Only::Names)).await;
    uploader.has_vault(json!({"name": "v", "epochs": 9, "renew": true})).await;
    user.write("a.txt", "text");
    let (summary, _) = user.succeed("upload a.txt --vault v --wait").await;
    let url = summary.split_once("URL: ").unwrap().1.lines().next().unwrap();
    assert_eq!(fleet.client.get(url).await.status, StatusCode::OK, "{summary}");

    // A deletable blob is renewed by fetching it and storing it again.
    let (content, url) = (bytes(1, 5_000), format!("{}/v1/blobs?epochs=20", fleet.publisher()));
    fleet.client.request(Method::PUT, &url).body(content.clone()).send().await;
    let blob = id_of(fleet.encoding, &content);
    user.succeed(&format!("doctor --blob={blob} --upload v")).await;
    user.write("list.csv", format!("blob,{blob}\n"));
    user.succeed("import list list.csv --vault v --renew").await;
    fleet.stop_control_plane().await;
    fleet.start_control_plane().await;
    let uploader = Uploader::of(&fleet);
    eventually("the blob is renewed", async || uploader.file("v%2Fblob").await["endEpoch"] == 43)
        .await;
}
