//! Reports traffic to control planes as one record per ten seconds, retrying until a control plane has stored it.
//!
//! Three loops run concurrently, so that none waits for another's disk or network I/O: one aggregates counters every
//! second, one saves them to the node's data directory, and one sends closed records. A killed node loses its last
//! second of traffic and under a megabyte per response in progress. A graceful shutdown loses nothing.

use std::{
    error::Error,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{
    task::spawn_blocking,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use wcdn_proto::pb::edge::v1::{ReportTrafficRequest, Traffic};

use super::{Client, OpenSessions};
use crate::{
    edge::metrics::EdgeMetrics,
    ipfs::metrics::IpfsMetrics,
    machine::Machine,
    names::Names,
    origin::metrics::OriginMetrics,
    traffic::{Report, Spool, Totals},
};

/// Metrics that count this node's egress and upstream traffic.
#[derive(Debug, Clone)]
pub(crate) struct Meters {
    pub(crate) edge: Arc<EdgeMetrics>,
    pub(crate) origin: Arc<OriginMetrics>,
    pub(crate) ipfs: Arc<IpfsMetrics>,
}

/// Inputs and destinations of the traffic recorder.
#[derive(Debug)]
pub(crate) struct Context {
    pub(crate) node: String,
    pub(crate) region: String,
    pub(crate) meters: Meters,
    /// Provides the control planes' clock.
    pub(crate) names: Arc<Names>,
    pub(crate) open_sessions: OpenSessions,
    pub(crate) spool: Arc<Spool>,
    /// Host metrics, sampled every second for status reports.
    pub(crate) machine: Arc<Machine>,
}

/// Task that aggregates, saves and reports traffic records.
#[derive(Debug)]
pub(crate) struct Recorder {
    context: Context,
    counted: Mutex<Checkpoint>,
    /// Clients of the last open sessions, kept for the final report because sessions close earlier in shutdown.
    clients: Mutex<Vec<(u64, Client)>>,
    cannot_save: AtomicBool,
}

/// Time and totals of the last aggregation.
#[derive(Debug)]
struct Checkpoint {
    until_ms: u64,
    totals: Totals,
}

/// Error from sending traffic records.
#[derive(Debug, thiserror::Error)]
enum ReportError {
    #[error("timed out sending traffic records to a control plane")]
    Silent,
    #[error("the control plane rejected the traffic records")]
    Refused(#[source] Status),
    #[error("the control plane did not store the traffic records")]
    NotStored,
}

const SECOND_MS: u64 = 1_000;

/// Duration of a record. Divides a minute evenly.
const RECORD_MS: u64 = 10_000;

/// Timeouts for one report: normally, when the control plane's database may be busy, and at shutdown, which has one
/// second in total.
const REPORT_TIMEOUT: Duration = Duration::from_secs(10);
const SHUTDOWN_REPORT_TIMEOUT: Duration = Duration::from_millis(500);

/// Maximum jitter before reporting, since all nodes close their records at the same time.
const REPORT_JITTER: Duration = Duration::from_secs(2);

/// Backoff after a failed report, which doubles up to the maximum.
const INITIAL_BACKOFF: Duration = Duration::from_secs(1);
const MAX_BACKOFF: Duration = Duration::from_secs(30);

impl Meters {
    /// Returns the totals since the node started.
    pub(super) fn read(&self) -> Totals {
        let origin_bytes = self.origin.bytes.get().saturating_add(self.ipfs.bytes.get());
        Totals { origin_bytes, ..self.edge.totals() }
    }
}

impl Recorder {
    /// Creates a recorder whose first record includes all traffic since the node started.
    pub(crate) fn new(context: Context) -> Self {
        let until_ms = context.names.clock().now_ms();
        Self {
            context,
            counted: Mutex::new(Checkpoint { until_ms, totals: Totals::default() }),
            clients: Mutex::default(),
            cannot_save: AtomicBool::new(false),
        }
    }

    /// Runs until `shutdown`, which fires after all viewers have disconnected, then reports the remaining records.
    pub(crate) async fn run(self: Arc<Self>, shutdown: CancellationToken) {
        tokio::join!(
            shutdown.run_until_cancelled(self.count_each_second()),
            shutdown.run_until_cancelled(self.save_loop()),
            shutdown.run_until_cancelled(self.report_loop()),
        );
        self.count(true).await;
        self.save().await;
        self.context.spool.prepare_shutdown();
        let clients = std::mem::take(&mut *self.clients.lock());
        // Records not sent by the timeout are sent after the next start.
        let telling = async {
            while let Ok(true) = self.report_next(clients.clone(), SHUTDOWN_REPORT_TIMEOUT).await {}
        };
        drop(timeout(SHUTDOWN_REPORT_TIMEOUT, telling).await);
        self.save().await;
    }

    async fn count_each_second(self: &Arc<Self>) {
        loop {
            let into_second = self.context.names.clock().now_ms() % SECOND_MS;
            sleep(Duration::from_millis(SECOND_MS - into_second)).await;
            self.count(false).await;
        }
    }

    /// Aggregates new traffic on a blocking thread. With many contents this takes milliseconds, which would delay
    /// viewers.
    async fn count(self: &Arc<Self>, is_last: bool) {
        let recorder = Arc::clone(self);
        if let Err(error) = spawn_blocking(move || recorder.count_now(is_last)).await {
            tracing::error!(%error, "cannot aggregate traffic statistics");
        }
    }

    fn count_now(&self, is_last: bool) {
        let Context { meters, names, spool, .. } = &self.context;
        let mut counted = self.counted.lock();
        let (now_ms, totals) = (names.clock().now_ms(), meters.read());
        let mut part = totals.since(&counted.totals);
        if let Some(counters) = meters.edge.counters() {
            counters.drain_into(&mut part);
        }
        let (until_ms, next_ms) = interval_end(counted.until_ms, now_ms);
        let closes = is_last || next_ms.is_some();
        // A record covers its whole interval even if idle, but an idle second need not be saved.
        if closes || part != Traffic::default() {
            (part.from_ms, part.until_ms) = (counted.until_ms, until_ms);
            spool.add(&part, closes);
            *counted = Checkpoint { until_ms: next_ms.unwrap_or(until_ms), totals };
        }
    }

    async fn save_loop(&self) {
        loop {
            // Wake at least every second, so that an idle host is sampled too.
            drop(timeout(Duration::from_secs(1), self.context.spool.changed()).await);
            self.save().await;
            let machine = Arc::clone(&self.context.machine);
            drop(spawn_blocking(move || machine.sample()).await);
        }
    }

    async fn save(&self) {
        let saved = self.context.spool.save().await;
        let could_not = self.cannot_save.swap(saved.is_err(), Relaxed);
        if let Err(error) = saved
            && !could_not
        {
            tracing::warn!(%error, "cannot save traffic records to disk; unsent records will be lost if this edge crashes");
        }
    }

    async fn report_loop(&self) {
        let (mut pause, mut was_told) = (INITIAL_BACKOFF, false);
        loop {
            let clients = self.context.open_sessions.clients().await;
            if clients.is_empty() {
                continue;
            }
            self.clients.lock().clone_from(&clients);
            match self.report_next(clients, REPORT_TIMEOUT).await {
                Ok(true) => (pause, was_told) = (INITIAL_BACKOFF, false),
                Ok(false) => {
                    self.context.spool.closed().await;
                    sleep(REPORT_JITTER.mul_f64(rand::random())).await;
                }
                Err(untold) => {
                    if !std::mem::replace(&mut was_told, true) {
                        let error: &dyn Error = &untold;
                        tracing::warn!(
                            error,
                            "cannot send traffic records to a control plane; retrying"
                        );
                    }
                    sleep(pause.mul_f64(rand::random_range(0.5..1.0))).await;
                    pause = (pause * 2).min(MAX_BACKOFF);
                }
            }
        }
    }

    /// Sends the next records to one of `clients`. Returns `false` if none are pending.
    async fn report_next(
        &self,
        clients: Vec<(u64, Client)>,
        patience: Duration,
    ) -> Result<bool, ReportError> {
        let Context { node, region, open_sessions, spool, .. } = &self.context;
        let Some(Report { series, records }) = spool.next_report() else { return Ok(false) };
        // Save first: a control plane may store the records, so their sequence numbers must survive a crash.
        self.save().await;
        let (node, region) = (node.clone(), region.clone());
        let request = ReportTrafficRequest { node, region, series, records };
        let mut untold = ReportError::Silent;
        for (number, mut client) in clients {
            untold = match timeout(patience, client.report_traffic(request.clone())).await {
                Ok(Ok(answer)) => {
                    if !spool.acknowledge(series, answer.into_inner().number) {
                        // The other control planes share the same database.
                        return Err(ReportError::NotStored);
                    }
                    open_sessions.prefer(number);
                    return Ok(true);
                }
                Ok(Err(status)) => ReportError::Refused(status),
                Err(_elapsed) => ReportError::Silent,
            };
        }
        Err(untold)
    }
}

/// Returns the end of the interval that began at `from_ms` and, if this closes the record, the start of the next. The
/// clock may be adjusted, so a record closes when time leaves it in either direction.
fn interval_end(from_ms: u64, now_ms: u64) -> (u64, Option<u64>) {
    let [from, now] = [from_ms, now_ms].map(|ms| ms - ms % RECORD_MS);
    match from == now {
        true => (now_ms.max(from_ms), None),
        false => (from.saturating_add(RECORD_MS), Some(now)),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn records_end_with_their_ten_seconds_and_the_next_begins_there() {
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
