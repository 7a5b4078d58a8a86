//! Creating and listing keys with the CLI. The manual's examples cover their deletion.

use serde_json::{Value, json};
use wcdn_tests::Fleet;

use crate::cli_transfers::User;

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
