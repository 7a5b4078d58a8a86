//! Files: listed, shown, changed, moved out of the way; and purged by what they have in common.

use serde_json::json;
use wcdn_proto::pb::{
    admin::v1::{BlockedId, File, KeySettings, Vault},
    edge::v1::RedisOutcome,
};

use super::{
    changes::applied,
    control_plane::{ControlPlane, file},
    program::{Shell, id},
};

async fn control_plane() -> (ControlPlane, Shell) {
    let control_plane = ControlPlane::start().await;
    control_plane.state().shelf.files = vec![
        file(1, "photos", "cat.png", 3 << 20),
        file(2, "photos", "dog.png", 10),
        file(3, "site", "index.html", 0),
    ];
    let shell = Shell::of(&control_plane);
    (control_plane, shell)
}

fn last_asked(control_plane: &ControlPlane) -> String {
    control_plane.state().asked.last().cloned().unwrap_or_default()
}

#[tokio::test]
async fn files_are_listed_page_by_page() {
    let (control_plane, shell) = control_plane().await;
    let expected = format!(
        "\
photos/cat.png   3 MiB  received  2026-11-25T12:00:00.250Z  fil_1  {}
photos/dog.png   10 B   received  2026-11-25T12:00:00.250Z  fil_2  {}
site/index.html  0 B    received  2026-11-25T12:00:00.250Z  fil_3  {}
",
        id(1),
        id(2),
        id(3)
    );
    assert_eq!(shell.run("files -q").await.done(), expected);
    let told = shell.run("files list --limit 2").await.done();
    assert!(told.ends_with("\nmore files match; raise --limit to list them\n"), "{told}");
    let line = "files --vault photos --prefix c --search CAT --tag new --trashed --blob abc --json";
    assert_eq!(shell.run(line).await.json(), json!({ "files": [] }));
    let asked = last_asked(&control_plane);
    let expected = "vault: \"photos\", prefix: \"c\", query: \"CAT\", tag: \"new\", trashed: true, content_id: \"abc\", ids: [], expires_before: 0, exclude_sites: false }";
    assert!(asked.ends_with(expected), "{asked}");
}

#[tokio::test]
async fn a_file_is_shown_with_where_it_is_served_from() {
    let (_control_plane, shell) = control_plane().await;
    let printed = shell.run("files show photos/cat.png --json").await.json();
    let url = format!("https://eu.example/cdn/{}", id(1));
    let expected = json!({
        "id": "fil_1", "vaultId": "vlt_1", "vault": "photos", "name": "cat.png", "tags": [],
        "metadata": {}, "version": 1, "blobId": id(1), "status": "received", "problem": null,
        "nextTryAt": null,
        "size": 3 << 20, "contentType": "image/png", "cid": null,
        "urls": { "eu": url }, "served": [],
        "urlsByName": { "eu": "https://eu.example/cdn/n/photos/cat.png" },
        "endEpoch": null, "endsAt": null, "costFrost": 0, "publisher": null,
        "uploadedAt": "2026-11-25T12:00:00.250Z", "uploadedBy": "ci", "versions": 1,
        "createdAt": "2026-11-25T12:00:00.250Z", "changedAt": "2026-11-25T12:00:00.250Z",
        "trashedAt": null, "siteUrl": null,
    });
    assert_eq!(printed, expected);
    let told = shell.run("files show fil_1").await.done();
    assert!(told.contains(&format!("\neu              {url}\n")), "{told}");
    let by_name = "\nnamed URL       https://eu.example/cdn/n/photos/cat.png\n";
    assert!(told.contains(by_name), "{told}");
    shell.run("files show fil_7").await.failed(1);
}

#[tokio::test]
async fn a_blocked_file_is_not_shown_as_served() {
    let (control_plane, shell) = control_plane().await;
    let block = |byte: u8| BlockedId { id: id(byte), ..BlockedId::default() };
    let line = "\nserved in       0 of 1 region: the content is blocked, so edges return 451\n";
    let json = shell.run("files show fil_1 --json").await.json();
    control_plane.state().blocks = vec![block(1)];
    let key = |scope: &str| KeySettings { scopes: vec![scope.into()], ..KeySettings::default() };
    control_plane.state().caller = Some(key("files:read"));
    assert!(!shell.run("files show fil_1").await.done().contains("blocked"));
    control_plane.state().caller = Some(key("*"));
    assert!(shell.run("files show fil_1").await.done().contains(line));
    assert!(!shell.run("files show fil_2").await.done().contains("blocked"));
    assert_eq!(shell.run("files show fil_1 --json").await.json(), json);
    // The block is not on the first page.
    control_plane.state().blocks = vec![block(8), block(9), block(1)];
    assert!(shell.run("files show fil_1").await.done().contains(line));
}

