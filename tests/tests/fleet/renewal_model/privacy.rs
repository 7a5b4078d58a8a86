//! The second invariant: nothing is more public than before.

use wcdn_tests::eventually;

use super::{
    clients::{Login, get_by_name, visit},
    deployment::{Deployment, File},
    expected::Expected,
};
use crate::support::walrus_contents::WalrusContents;

/// Checks that the edge rejects anonymous requests for private files, and serves no deleted file.
pub(super) async fn check_files(deployment: &Deployment, expected: &Expected, files: &[File]) {
    for file in files {
        let is_protected = file.site().is_some_and(|site| expected.sites[site].is_protected);
        if is_protected || expected.private_vaults.contains(&file.vault) {
            let reply = get_by_name(deployment, &file.path()).await;
            assert_eq!(reply.status, 403, "{file:?}: {reply:?}");
        }
    }
    for path in &expected.deleted_files {
        let is_gone = async || {
            let status = get_by_name(deployment, path).await.status;
            status == 404 || status == 403
        };
        if expected.changed_files.contains(path) {
            eventually(&format!("the edge has dropped {path}"), is_gone).await;
        }
        assert!(is_gone().await, "the edge serves the deleted file {path}");
    }
}

/// Checks that every host of a protected site needs the password, and that the edge serves no removed deploy.
pub(super) async fn check_sites(deployment: &Deployment, expected: &Expected) {
    for (name, site) in &expected.sites {
        let status = async |deploy: Option<&str>, login| {
            visit(deployment, (name, deploy), "index.html", login).await.status
        };
        for id in &site.removed {
            assert_eq!(status(Some(id), Login::Password).await, 404, "deploy {id} of {name}");
        }
        if site.live.is_none() {
            assert_eq!(status(None, Login::Password).await, 404, "{name} has no live deploy");
        } else if site.is_protected {
            assert_eq!(status(None, Login::Anonymous).await, 401, "{name}");
        }
        for id in site.deploys.iter().map(|deploy| &deploy.id).filter(|_| site.is_protected) {
            assert_eq!(status(Some(id), Login::Anonymous).await, 401, "deploy {id} of {name}");
        }
    }
}

/// Checks that Walrus has never had the plain text of a protected site or of an encrypted vault.
pub(super) async fn check_walrus(
    deployment: &Deployment,
    expected: &Expected,
    walrus: &mut WalrusContents,
) {
    walrus.scan(&deployment.servers.fleet).await;
    assert!(walrus.contains(b"/* blog */"), "the scan finds plain text in a quilt");
    for (description, content) in &expected.secrets {
        assert!(!walrus.contains(content), "Walrus has {description} in plain text");
    }
}
