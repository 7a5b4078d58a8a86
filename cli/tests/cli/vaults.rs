//! Vaults: made, listed, changed, emptied and deleted.

use serde_json::json;
use wcdn_proto::pb::{admin::v1::MemberRole, edge::v1::RedisOutcome};

use super::{changes::applied, control_plane::ControlPlane, program::Shell};

/// One with two vaults: `photos` of a shop, and `site`.
async fn control_plane() -> (ControlPlane, Shell) {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let line = "vaults create photos --owner shop --epochs 10 --renew --max-bytes 50GiB -q";
    assert_eq!(shell.run(line).await.done(), "vlt_1\n");
    shell.run("vaults create site --tag web --batch=true --compress").await.done();
    (control_plane, shell)
}

#[tokio::test]
async fn the_reading_of_a_size_goes_to_standard_error() {
    let control_plane = ControlPlane::start().await;
    let ran = Shell::of(&control_plane).run("vaults create photos --max-bytes 500GB -q").await;
    assert_eq!((ran.code, ran.stdout.as_str()), (Some(0), "vlt_1\n"));
    assert_eq!(ran.stderr, "wcdn: read --max-bytes 500GB as 500 GiB (536870912000 bytes)\n");
}

#[tokio::test]
async fn vault_is_created_with_the_given_settings() {
    let (control_plane, shell) = control_plane().await;
    assert_eq!(
        control_plane.state().asked[0],
        "CreateVaultRequest { name: \"photos\", owner: \"shop\", tags: [], epochs: 10, renew: true, \
         max_bytes: 53687091200, batch: false, backend: \"\", \
         encrypted: false, access: Private, max_age_s: 0, site: false, compress: false, batch_delay_s: 0, \
         server_side_encryption: false, repack: None, no_renew: false, no_batch: false, \
         resize_images: false, allowed_referrers: [], hide_old_versions: false, strict_images: false, \
         show_old_versions: false, no_strict_images: false }"
    );
    let expected = json!({
        "id": "vlt_2", "name": "site", "owner": "ci", "tags": ["web"], "epochs": null,
        "renew": false, "maxBytes": null, "batch": true, "backend": null, "encrypted": false,
        "serverSideEncryption": false, "repack": false,
        "resizeImages": false, "strictImages": false, "allowedReferrers": [], "hideOldVersions": false,
        "access": "private", "maxAge": 0, "site": false, "compress": true, "files": 2, "bytes": 3 << 20,
        "createdAt": "2026-11-25T12:00:00.250Z", "createdBy": "ci",
    });
    assert_eq!(shell.run("vaults show site --json").await.json(), expected);
    let told = shell.run("vaults show photos").await.done();
    assert!(told.contains("\nsize            3 MiB (quota: 50 GiB)\n"), "{told}");
    assert!(told.contains("\nstorage epochs  10\n"), "{told}");
    assert!(!told.contains("keep warm"), "this control plane has no KeepWarmService: {told}");
}

#[tokio::test]
async fn referrers_are_set_shown_and_cleared() {
    let (_control_plane, shell) = control_plane().await;
    let line =
        "vaults create art --resize-images --strict-images --allowed-referrers a.test,b.test";
    let shown = shell.run(line).await.done();
    let lines = "\nimage resizing  yes\nstrict images   yes\nreferrers       a.test, b.test\n";
    assert!(shown.contains(lines), "{shown}");
    let cleared = shell.run("vaults update art --allowed-referrers any --json").await.json();
    assert_eq!(cleared["allowedReferrers"], json!([]));
}

#[tokio::test]
async fn batch_delay_is_set_shown_and_cleared() {
    let (_control_plane, shell) = control_plane().await;
    let shown = shell.run("vaults create backups --batch --batch-delay 5m").await.done();
    assert!(shown.contains("\nbatching        yes (delay: 5m)\n"), "{shown}");
    assert_eq!(shell.run("vaults update backups --renew --json").await.json()["batchDelay"], 300);
    let shown = shell.run("vaults update backups --batch-delay 0s").await.done();
    assert!(shown.contains("\nbatching        yes\n"), "{shown}");
}

#[tokio::test]
async fn vaults_are_listed_page_by_page() {
    let (control_plane, shell) = control_plane().await;
    let expected = "\
NAME    TENANT  FILES  SIZE   ID     ACCESS   TAGS
photos  shop    2      3 MiB  vlt_1  private
site    ci      2      3 MiB  vlt_2  private  web
";
    assert_eq!(shell.run("vaults").await.done(), expected);
    let printed = shell.run("vaults list --search O --owner shop --tag new --json").await.json();
    assert_eq!(printed["vaults"].as_array().map(Vec::len), Some(2));
    let asked = control_plane.state().asked.last().cloned().unwrap_or_default();
    assert!(
        asked.ends_with("query: \"O\", owner: \"shop\", tag: \"new\", exclude_sites: false }"),
        "{asked}"
    );
    control_plane.state().vaults.clear();
    let told = shell.run("vaults").await.done();
    assert_eq!(told, "no matching vaults are visible to this API key\n");
}

