//! Passes over the warm index, which renew disk reservations and count each vault's bytes.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use tokio::{
    task::coop::consume_budget,
    time::{Instant, sleep},
};

use super::{
    copies::Copies,
    reports::{ByteCounts, Census, VaultCensus, WarmReports},
};
use crate::{
    peer::ring::Rings,
    pins::{DiskHealth, metrics::PinMetrics},
    warm_index::WarmIndex,
};

/// The inputs and outputs of sweeps.
pub(super) struct Sweeper<'a> {
    pub(super) index: &'a WarmIndex,
    pub(super) copies: &'a Copies,
    pub(super) reports: &'a WarmReports,
    pub(super) metrics: &'a PinMetrics,
}

/// The state whose change makes a sweep necessary.
#[derive(PartialEq)]
struct Inputs {
    cursor: Bytes,
    is_complete: bool,
    disk: DiskHealth,
    rings: Arc<Rings>,
}

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Interval between sweeps without a change, while blobs wait for a retry, a handover or the end of a block.
const PENDING_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between sweeps without a change otherwise.
const IDLE_INTERVAL: Duration = Duration::from_secs(60);

/// The pause after a sweep as a multiple of its duration, which limits the CPU time for a large index.
const PAUSE_FACTOR: u32 = 10;

impl Sweeper<'_> {
    /// Sweeps after every change, and periodically. Never returns.
    pub(super) async fn run(&self) {
        loop {
            self.copies.warm_set().take_change();
            let inputs = self.inputs();
            let started = Instant::now();
            let totals = self.sweep(&inputs).await;
            let pause = started.elapsed().saturating_mul(PAUSE_FACTOR).min(IDLE_INTERVAL);
            let is_settled =
                totals.is_some_and(|it| [it.missing, it.failed, it.blocked, it.leaving] == [0; 4]);
            let interval = if is_settled { IDLE_INTERVAL } else { PENDING_INTERVAL };
            let deadline = Instant::now() + interval.max(pause * PAUSE_FACTOR);
            sleep(pause.max(POLL_INTERVAL)).await;
            while Instant::now() < deadline
                && !self.copies.warm_set().take_change()
                && self.inputs() == inputs
            {
                sleep(POLL_INTERVAL).await;
            }
        }
    }

    fn inputs(&self) -> Inputs {
        Inputs {
            cursor: self.index.cursor(),
            is_complete: self.index.is_complete(),
            disk: DiskHealth::of(&self.copies.prefetcher),
            rings: self.copies.view.rings(),
        }
    }

    /// Inspects every blob, and publishes the counts. Returns their totals, or `None` if the index cannot be read.
    async fn sweep(&self, inputs: &Inputs) -> Option<ByteCounts> {
        let mut census = Census {
            has_disk: inputs.disk.is_usable,
            cursor: inputs.cursor.clone(),
            ..Census::default()
        };
        let mut totals = ByteCounts::default();
        self.copies.warm_set().begin_sweep();
        for vault in self.index.vaults() {
            let mut bytes = ByteCounts::default();
            let mut after = None;
            loop {
                let page = self.index.blobs(&vault.id, after).await.ok()?;
                let Some(last) = page.last() else { break };
                after = Some(last.id);
                for blob in &page {
                    consume_budget().await;
                    self.copies.list(blob);
                    match self.copies.inspect(blob).await {
                        Some(state) => {
                            bytes.add(state, blob.size);
                            totals.add(state, blob.size);
                        }
                        None => census.has_disk = false,
                    }
                }
            }
            census.vaults.insert(vault.id, VaultCensus { owner_key: vault.owner_key, bytes });
        }
        // An index that is being rebuilt omits blobs that are still warm.
        if census.has_disk && inputs.is_complete && self.index.is_complete() {
            self.copies.warm_set().finish_sweep();
        }
        for (state, bytes) in totals.labeled() {
            self.metrics.set_warm_bytes(state, bytes);
        }
        self.reports.0.send_replace(census);
        Some(totals)
    }
}
