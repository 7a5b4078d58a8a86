//! The task that keeps warm blobs on disk.

use std::{sync::Arc, time::Duration};

use tokio::{
    sync::broadcast::{Receiver, error::RecvError},
    time::timeout,
};

use super::{copies::Copies, reports::WarmReports, schedule::Scheduler, sweep::Sweeper};
use crate::{
    pins::{metrics::PinMetrics, reconciler::SETTLE},
    warm_index::{BlobChange, WarmIndex},
};

/// The task that keeps warm blobs on disk.
#[derive(Debug)]
pub(crate) struct WarmReconciler {
    index: Arc<WarmIndex>,
    copies: Copies,
    reports: WarmReports,
    metrics: Arc<PinMetrics>,
}

/// Maximum time for which the disk postpones eviction at startup.
const LOAD_TIMEOUT: Duration = Duration::from_secs(120);

impl WarmReconciler {
    /// Creates the task. The disk evicts nothing until the task has loaded the warm set, or is dropped.
    pub(crate) fn new(
        index: Arc<WarmIndex>,
        copies: Copies,
        reports: WarmReports,
        metrics: Arc<PinMetrics>,
    ) -> Self {
        copies.warm_set().set_loading(true);
        reports.0.send_modify(|census| census.has_disk = true);
        Self { index, copies, reports, metrics }
    }

    /// Runs until it is dropped.
    pub(crate) async fn run(self) {
        let Self { index, copies, reports, metrics } = &self;
        let changes = index.subscribe();
        if timeout(LOAD_TIMEOUT, self.load()).await.is_err() {
            tracing::warn!("the warm index is slow to load; the disk cache may evict warm blobs");
        }
        copies.warm_set().set_loading(false);
        let _elapsed = timeout(SETTLE, self.list_new_blobs(changes)).await;
        let sweeper = Sweeper { index, copies, reports, metrics };
        let scheduler = Scheduler { index, copies, metrics };
        tokio::join!(sweeper.run(), scheduler.run(reports));
    }

    /// Adds new blobs to the warm set, so that a new edge reads from keepers before it starts its own fetches.
    async fn list_new_blobs(&self, mut changes: Receiver<BlobChange>) {
        loop {
            match changes.recv().await {
                Ok(BlobChange::Page { added, .. }) => {
                    added.iter().for_each(|blob| self.copies.list(blob))
                }
                Ok(BlobChange::Reloaded) | Err(RecvError::Lagged(_)) => self.load().await,
                Err(RecvError::Closed) => return,
            }
        }
    }

    /// Protects every saved blob, because the keepers are not known yet.
    async fn load(&self) {
        self.index.loaded().await;
        for vault in self.index.vaults() {
            let mut after = None;
            loop {
                let page = self.index.blobs(&vault.id, after).await.unwrap_or_default();
                let Some(last) = page.last() else { break };
                after = Some(last.id);
                page.iter().for_each(|blob| self.copies.list(blob));
            }
        }
    }
}

impl Drop for WarmReconciler {
    fn drop(&mut self) {
        self.copies.warm_set().set_loading(false);
    }
}
