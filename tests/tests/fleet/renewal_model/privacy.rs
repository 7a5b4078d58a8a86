//! The second invariant: nothing is more public than before.

use std::collections::BTreeMap;

use wcdn_proto::BlobId;
use wcdn_tests::eventually;

use super::{
    clients::{Login, get_by_name, visit},
    deployment::{Deployment, File},
    expected::Expected,
};
use crate::support::walrus_contents::WalrusContents;

/// Checks that the edge rejects anonymous requests for private files, and serves no deleted file.
pub(super) async fn check_files(deployment: &Deployment, expected: &Expected, files: &[File]) {
    for file in files.iter().filter(|file| expected.is_private(file)) {
        let reply = get_by_name(deployment, &file.path()).await;
        assert_eq!(reply.status, 403, "{file:?}: {reply:?}");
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

/// Checks that Walrus has never had the plain text of a file that was never public.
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

/// The private files that Walrus has in plain text, because they were public once.
#[derive(Default)]
pub(super) struct PlainCopies {
    /// By file ID and version: the blob, and its end epoch when the file was first seen to be private.
    copies: BTreeMap<(String, u64), (BlobId, u32)>,
}

impl PlainCopies {
    /// Checks that no plain copy was bought again. Returns whether a renewal has encrypted one of the files.
    pub(super) fn check(
        &mut self,
        deployment: &Deployment,
        expected: &Expected,
        files: &[File],
    ) -> bool {
        let mut has_encrypted = false;
        for file in files.iter().filter(|file| expected.is_private(file)) {
            let Some((blob, end)) = file.blob.zip(deployment.end_epoch(file)) else { continue };
            let key = (file.id.clone(), file.version);
            if !file.is_encrypted {
                let (_, first_end) = *self.copies.entry(key).or_insert((blob, end));
                assert!(end <= first_end, "the plain text was renewed: {file:?}");
            } else if let Some((plain, first_end)) = self.copies.get(&key) {
                let end = deployment.simulator().end_epoch(plain);
                assert!(end <= Some(*first_end), "the former plain text was renewed: {file:?}");
                has_encrypted = true;
            }
        }
        has_encrypted
    }
}
