//! API keys: what they may do, as it is said on a command line.

use serde_json::json;

use super::{control_plane::ControlPlane, program::Shell};

#[tokio::test]
async fn key_update_keeps_omitted_fields() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let line =
        "keys create web --scope files:upload --vault photos --max-file 1GiB --max-bytes 50GiB";
    assert!(shell.run(line).await.done().starts_with("wcdn_4f8k2m9q1r_text\n"));
    let told = shell.run("keys set web --max-file 5MiB").await.done();
    for line in [
        "\nscopes          files:upload\n",
        "\nvaults          photos\n",
        "\nmax file size   5 MiB\n",
        "\nuploaded        3 MiB (quota: 50 GiB)\n",
    ] {
        assert!(told.contains(line), "{line:?} is not in {told}");
    }
    let quiet = shell.run("keys show web -q").await.done();
    assert!(quiet.contains("\nlargest file    5 MiB\n"), "scripts keep the old labels: {quiet}");
    // Another vault may be called so by now.
    let settings = control_plane.state().keys[0].settings.clone().unwrap_or_default();
    assert_eq!(settings.vaults, ["vlt_1"]);
    assert_eq!((settings.max_file, settings.max_bytes), (5 << 20, 50 << 30));
    let shown = shell.run("keys show web --json").await.json();
    assert_eq!((&shown["vaults"], &shown["maxFile"]), (&json!(["photos"]), &json!(5 << 20)));
}

#[tokio::test]
async fn s3_credentials_are_printed_as_json_or_as_client_settings() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let expected = json!({
        "accessKeyId": "web", "secretAccessKey": "example", "endpoint": "http://127.0.0.1:4550", "region": "auto",
    });
    assert_eq!(shell.run("keys s3 web --json").await.json(), expected);
    let settings = shell.run("keys s3 web").await.done();
    for lines in [
        "[profile wcdn]\naws_access_key_id = web\naws_secret_access_key = example\n\
         endpoint_url = http://127.0.0.1:4550\nregion = auto\n",
        "acl = bucket-owner-full-control\nbucket_acl = private\n\
         env_auth = false\naccess_key_id = web\nsecret_access_key = example\nendpoint = http://127.0.0.1:4550\n",
    ] {
        assert!(settings.contains(lines), "{settings}");
    }
}

#[tokio::test]
async fn an_owners_key_shows_that_it_covers_all_their_vaults() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.run("keys create web --scope files:read --owner acme").await.done();
    assert!(shell.run("keys show web").await.done().contains("all vaults of the tenants below"));
    assert!(shell.run("keys show web -q").await.done().contains("\nvaults          -\n"));
}

#[tokio::test]
async fn an_older_control_plane_revokes_a_key_but_never_for_a_dry_run_or_transfer() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.run("keys create web --role viewer --tenant acme").await.done();
    for (flags, keys_left) in [("--dry-run", 1), ("--transfer-to ci", 1), ("--yes", 0)] {
        shell.run(&format!("keys delete web {flags}")).await;
        assert_eq!(control_plane.state().keys.len(), keys_left, "{flags}");
    }
}
