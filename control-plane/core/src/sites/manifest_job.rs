//! The job that stores the manifests of live deploys, so that requests only read them.

use std::time::Duration;

use futures_util::FutureExt as _;
use tokio::task::spawn_blocking;
use wcdn_store::{Store, jobs::FencingToken, sites::stored_manifests::StoredManifest};

use super::manifests::edge_turn;
use crate::jobs::{Job, JobError, Jobs, record_item, report_backlog};

/// Interval between passes. Each reads a few index entries per site.
const INTERVAL: Duration = Duration::from_secs(30);

/// Adds the job, which runs on one control plane at a time.
pub fn add_jobs(store: &Store, jobs: &Jobs) {
    let store = store.clone();
    jobs.add_singleton("manifests", move |fence, leased| {
        let job = Job::new("store-manifests", store.clone(), move |store| {
            store_manifests(store, fence).boxed()
        });
        leased.add(job.every(INTERVAL));
    });
}

async fn store_manifests(store: &Store, fence: FencingToken) -> Result<(), JobError> {
    // Pruning first keeps a site at two copies.
    store.prune_manifests(fence).await?;
    let mut ids = store.in_time(store.unstored_manifests()).await?;
    while let Some(id) = ids.pop() {
        report_backlog(ids.len() as u64 + 1);
        // A failed write ends the pass, so that a full disk does not cost a build of every manifest.
        if let Some(manifest) = record_item(&id, build(store, &id).await).flatten() {
            store.save_manifest(&manifest, fence).await?;
        }
    }
    report_backlog(0);
    Ok(())
}

/// Returns `None` if the deploy has been deleted.
async fn build(store: &Store, id: &str) -> Result<Option<StoredManifest>, JobError> {
    let turn = edge_turn(store, id).await?;
    let found = store.in_turn(turn, store.in_time(store.manifest(id))).await?;
    let Some(manifest) = found else { return Ok(None) };
    let id = id.to_owned();
    Ok(Some(spawn_blocking(move || StoredManifest::new(id, manifest)).await??))
}

#[cfg(test)]
mod tests {
    use wcdn_store::{
        sites::model::{NewDeploy, Switch, SwitchKind},
        vaults::model::{Vault, VaultId},
    };

    use super::*;
    use crate::{
        sites::manifests::ManifestCache,
        testing::{Backend, StoreExt as _, add_vault, author, on_both},
    };

    on_both!(a_request_reads_the_copy_and_builds_only_without_a_usable_one);

    const REDIRECTS: &[u8] = b"/old /new";

    /// Creates a site with a live deploy, and returns the ID of its manifest.
    async fn deploy(store: &Store) -> String {
        let author = author("test");
        let other = add_vault(store, "other").await;
        let other = store.vault(other.as_str()).await.unwrap().unwrap();
        let vault = Vault { id: VaultId::new(1), name: "site-www".to_owned(), ..other };
        let site = store.add_site("www", &vault, &author).await.unwrap().unwrap();
        let new = NewDeploy {
            files: Vec::new(),
            redirects: REDIRECTS.to_vec(),
            headers: Vec::new(),
            has_passwords: false,
            message: String::new(),
            is_preview: false,
            branch: String::new(),
            review: Default::default(),
        };
        let deploy = store.add_deploy(&site, &new, &author).await.unwrap().unwrap();
        let switch = Some(Switch { replaces: "", kind: SwitchKind::Publish });
        let published = store.publish_deploy(&site, &deploy, switch, 2, &author).await;
        published.unwrap().unwrap().0.live_route().unwrap().manifest
    }

    async fn a_request_reads_the_copy_and_builds_only_without_a_usable_one(on: Backend) {
        let (_fresh, store) = on.store().await;
        let id = deploy(&store).await;
        let assert_loads = async || {
            let pages = ManifestCache::new().pages(&store, &id).await.unwrap();
            assert_eq!(pages[0].redirects, REDIRECTS);
        };
        let take = async || store.take_job("manifests", "test", Duration::ZERO).await.unwrap();
        let lost = take().await.unwrap();
        let fence = take().await.unwrap();
        assert!(store_manifests(&store, lost).await.is_err());
        assert_loads().await;

        store_manifests(&store, fence).await.unwrap();
        store.run("ALTER TABLE deploy_files RENAME TO hidden").await;
        assert!(store.manifest(&id).await.is_err());
        assert_loads().await;

        store.run("ALTER TABLE hidden RENAME TO deploy_files").await;
        store.run("UPDATE site_manifests SET gzip = SUBSTR(gzip, 2)").await;
        assert_loads().await;
    }
}
