//! What viewers asked for, told to control planes: a record for each ten seconds, until one of them has it in its store.
//!
//! Three things go on beside each other, so that none waits for a disk or a network that it does not need: each second it is counted
//! what is new, then that is written to the folder of the node, and closed records are told. A node that is killed loses what was sent
//! in its last second, and of each response under way less than a megabyte; one that stops in order loses nothing.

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

/// Where it is counted what this node sends and fetches.
#[derive(Debug, Clone)]
pub(crate) struct Meters {
    pub(crate) edge: Arc<EdgeMetrics>,
    pub(crate) origin: Arc<OriginMetrics>,
    pub(crate) ipfs: Arc<IpfsMetrics>,
}

/// What records are made of, and where they go.
#[derive(Debug)]
pub(crate) struct Context {
    pub(crate) node: String,
    pub(crate) region: String,
    pub(crate) meters: Meters,
    /// They know what time it is for control planes.
    pub(crate) names: Arc<Names>,
    pub(crate) open_sessions: OpenSessions,
    pub(crate) spool: Arc<Spool>,
    /// It is looked at each second, for whoever tells of it.
    pub(crate) machine: Arc<Machine>,
}

/// Counts, keeps and tells.
#[derive(Debug)]
pub(crate) struct Recorder {
    context: Context,
    counted: Mutex<Counted>,
    /// Those that there were sessions with when there were any, for the end: sessions end before.
    clients: Mutex<Vec<(u64, Client)>>,
    cannot_save: AtomicBool,
}

/// How far it was counted.
#[derive(Debug)]
struct Counted {
    until_ms: u64,
    totals: Totals,
}

/// Why records were not told.
#[derive(Debug, thiserror::Error)]
enum Untold {
    #[error("timed out sending traffic records to a control plane")]
    Silent,
    #[error("the control plane rejected the traffic records")]
    Refused(#[source] Status),
    #[error("the control plane did not store the traffic records")]
    NotStored,
}

const SECOND_MS: u64 = 1_000;

/// How long a record is. Each minute begins with one.
const RECORD_MS: u64 = 10_000;

/// How long one control plane is waited for, whose store may be busy; and at the end, when there is a second for everything.
const PATIENCE: Duration = Duration::from_secs(10);
const LAST_PATIENCE: Duration = Duration::from_millis(500);

/// All nodes close their records at the same moment, and tell them some time within this.
const SPREAD: Duration = Duration::from_secs(2);

/// After a failure: twice as long after each.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(30);

impl Meters {
    /// All of it since the node started.
    pub(super) fn read(&self) -> Totals {
        let origin_bytes = self.origin.bytes.get().saturating_add(self.ipfs.bytes.get());
        Totals { origin_bytes, ..self.edge.totals() }
    }
}

impl Recorder {
    /// Begins now, with all that was counted since the node started.
    pub(crate) fn new(context: Context) -> Self {
        let until_ms = context.names.clock().now_ms();
        Self {
            context,
            counted: Mutex::new(Counted { until_ms, totals: Totals::default() }),
            clients: Mutex::default(),
            cannot_save: AtomicBool::new(false),
        }
    }

    /// Goes on until `shutdown`, when all viewers have left; then it tells the rest.
    pub(crate) async fn run(self: Arc<Self>, shutdown: CancellationToken) {
        tokio::join!(
            shutdown.run_until_cancelled(self.count_each_second()),
            shutdown.run_until_cancelled(self.keep()),
            shutdown.run_until_cancelled(self.tell()),
        );
        self.count(true).await;
        self.save().await;
        self.context.spool.leave();
        let clients = std::mem::take(&mut *self.clients.lock());
        // What is not told by then waits for the next start.
        let telling =
            async { while let Ok(true) = self.tell_next(clients.clone(), LAST_PATIENCE).await {} };
        drop(timeout(LAST_PATIENCE, telling).await);
        self.save().await;
    }

