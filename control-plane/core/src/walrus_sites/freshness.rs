//! Version checks for edges that find a file's blob missing.
//!
//! `site-builder` deletes the blobs of the previous version right after an update, which can be before the next poll.
//! Any viewer can cause a check, so all waiting sites share one call, and checks have their own share of the rate limit.
//!
//! A check does not read the site. It wakes the poller, which still waits for the version to settle. Otherwise a viewer
//! could make the control plane store the state between two transactions of an update.

use std::{collections::BTreeSet, mem, sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use tokio::{
    sync::{Notify, watch},
    time::timeout,
};
use wcdn_proto::{
    ObjectId,
    pb::edge::v1::{
        CheckWalrusSiteRequest, CheckWalrusSiteResponse, WalrusSiteFreshness as Freshness,
    },
};

use super::{WalrusSites, error::SiteError, full_nodes::Priority, plan::Snapshot, poller};
use crate::{
    jobs::{Job, Jobs, record_item},
    refusal::Refusal,
};

/// How long a request waits for its batch. It is shorter than the edges' timeout.
const CHECK_TIMEOUT: Duration = Duration::from_secs(8);

/// Minimum interval between two batches.
const BATCH_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(super) struct FreshnessChecks {
    /// The batch that has not started yet. An earlier one may have read the chain before the blob was deleted.
    next: Mutex<Batch>,
    requested: Notify,
    /// The sites that the latest check found changed. The poller reads this if it runs in the same process.
    pub(super) changed: watch::Sender<Vec<ObjectId>>,
}

#[derive(Debug, Default)]
struct Batch {
    /// Only stored sites are added, which bounds the set.
    sites: BTreeSet<ObjectId>,
    /// Dropped without a value if the check fails.
    result: watch::Sender<Option<Arc<Snapshot>>>,
}

#[wcdn_boxed::boxed]
impl WalrusSites {
    /// Compares the version that an edge serves with the chain.
    ///
    /// # Errors
    /// [`Refusal::Invalid`], and database errors. A failure to read Sui is reported in the response.
    pub async fn check_freshness(
        &self,
        request: CheckWalrusSiteRequest,
    ) -> Result<CheckWalrusSiteResponse, Refusal> {
        let id = request.object_id[..].try_into().map(ObjectId::from_bytes);
        let id = id.map_err(|_| Refusal::invalid("object_id", "must have 32 bytes"))?;
        let freshness = match self.store.in_time(self.store.walrus_site(&id)).await? {
            _ if self.chain.is_none() => Freshness::Unspecified,
            Some(stored) if stored.version <= request.version => {
                let snapshot = self.checks.join_next_batch(id).await;
                snapshot.map_or(Freshness::Unspecified, |it| it.freshness(&id, request.version))
            }
            _ => Freshness::Outdated,
        };
        Ok(CheckWalrusSiteResponse { freshness: freshness.into() })
    }
}

/// Adds the job that runs the requested checks in batches.
pub(super) fn add_job(sites: &WalrusSites, jobs: &Jobs) {
    let job = Job::new("check-walrus-site-versions", sites.clone(), |it| run_batch(it).boxed())
        .delayed()
        .woken_by(|sites| sites.checks.requested.notified().boxed())
        .min_pause(BATCH_INTERVAL);
    jobs.add(job);
}

async fn run_batch(sites: &WalrusSites) {
    let batch = mem::take(&mut *sites.checks.next.lock());
    if batch.sites.is_empty() {
        return;
    }
    // Edges repeat their checks. A failed pass would be retried with an empty batch, and look like a recovery.
    if let Some(snapshot) = record_item("latest check", check(sites, batch.sites).await) {
        batch.result.send_replace(Some(Arc::new(snapshot)));
    }
}

async fn check(sites: &WalrusSites, ids: BTreeSet<ObjectId>) -> Result<Snapshot, SiteError> {
    sites.chain()?.pool.catch_up(Priority::Check).await?;
    let snapshot = poller::poll(sites, Priority::Check, Some(Vec::from_iter(ids))).await?;
    let changed: Vec<_> = snapshot.changed_sites().map(|site| site.id).collect();
    if !changed.is_empty() {
        sites.checks.changed.send_replace(changed);
    }
    Ok(snapshot)
}

impl FreshnessChecks {
    /// Adds a site to the next batch and waits for it. Returns `None` if the batch fails or takes too long.
    async fn join_next_batch(&self, id: ObjectId) -> Option<Arc<Snapshot>> {
        let mut result = {
            let mut batch = self.next.lock();
            batch.sites.insert(id);
            batch.result.subscribe()
        };
        self.requested.notify_one();
        let snapshot = timeout(CHECK_TIMEOUT, result.wait_for(Option::is_some)).await.ok()?.ok()?;
        snapshot.clone()
    }
}
