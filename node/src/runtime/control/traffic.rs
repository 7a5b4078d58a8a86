//! Reports traffic to control planes as one record per ten seconds, retrying until a control plane has stored it.
//!
//! Three loops run concurrently, so that none waits for another's disk or network I/O: one aggregates counters every
//! second, one saves them to the node's data directory, and one sends closed records. A killed node loses its last
//! second of traffic and under a megabyte per response in progress. A graceful shutdown loses nothing.

use std::{error::Error, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::{
    task::spawn_blocking,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use wcdn_types::{
    Backoff, Jitter,
    pb::edge::v1::{ReportTrafficRequest, Traffic},
};

use super::{Client, OpenSessions};
use crate::{
    edge::metrics::EdgeMetrics,
    ipfs::metrics::IpfsMetrics,
    machine::ResourceSampler,
    names::NameCache,
    origin::metrics::OriginMetrics,
    storage_health::StorageHealth,
    traffic::{ReportBatch, Spool, TrafficTotals},
};

/// Metrics that count this node's egress and upstream traffic.
#[derive(Debug, Clone)]
pub(crate) struct TrafficMeters {
    pub(crate) edge: Arc<EdgeMetrics>,
    pub(crate) origin: Arc<OriginMetrics>,
    pub(crate) ipfs: Arc<IpfsMetrics>,
}

/// Inputs and destinations of the traffic recorder.
#[derive(Debug)]
pub(crate) struct RecorderContext {
    pub(crate) node: String,
    pub(crate) region: String,
    pub(crate) meters: TrafficMeters,
    /// Provides the control planes' clock.
    pub(crate) names: Arc<NameCache>,
    pub(crate) open_sessions: OpenSessions,
    pub(crate) spool: Arc<Spool>,
    /// Host metrics, sampled every second for status reports.
    pub(crate) machine: Arc<ResourceSampler>,
    /// Where failed saves are reported.
    pub(crate) storage: StorageHealth,
}

/// Task that aggregates, saves and reports traffic records.
#[derive(Debug)]
pub(crate) struct TrafficRecorder {
    context: RecorderContext,
    checkpoint: Mutex<LastAggregation>,
    /// Clients of the last open sessions, kept for the final report because sessions close earlier in shutdown.
    clients: Mutex<Vec<(u64, Client)>>,
}

/// Time and totals of the last aggregation.
#[derive(Debug)]
struct LastAggregation {
    until_ms: u64,
    totals: TrafficTotals,
}

/// Error from sending traffic records.
#[derive(Debug, thiserror::Error)]
enum ReportError {
    #[error("timed out sending traffic records to a control plane")]
    Timeout,
    #[error("the control plane rejected the traffic records")]
    Rejected(#[source] Status),
    #[error("the control plane did not store the traffic records")]
    NotStored,
}

const SECOND_MS: u64 = 1_000;

/// Duration of a record. Divides a minute evenly.
const TRAFFIC_RECORD_WINDOW_MS: u64 = 10_000;

/// Timeouts for one report: normally, when the control plane's database may be busy, and at shutdown, which has one
/// second in total.
const REPORT_TIMEOUT: Duration = Duration::from_secs(10);
const SHUTDOWN_REPORT_TIMEOUT: Duration = Duration::from_millis(500);

/// Maximum jitter before reporting, since all nodes close their records at the same time.
const REPORT_JITTER: Duration = Duration::from_secs(2);

/// Backoff after a failed report.
const BACKOFF: Backoff =
    Backoff::new(Duration::from_secs(1), Duration::from_secs(30)).with_jitter(Jitter::Half);

impl TrafficMeters {
    /// Returns the totals since the node started.
    pub(super) fn read_totals(&self) -> TrafficTotals {
        let origin_bytes = self.origin.bytes.get().saturating_add(self.ipfs.bytes.get());
        TrafficTotals { origin_bytes, ..self.edge.totals() }
    }
}

impl TrafficRecorder {
    /// Creates a recorder whose first record includes all traffic since the node started.
    pub(crate) fn new(context: RecorderContext) -> Self {
        let until_ms = context.names.clock().now_ms();
        Self {
            context,
            checkpoint: Mutex::new(LastAggregation { until_ms, totals: TrafficTotals::default() }),
            clients: Mutex::default(),
        }
    }

    /// Runs until `shutdown`, which fires after all viewers have disconnected, then reports the remaining records.
    pub(crate) async fn run(self: Arc<Self>, shutdown: CancellationToken) {
        tokio::join!(
            shutdown.run_until_cancelled(self.aggregate_each_second()),
            shutdown.run_until_cancelled(self.save_loop()),
            shutdown.run_until_cancelled(self.report_loop()),
        );
        self.aggregate_traffic(true).await;
        self.save().await;
        self.context.spool.prepare_shutdown();
        let clients = std::mem::take(&mut *self.clients.lock());
        // Records not sent by the timeout are sent after the next start.
        let final_reports = async {
            while let Ok(true) =
                self.send_pending_records(clients.clone(), SHUTDOWN_REPORT_TIMEOUT).await
            {
            }
        };
        drop(timeout(SHUTDOWN_REPORT_TIMEOUT, final_reports).await);
        self.save().await;
    }

    async fn aggregate_each_second(self: &Arc<Self>) {
        loop {
            let into_second = self.context.names.clock().now_ms() % SECOND_MS;
            sleep(Duration::from_millis(SECOND_MS - into_second)).await;
            self.aggregate_traffic(false).await;
        }
    }

    /// Aggregates new traffic on a blocking thread. With many contents this takes milliseconds, which would delay
    /// viewers.
    async fn aggregate_traffic(self: &Arc<Self>, is_last: bool) {
        let recorder = Arc::clone(self);
        if let Err(error) = spawn_blocking(move || recorder.aggregate_blocking(is_last)).await {
            tracing::error!(%error, "cannot aggregate traffic statistics");
        }
    }

    fn aggregate_blocking(&self, is_last: bool) {
        let RecorderContext { meters, names, spool, .. } = &self.context;
        let mut checkpoint = self.checkpoint.lock();
        let (now_ms, totals) = (names.clock().now_ms(), meters.read_totals());
        let mut delta = totals.since(&checkpoint.totals);
        if let Some(counters) = meters.edge.traffic_counters() {
            counters.drain_into(&mut delta);
        }
        let (until_ms, next_ms) = interval_end(checkpoint.until_ms, now_ms);
        let closes_record = is_last || next_ms.is_some();
        // A record covers its whole interval even if idle, but an idle second need not be saved.
        if closes_record || delta != Traffic::default() {
            (delta.from_ms, delta.until_ms) = (checkpoint.until_ms, until_ms);
            spool.add_part(&delta, closes_record);
            *checkpoint = LastAggregation { until_ms: next_ms.unwrap_or(until_ms), totals };
        }
    }

    async fn save_loop(&self) {
        loop {
            // Wake at least every second, so that an idle host is sampled too.
            drop(timeout(Duration::from_secs(1), self.context.spool.wait_for_change()).await);
            self.save().await;
            let machine = Arc::clone(&self.context.machine);
            drop(spawn_blocking(move || machine.sample()).await);
        }
    }

    async fn save(&self) {
        self.context.spool.save_and_report(&self.context.storage).await;
    }

    async fn report_loop(&self) {
        let (mut backoff, mut has_warned) = (BACKOFF, false);
        loop {
            let clients = self.context.open_sessions.clients().await;
            if clients.is_empty() {
                continue;
            }
            self.clients.lock().clone_from(&clients);
            match self.send_pending_records(clients, REPORT_TIMEOUT).await {
                Ok(true) => (backoff, has_warned) = (BACKOFF, false),
                Ok(false) => {
                    self.context.spool.wait_for_closed_record().await;
                    sleep(REPORT_JITTER.mul_f64(rand::random())).await;
                }
                Err(failure) => {
                    if !std::mem::replace(&mut has_warned, true) {
                        let error: &dyn Error = &failure;
                        tracing::warn!(
                            error,
                            "cannot send traffic records to a control plane; retrying"
                        );
                    }
                    sleep(backoff.next_delay()).await;
                }
            }
        }
    }

    /// Sends the next records to one of `clients`. Returns `false` if none are pending.
    async fn send_pending_records(
        &self,
        clients: Vec<(u64, Client)>,
        report_timeout: Duration,
    ) -> Result<bool, ReportError> {
        let RecorderContext { node, region, open_sessions, spool, .. } = &self.context;
        let Some(ReportBatch { series, records }) = spool.next_report() else { return Ok(false) };
        // Save first: a control plane may store the records, so their sequence numbers must survive a crash.
        self.save().await;
        let (node, region) = (node.clone(), region.clone());
        let request = ReportTrafficRequest { node, region, series, records };
        let mut last_error = ReportError::Timeout;
        for (number, mut client) in clients {
            last_error = match timeout(report_timeout, client.report_traffic(request.clone())).await
            {
                Ok(Ok(response)) => {
                    if !spool.acknowledge(series, response.into_inner().number) {
                        // The other control planes share the same database.
                        return Err(ReportError::NotStored);
                    }
                    open_sessions.prefer(number);
                    return Ok(true);
                }
                Ok(Err(status)) => ReportError::Rejected(status),
                Err(_elapsed) => ReportError::Timeout,
            };
        }
        Err(last_error)
    }
}

/// Returns the end of the interval that began at `from_ms` and, if this closes the record, the start of the next. The
/// clock may be adjusted, so a record closes when time leaves it in either direction.
fn interval_end(from_ms: u64, now_ms: u64) -> (u64, Option<u64>) {
    let [from, now] = [from_ms, now_ms].map(|ms| ms - ms % TRAFFIC_RECORD_WINDOW_MS);
    match from == now {
        true => (now_ms.max(from_ms), None),
        false => (from.saturating_add(TRAFFIC_RECORD_WINDOW_MS), Some(now)),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn records_align_to_ten_second_intervals() {
        assert_eq!(interval_end(60_000, 61_003), (61_003, None));
        assert_eq!(interval_end(69_001, 70_004), (70_000, Some(70_000)));
        assert_eq!(interval_end(69_001, 3_600_001), (70_000, Some(3_600_000)), "the machine slept");
        assert_eq!(interval_end(69_001, 12_345), (70_000, Some(10_000)), "the clock was put back");
        assert_eq!(interval_end(69_001, 69_000), (69_001, None));
    }

    proptest! {
        #[test]
        fn no_part_crosses_a_minute_or_ends_before_it_begins(from_ms: u32, now_ms: u32) {
            let (until_ms, _) = interval_end(from_ms.into(), now_ms.into());
            let next_minute = (u64::from(from_ms) / 60_000 + 1) * 60_000;
            prop_assert!((u64::from(from_ms)..=next_minute).contains(&until_ms));
        }
    }
}