    async fn count_each_second(self: &Arc<Self>) {
        loop {
            let into_second = self.context.names.clock().now_ms() % SECOND_MS;
            sleep(Duration::from_millis(SECOND_MS - into_second)).await;
            self.count(false).await;
        }
    }

    /// Counts what is new. Many contents take some milliseconds, for which viewers would wait.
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
            counters.take(&mut part);
        }
        let (until_ms, next_ms) = end(counted.until_ms, now_ms);
        let closes = is_last || next_ms.is_some();
        // A record tells all of its time, whether anybody asked or not; there is nothing to keep of a second without requests.
        if closes || part != Traffic::default() {
            (part.from_ms, part.until_ms) = (counted.until_ms, until_ms);
            spool.add(&part, closes);
            *counted = Counted { until_ms: next_ms.unwrap_or(until_ms), totals };
        }
    }

    async fn keep(&self) {
        loop {
            // Whichever is first: the machine is looked at even if nobody asks for anything.
            drop(timeout(Duration::from_secs(1), self.context.spool.changed()).await);
            self.save().await;
            let machine = Arc::clone(&self.context.machine);
            drop(spawn_blocking(move || machine.look()).await);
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

    async fn tell(&self) {
        let (mut pause, mut was_told) = (FIRST_PAUSE, false);
        loop {
            let clients = self.context.open_sessions.clients().await;
            if clients.is_empty() {
                continue;
            }
            self.clients.lock().clone_from(&clients);
            match self.tell_next(clients, PATIENCE).await {
                Ok(true) => (pause, was_told) = (FIRST_PAUSE, false),
                Ok(false) => {
                    self.context.spool.closed().await;
                    sleep(SPREAD.mul_f64(rand::random())).await;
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
                    pause = (pause * 2).min(LONGEST_PAUSE);
                }
            }
        }
    }

    /// Tells the next records to one of these; `false` if none wait.
    async fn tell_next(
        &self,
        clients: Vec<(u64, Client)>,
        patience: Duration,
    ) -> Result<bool, Untold> {
        let Context { node, region, open_sessions, spool, .. } = &self.context;
        let Some(Report { series, records }) = spool.tell() else { return Ok(false) };
        // From now on they may be in a store, and have these numbers even after a crash.
        self.save().await;
        let (node, region) = (node.clone(), region.clone());
        let request = ReportTrafficRequest { node, region, series, records };
        let mut untold = Untold::Silent;
        for (number, mut client) in clients {
            untold = match timeout(patience, client.report_traffic(request.clone())).await {
                Ok(Ok(answer)) => {
                    if !spool.answered(series, answer.into_inner().number) {
                        // Others have the same store.
                        return Err(Untold::NotStored);
                    }
                    open_sessions.prefer(number);
                    return Ok(true);
                }
                Ok(Err(status)) => Untold::Refused(status),
                Err(_elapsed) => Untold::Silent,
            };
        }
        Err(untold)
    }
}

/// Until when a part lasts that began at `from_ms`, and, if its record ends with it, when the next one begins. Clocks are put right: a
/// record ends wherever time leaves it.
fn end(from_ms: u64, now_ms: u64) -> (u64, Option<u64>) {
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
        assert_eq!(end(60_000, 61_003), (61_003, None));
        assert_eq!(end(69_001, 70_004), (70_000, Some(70_000)));
        assert_eq!(end(69_001, 3_600_001), (70_000, Some(3_600_000)), "the machine slept");
        assert_eq!(end(69_001, 12_345), (70_000, Some(10_000)), "the clock was put back");
        assert_eq!(end(69_001, 69_000), (69_001, None));
    }

    proptest! {
        #[test]
        fn no_part_crosses_a_minute_or_ends_before_it_begins(from_ms: u32, now_ms: u32) {
            let (until_ms, _) = end(from_ms.into(), now_ms.into());
            let next_minute = (u64::from(from_ms) / 60_000 + 1) * 60_000;
            prop_assert!((u64::from(from_ms)..=next_minute).contains(&until_ms));
        }
    }
}
