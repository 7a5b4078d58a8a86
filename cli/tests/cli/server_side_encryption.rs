//! Server-side encryption: the vault flag, key export and notices.

use wcdn_proto::pb::admin::v1::{VaultAccess, Version, VersionPart, VersionState};

use super::{
    control_plane::{ControlPlane, file},
    program::{Shell, id},
};

/// Starts a control plane with the public, encrypted vault `docs` and its file `a.txt`.
async fn start() -> (ControlPlane, Shell) {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.create_public_vault("docs").await;
    let mut encrypted = file(1, "docs", "a.txt", 5);
    encrypted.current.get_or_insert_default().server_side_encryption = true;
    control_plane.state().shelf.files = vec![encrypted];
    control_plane.state().vaults[0].server_side_encryption = true;
    control_plane.state().vaults[0].plain_text_files = Some(2);
    (control_plane, shell)
}

#[tokio::test]
async fn command_fails_if_the_control_plane_ignores_the_setting() {
    let (control_plane, shell) = start().await;
    for verb in ["create", "update"] {
        let error =
            shell.run(&format!("vaults {verb} new --server-side-encryption")).await.failed(1);
        assert!(error.contains("is NOT encrypted"), "{error}");
    }
    assert_eq!(control_plane.state().vaults[1].access(), VaultAccess::Private);
}

#[tokio::test]
async fn commands_report_what_encryption_does_not_protect() {
    let (_control_plane, shell) = start().await;
    for (line, notice) in [
        ("vaults update docs --server-side-encryption", "2 files will remain in plain text"),
        (
            "vaults update docs --access public",
            "all 2 existing files by name, because edges decrypt",
        ),
        ("export --vault docs", "rejects those rows"),
        ("files trash fil_1", "keep their keys in the trash"),
        ("files rm fil_1 --yes", "wrapped keys stay in database backups"),
    ] {
        let result = shell.run(line).await;
        assert_eq!(result.code, Some(0), "{line}: {}", result.stderr);
        assert!(result.stderr.contains(notice), "{line}: {}", result.stderr);
    }
}

#[tokio::test]
async fn exported_key_is_an_age_identity_file() {
    let (_control_plane, shell) = start().await;
    assert_eq!(
        shell.run("files export-key docs/a.txt --version 2").await.done(),
        format!(
            "# file: docs/a.txt, version 2\n# blob ID: {0}\n# aggregator path: /v1/blobs/{0}\n\
             # valid until an unknown date, when this copy on Walrus expires\n\
             # a renewal can change the path; export the key again after each one\n\
             AGE-SECRET-KEY-1X\n",
            id(1)
        )
    );
    assert_eq!(shell.run("files export-key fil_1 --json").await.json()["version"], 1);
}

#[tokio::test]
async fn exported_key_lists_the_parts_of_a_certified_split_file() {
    let (control_plane, shell) = start().await;
    let part = |n| VersionPart { blob_id: id(n), ..Default::default() };
    let paths = [2, 3].map(|n| format!("# aggregator path: /v1/blobs/{}\n", id(n))).concat();
    for (state, expected) in
        [(VersionState::Storing, "not on Walrus yet"), (VersionState::Certified, paths.as_str())]
    {
        let parts = vec![part(2), part(3)];
        let version = Version { split: true, parts, state: state.into(), ..Default::default() };
        control_plane.state().shelf.files[0].current = Some(version);
        let key = shell.run("files export-key fil_1").await.done();
        assert!(key.contains(expected), "{key}");
    }
}