#[tokio::test]
async fn a_private_file_explains_who_serves_its_blob_urls() {
    let (_control_plane, shell) = control_plane().await;
    shell.run("vaults create photos --access private -q").await.done();
    let shown = shell.run("files show fil_1").await.done();
    assert!(shown.contains("your edges refuse it if you stored it first\n"), "{shown}");
    assert!(!shown.contains("\neu "), "{shown}");
}

#[tokio::test]
async fn a_signed_url_for_a_public_vault_has_a_warning_and_no_expiry() {
    let (control_plane, shell) = control_plane().await;
    control_plane.state().signs_urls = true;
    assert!(shell.run("link photos/cat.png").await.done().contains("expires at"));
    let ran = shell.run("link public/cat.png").await;
    assert!(ran.code == Some(0) && ran.stdout.contains("does not expire"), "{ran:?}");
    assert!(ran.stderr.contains("wcdn: warning: vault public is public, so"), "{ran:?}");
    let ran = shell.run("link public/cat.png --json").await;
    let link: serde_json::Value = serde_json::from_str(&ran.stdout).unwrap();
    assert!(link["public"] == true && link["until"].is_null(), "{link}");
}

#[tokio::test]
async fn file_that_needs_an_operator_is_flagged() {
    let (control_plane, shell) = control_plane().await;
    control_plane.state().shelf.files[0].current.as_mut().unwrap().needs_operator = true;
    let told = shell.run("files show fil_1").await.done();
    assert!(told.contains("\nneeds operator  yes\n"), "{told}");
    assert_eq!(shell.run("files show fil_1 --json").await.json()["needsOperator"], true);
    assert_eq!(shell.run("files show fil_2 --json").await.json().get("needsOperator"), None);
}

#[tokio::test]
async fn file_versions_can_be_listed_and_switched() {
    let (control_plane, shell) = control_plane().await;
    control_plane.state().shelf.files[0].versions = 2;
    let told = shell.run("files versions photos/cat.png -q").await.done();
    let numbers: Vec<&str> = told.lines().filter_map(|line| line.split("  ").next()).collect();
    assert_eq!(numbers, ["2", "1 (current)"]);
    let printed = shell.run("files use photos/cat.png 2 --json").await.json();
    assert_eq!((&printed["version"], &printed["versions"]), (&json!(2), &json!(2)));
}

#[tokio::test]
async fn a_file_moves_to_another_vault_under_the_same_name_or_another() {
    let (control_plane, shell) = control_plane().await;
    let told = shell.run("files mv photos/cat.png archive/2026/cat.png -q").await.done();
    assert_eq!(told, "fil_1\n");
    assert_eq!(
        last_asked(&control_plane),
        "UpdateFileRequest { file: \"photos/cat.png\", revision: 0, name: Some(\"2026/cat.png\"), \
         vault: Some(\"archive\"), tags: None, metadata: None, force: false, renew: None }"
    );
    shell.run("files mv fil_2 archive/").await.done();
    let moved = control_plane.state().shelf.files[1].clone();
    assert_eq!((moved.vault.as_str(), moved.name.as_str()), ("archive", "dog.png"));
    let ran = shell.run("files mv fil_2 dog.png").await;
    assert_eq!(ran.code, Some(2), "no vault: {ran:?}");
}

#[tokio::test]
async fn file_move_with_wait_prints_the_receipt_from_the_edges() {
    let (control_plane, shell) = control_plane().await;
    control_plane.tell(vec![applied("eu-west-1", 4_210, RedisOutcome::None)]);
    let told = shell.run("files mv fil_1 photos/2026/cat.png --wait --verbose").await.done();
    assert!(told.starts_with("id              fil_1\n"), "{told}");
    let committed = "\nEdge update accepted (change chg_1, log position 1:42)\nEDGE ";
    assert!(told.contains(committed), "{told}");
    assert!(told.ends_with("\nApplied on 1 of 1 edge in 4.3 ms\n"), "{told}");
    let printed = shell.run("files use fil_2 1 --json").await.json();
    assert_eq!((&printed["id"], &printed["change"]["id"]), (&json!("fil_2"), &json!("chg_1")));
    let receipt = shell.run("files use fil_2 1 --json --wait").await.json();
    assert_eq!((&receipt["change"]["id"], &receipt["complete"]), (&json!("chg_1"), &json!(true)));
    assert_eq!(shell.run("files use fil_2 1 --quiet --wait").await.done(), "fil_2\n");
}

