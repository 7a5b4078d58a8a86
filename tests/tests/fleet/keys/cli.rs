//! Creating and listing keys with the CLI. The manual's examples cover their deletion.

use serde_json::{Value, json};
use wcdn_tests::Fleet;

use crate::cli::transfers::User;

#[tokio::test]
async fn a_role_and_a_site_become_scopes_and_a_listed_restriction() {
    let fleet = Fleet::single(|topology| topology.control_plane = true).await;
    let user = User::of(&fleet);
    user.succeed("sites create blog").await;
    let (created, _) =
        user.succeed("keys create ci --role ci --scope cache:purge --site blog --json").await;
    let created: Value = serde_json::from_str(&created).unwrap();
    assert_eq!(created["about"]["scopes"], json!(["cache:purge", "sites:deploy"]));
    assert_eq!(created["about"]["vaults"], json!(["site-blog"]));
    assert!(!user.run("keys create typo --role ci --site blgo").await.status.success());

    user.succeed("tenants create acme").await;
    user.succeed("keys create ann --role viewer --owner acme").await;
    let (list, _) = user.succeed("keys list").await;
    assert!(list.contains("vault site-blog") && list.contains("tenant acme"), "{list}");
    let (quiet, _) = user.succeed("keys list -q").await;
    assert!(!quiet.contains("acme"), "{quiet}");

    let id = created["about"]["id"].as_str().unwrap();
    let (audit, _) = user.succeed("audit list --action key.create").await;
    assert!(audit.contains(" ci\n") && !audit.contains(id), "{audit}");
    let (quiet, _) = user.succeed("audit list --action key.create -q").await;
    assert!(quiet.contains(id), "{quiet}");
}

#[tokio::test]
async fn surprising_or_invalid_flags_are_explained() {
    let fleet = Fleet::single(|topology| topology.control_plane = true).await;
    let user = User::of(&fleet);
    user.succeed("vaults create photos").await;
    let (_, notes) = user.succeed("keys create ci --role ci --vault photos --owner acme").await;
    assert!(notes.contains("all vaults of acme, plus photos"), "{notes}");
    assert!(notes.contains("--scope files:upload"), "{notes}");

    let (key, _) = user.succeed("keys create ann --role developer -q").await;
    let ann = User::at(fleet.cluster.control_plane().unwrap().grpc, key.trim());
    ann.succeed("cache hooks create cms").await;
    user.succeed("keys create bob --role developer").await;
    let (preview, _) = user.succeed("keys delete ann --transfer-to bob --dry-run").await;
    assert!(preview.contains("hooks delete cms\n    wcdn cache hooks create cms\n"), "{preview}");

    for (command, start) in [
        ("keys create x", "wcdn: --role or --scope is required"),
        ("keys delete ann --transfer-to ci", "wcdn: --transfer-to is \"ci\""),
        ("keys transfer ann --to ci", "wcdn: --to is \"ci\""),
    ] {
        let output = user.run(command).await;
        let error = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(2), "{error}");
        assert!(error.starts_with(start) && error.ends_with("(INVALID_REQUEST)\n"), "{error}");
    }
}
