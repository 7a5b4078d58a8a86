//! Creating, listing and rotating keys with the CLI. The manual's examples cover their deletion.

use std::{fs, io, os::unix::fs::PermissionsExt as _, process::Stdio};

use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_tests::{Fleet, program::program};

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
    user.succeed("tenants create acme").await;
    let (_, notes) = user.succeed("keys create ci --role ci --vault photos --owner acme").await;
    assert!(notes.contains("all vaults of acme, plus photos"), "{notes}");
    assert!(notes.contains("--scope files:upload"), "{notes}");

    let (key, _) = user.succeed("keys create ann --role developer --all-tenants -q").await;
    let ann = User::at(fleet.cluster.control_plane().unwrap().grpc, key.trim());
    ann.succeed("cache hooks create cms").await;
    user.succeed("keys create bob --role developer --all-tenants").await;
    let (preview, _) = user.succeed("keys delete ann --transfer-to bob --dry-run").await;
    assert!(preview.contains("hooks delete cms\n    wcdn cache hooks create cms\n"), "{preview}");

    for (command, start) in [
        ("keys create x", "wcdn: --role or --scope is required"),
        ("keys create x --role ci --tenant acmee", "wcdn: --tenant refers to the unknown tenant"),
        ("keys create x --role ci --tenant=", "wcdn: --tenant is empty; specify the tenant"),
        ("keys update bob --tenant acmee", "wcdn: --tenant refers to the unknown tenant"),
        ("keys delete ann --transfer-to ci", "wcdn: --transfer-to is \"ci\""),
        ("keys transfer ann --to ci", "wcdn: --to is \"ci\""),
    ] {
        let output = user.run(command).await;
        let error = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(2), "{error}");
        assert!(error.starts_with(start) && error.ends_with("(INVALID_REQUEST)\n"), "{error}");
    }
}

#[tokio::test]
async fn rotating_your_own_key_keeps_the_login_and_never_loses_the_secret() {
    let fleet = Fleet::single(|topology| topology.control_plane = true).await;
    let grpc = fleet.cluster.control_plane().unwrap().grpc;
    let (first, _) =
        User::of(&fleet).succeed("keys create ann --scope keys:admin --all-tenants -q").await;
    let ann = User::at(grpc, first.trim());
    ann.succeed(&format!("login http://{grpc}")).await;
    let run_logged_in = async |line: &str, stdout: Stdio| {
        let mut command = Command::new(program("wcdn"));
        command.args(line.split(' ')).env_clear();
        command.env("HOME", ann.home.path()).env("TMPDIR", ann.home.path());
        let child = command.stdout(stdout).stderr(Stdio::piped()).spawn().unwrap();
        let output = child.wait_with_output().await.unwrap();
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    };

    // The second run stands for a retry after a lost response: WCDN_API_KEY still has the replaced secret.
    let rotate = format!("keys rotate ann --grace 0s -q --idempotency-token {:032x}", 7);
    let (second, notes) = ann.succeed(&rotate).await;
    assert!(notes.contains("saved the new secret in profile \"default\""), "{notes}");
    assert!(ann.succeed(&rotate).await.0 == second);
    assert_eq!(run_logged_in("whoami", Stdio::null()).await.0, Some(0));

    let (reader, closed) = io::pipe().unwrap();
    drop(reader);
    let (code, error) = run_logged_in("keys rotate ann --grace 0s", closed.into()).await;
    assert_eq!(code, Some(1), "{error}");
    let (_, path) = error.trim_end().rsplit_once("so it was saved in ").unwrap();
    assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
    let third = fs::read_to_string(path).unwrap();
    assert!(!error.contains(third.trim()));
    assert_eq!(fleet.operator().why_refused(third.trim()).await, "");
    assert_eq!(fleet.operator().why_refused(second.trim()).await, "API_KEY_ROTATED");
    assert_eq!(run_logged_in("whoami", Stdio::null()).await.0, Some(0));
}