#[tokio::test]
async fn tag_edits_never_overwrite_a_concurrent_change() {
    let (control_plane, shell) = control_plane().await;
    let tagged =
        File { tags: vec!["old".into(), "kept".into()], ..file(1, "photos", "cat.png", 1) };
    control_plane.state().shelf.files = vec![tagged];
    control_plane.state().rivals = 1;
    shell.run("files tag fil_1 new kept --remove old -q").await.done();
    let state = control_plane.state();
    assert_eq!(state.shelf.files[0].tags, ["kept", "new"]);
    let revisions = ["revision: 1,", "revision: 2,"];
    assert!(state.asked.iter().zip(revisions).all(|(asked, revision)| asked.contains(revision)));
    assert_eq!(state.asked.len(), 2);
}

#[tokio::test]
async fn bulk_file_command_continues_after_a_failure() {
    let (control_plane, shell) = control_plane().await;
    let ran = shell.run("files trash photos/cat.png fil_7").await;
    assert_eq!(ran.code, Some(1));
    assert_eq!(ran.stdout, "1 file moved to the trash; to undo, run `wcdn files restore fil_1`\n");
    let expected = "\
wcdn: fil_7: there is no file \"fil_7\"
wcdn: 1 of 2 files could not be moved to the trash
";
    assert_eq!(ran.stderr, expected);
    assert_eq!(shell.run("files --trashed -q").await.done().lines().count(), 1);
    let printed = shell.run("files restore fil_1 --json").await.json();
    let result = json!({ "file": "fil_1", "id": "fil_1", "problem": null });
    assert_eq!(printed, json!({ "results": [result] }));
    assert!(control_plane.state().shelf.files.iter().all(|file| file.trashed_at_ms == 0));
}

#[tokio::test]
async fn deleted_files_are_proven_to_be_gone_from_every_edge() {
    let (control_plane, shell) = control_plane().await;
    control_plane.tell(vec![applied("eu-west-1", 4_210, RedisOutcome::Removed)]);
    let told = shell.run("files rm photos/cat.png fil_2 --wait --verbose").await.done();
    assert!(
        told.starts_with("File deletion accepted (change chg_1, log position 1:42)\nEDGE "),
        "{told}"
    );
    assert!(told.ends_with("\nApplied on 1 of 1 edge in 4.3 ms\n"), "{told}");
    let printed = shell.run("files rm fil_3 --json").await.json();
    assert_eq!(
        (&printed["results"][0]["id"], &printed["change"]["id"]),
        (&json!("fil_3"), &json!("chg_1"))
    );
    assert!(control_plane.state().shelf.files.is_empty());
}

#[tokio::test]
async fn files_are_purged_by_selector() {
    let (control_plane, shell) = control_plane().await;
    let told = shell.run("purge --vault photos --pattern *.png --owner shop").await.done();
    assert_eq!(
        told,
        "Purge of 3 IDs accepted; to check the edges, run: wcdn edges receipt chg_1\n"
    );
    let selector = "FileSelector { vault: \"photos\", owner: \"shop\", tag: \"\", prefix: \"\", \
                    pattern: \"*.png\" }";
    let asked = last_asked(&control_plane);
    let flags = "dry_run: false, all_vaults: false, all_files: false";
    assert!(asked.ends_with(&format!("files: Some({selector}), {flags} }}")), "{asked}");
    let told = shell.run("purge --tag summer --dry-run --force").await.done();
    assert_eq!(told, "3 blobs would be purged from every edge\n");
    assert!(
        last_asked(&control_plane).ends_with("dry_run: true, all_vaults: true, all_files: false }")
    );
    for other in [id(1), "--all".to_owned()] {
        let ran = shell.run(&format!("purge {other} --prefix 2026/")).await;
        assert_eq!(ran.code, Some(2), "{ran:?}");
    }
}

#[tokio::test]
async fn a_block_explains_why_it_has_more_ids_than_were_given() {
    let (_control_plane, shell) = control_plane().await;
    let line = "block https://eu.example/cdn/n/photos/cat.png";

    let printed = shell.run(line).await.done();

    assert!(printed.starts_with("Block of 2 IDs accepted"), "{printed}");
    assert!(printed.contains("\nnote: this covers every ID of the content;"), "{printed}");
    assert_eq!(shell.run(&format!("{line} -q")).await.done(), "chg_1\n");
    assert_eq!(shell.run(&format!("{line} --json")).await.json()["change"]["ids"], 2);
}

#[tokio::test]
async fn expiring_files_are_marked_if_their_vault_renews() {
    let (control_plane, shell) = control_plane().await;
    control_plane.state().shelf.files[0].current.as_mut().unwrap().ends_at_ms = 1;
    for renew in [false, true] {
        let vault = Vault { id: "vlt_1".to_owned(), renew, ..Vault::default() };
        control_plane.state().vaults = vec![vault];
        let table = shell.run("files list --expires-within 30d").await.done();
        assert_eq!(table.contains("(renews)"), renew, "{table}");
    }
    assert!(!shell.run("files list --expires-within 30d -q").await.done().contains("renews"));
}