#[tokio::test]
async fn vault_update_keeps_omitted_fields() {
    let (control_plane, shell) = control_plane().await;
    let line = "vaults update photos --name pictures --renew=false --tag a --tag b -q";
    assert_eq!(shell.run(line).await.done(), "vlt_1\n");
    let vault = control_plane.state().vaults[0].clone();
    assert_eq!((vault.name.as_str(), vault.renew, vault.epochs), ("pictures", false, 10));
    assert_eq!(vault.tags, ["a", "b"]);
    assert!(
        shell.run("vaults update site --renew").await.done().contains("\ncompression     yes\n")
    );
    assert_eq!(
        shell.run("vaults update site --compress=false --json").await.json()["compress"],
        false
    );
    assert!(
        shell.run("vaults update site --repack").await.done().contains("\nrepacking       yes\n")
    );
    shell.run("vaults update vlt_1 --no-tags").await.done();
    assert!(control_plane.state().vaults[0].tags.is_empty());
}

#[tokio::test]
async fn name_access_is_set_and_propagation_is_awaited() {
    let (control_plane, shell) = control_plane().await;
    control_plane.tell(vec![applied("eu-west-1", 4_210, RedisOutcome::None)]);
    let line = "vaults update site --access key --max-age 5m --site --wait --verbose";
    let told = shell.run(line).await.done();
    for line in ["access          key", "max age         5m", "website         yes"] {
        assert!(told.contains(&format!("\n{line}\n")), "{told}");
    }
    let committed = "\nEdge update accepted (change chg_1, log position 1:42)\nEDGE ";
    assert!(told.contains(committed), "{told}");
    assert!(told.ends_with("\nApplied on 1 of 1 edge in 4.3 ms\n"), "{told}");
    let printed = shell.run("vaults update site --site=false --json").await.json();
    assert_eq!((&printed["maxAge"], &printed["site"]), (&json!(300), &json!(false)));
    let printed = shell.run("vaults update site --access private --json").await.json();
    assert_eq!(
        (&printed["access"], &printed["change"]["id"]),
        (&json!("private"), &json!("chg_1"))
    );
    let ran = shell.run("vaults update site --access everybody").await;
    assert_eq!(ran.code, Some(2), "{ran:?}");
    assert!(ran.stderr.contains("public, key, private"), "{ran:?}");
}

#[tokio::test]
async fn deleting_a_nonempty_vault_requires_deleting_its_files() {
    let (control_plane, shell) = control_plane().await;
    let told = shell.run("vaults rm photos").await.failed(1);
    assert!(told.contains("there are 2 files in it"), "{told}");
    let told = shell.run("vaults rm photos --files").await.done();
    let expected = "\
deleted vault \"photos\" and its 2 files
unencrypted content stays readable on Walrus until its storage expires
File deletion accepted; to check the edges, run: wcdn edges receipt chg_1
";
    assert_eq!(told, expected);
    let told = shell.run("vaults empty site --json").await.json();
    assert_eq!((&told["files"], &told["changes"][0]["id"]), (&json!(2), &json!("chg_1")));
    let told = shell.run("vaults rm site").await.done();
    assert_eq!(told, "deleted vault \"site\" and its 0 files\n");
    assert!(control_plane.state().vaults.is_empty());
    shell.run("vaults show site").await.failed(1);
}

#[tokio::test]
async fn re_adding_a_member_keeps_their_role() {
    let (control_plane, shell) = control_plane().await;
    let line = "members photos add bob --role contributor --until 2998-01-01 -q";
    for line in [line, "members photos add bob -q"] {
        shell.run(line).await.done();
        let member = control_plane.state().safe.members[0].clone();
        assert_eq!(member.role(), MemberRole::Contributor, "{line}");
        assert!(member.until_ms > 0, "{line}");
    }
    shell.run("members photos add bob --until never -q").await.done();
    assert_eq!(control_plane.state().safe.members[0].until_ms, 0);
}

#[tokio::test]
async fn reserved_names_are_listed_across_pages_and_released() {
    let (control_plane, shell) = control_plane().await;
    let expected = "\
NAME   TENANT  VAULT  RESERVED AT
old    shop    vlt_1  2026-11-25T12:00:00.250Z
older  shop    vlt_1  2026-11-25T12:00:00.250Z
";
    assert_eq!(shell.run("vaults reserved").await.done(), expected);
    let listed = shell.run("vaults reserved --owner shop --json").await.json();
    assert_eq!(listed["names"][1]["name"], "older");
    assert!(control_plane.state().asked.last().unwrap().contains("owner: \"shop\""));
    let released = shell.run("vaults release old older --json").await.json();
    assert_eq!(released, json!({"released": ["old", "older"]}));
    assert!(shell.run("vaults release site").await.failed(1).contains("is not reserved"));
}

#[tokio::test]
async fn leaving_a_vault_removes_the_callers_own_key() {
    let (control_plane, shell) = control_plane().await;
    shell.run("members photos leave").await.done();
    let request = control_plane.state().asked.last().cloned().unwrap();
    assert_eq!(request, "RemoveMemberRequest { vault: \"photos\", key: \"ci\" }");
}
