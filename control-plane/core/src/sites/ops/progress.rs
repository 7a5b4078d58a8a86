//! The storage state of a deploy's files.

use wcdn_store::{
    now_ms,
    publishing::batch_hints::BatchHint,
    sites::model::{Deploy, DeployProgress, Site},
};

use crate::{records::Records, refusal::Refusal, sites::SiteHosting};

/// Counts a deploy's files by their storage state.
pub(super) async fn progress(
    records: &Records,
    sites: &SiteHosting,
    site: &Site,
    deploy: &mut Deploy,
) -> Result<DeployProgress, Refusal> {
    let count = records.store.in_time(records.store.deploy_progress(site, &deploy.id));
    let mut progress = records.store.in_turn(site.vault.owner_key(), count).await?;
    if progress.missing == 0 && progress.last_unbatched_ms > 0 {
        records.store.hint_batch(&site.vault.id, BatchHint::Last, progress.last_unbatched_ms).await;
    }
    if deploy.is_cost_pending && progress.storing + progress.failed == 0 {
        records.store.in_time(records.store.settle_deploy_cost(site, deploy)).await?;
    }
    save_progress(records, sites, site, deploy, &progress).await;
    // Files are marked as expired with a delay. An estimated epoch must not reject files that may still be stored.
    let confirmed_epoch = sites.committees.confirmed_epoch().unwrap_or(0);
    if (1..=confirmed_epoch).contains(&progress.end_epoch) {
        progress.missing = progress.missing.max(1);
    }
    Ok(progress)
}

/// Stores a count for listings. After a failure, the next listing counts again.
pub(super) async fn save_progress(
    records: &Records,
    sites: &SiteHosting,
    site: &Site,
    deploy: &Deploy,
    progress: &DeployProgress,
) {
    let save = records.store.save_deploy_progress(
        site,
        deploy,
        progress,
        sites.committees.epoch(),
        now_ms(),
    );
    if let Err(error) = save.await {
        tracing::debug!(deploy = deploy.id, %error, "cannot store the file count of a deploy");
    }
}

/// Returns whether every edge can serve the files that are on their way to Walrus.
pub(super) fn is_servable(sites: &SiteHosting, progress: &DeployProgress) -> bool {
    [progress.missing, progress.unserved, progress.failed] == [0; 3]
        && sites.nodes.sessions.all_serve_pending_files()
}

/// Returns whether Walrus has every file.
pub(super) fn is_stored(progress: &DeployProgress) -> bool {
    [progress.missing, progress.storing, progress.failed] == [0; 3]
}
