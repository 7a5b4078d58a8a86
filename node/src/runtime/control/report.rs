//! What a node tells a control plane, put together when a report leaves.
//!
//! Each session has a `Reporter`, which knows how far this control plane has been told, by a mark for
//! each part. A part that is a list of events has numbers, and goes on after its mark; one that is a
//! state, or sums since the node's start, is told whole if it is another than at its mark. So a report
//! that is lost with its session costs nothing: the next session's reports make up for it. A new part
//! is a source in [`Sources`], a mark in `Marks`, a line in `Reporter::report` and, unless it can
//! wait for the next report, one in `Reporter::news`.

use std::{path::PathBuf, sync::Arc, time::Duration};

use tokio::{
    sync::watch,
    time::{Instant, sleep_until},
};
use wcdn_types::{
    Position,
    pb::edge::v1::{Checks, Live, Report, Welcome},
};

use super::{inspect::disk_cache_status, origin_report::OriginReport, traffic::TrafficMeters};
use crate::{
    cache::Cache,
    content::ServedFrom,
    event_log::Log,
    events::outcome::Outcomes,
    machine::{ResourceSampler, ResourceUsage},
    origin::Pool,
    pins::reports::{Mark, Reports},
    storage_health::{StorageHealth, WriteError},
    storage_nodes::metrics::ProofMetrics,
    traffic::latency_histogram_to_wire,
};

/// What there is to tell.
#[derive(Debug, Clone)]
pub struct Sources {
    /// How far the log is applied.
    pub log: Arc<Log>,
    /// What events did.
    pub outcomes: Arc<Outcomes>,
    /// How origins did.
    pub pool: Pool,
    /// What is done for pins.
    pub pins: Arc<Reports>,
    /// How blobs are checked.
    pub proofs: Arc<ProofMetrics>,
    /// What viewers are sent.
    pub(crate) meters: TrafficMeters,
    /// What is held for them.
    pub(crate) cache: Arc<Cache>,
    /// What that takes.
    pub(crate) machine: Arc<ResourceSampler>,
    /// The writes that are failing.
    pub(crate) storage: StorageHealth,
    /// The value of `cache.disk.path`.
    pub(crate) disk_cache_path: PathBuf,
}

impl Sources {
    /// What the node has done since it started, and what its machine does.
    fn live(&self) -> Live {
        let Self { meters, cache, machine, .. } = self;
        let totals = meters.read_totals();
        let ResourceUsage {
            cpu_thousandths: processors,
            memory_bytes,
            memory_limit_bytes,
            disk_bytes,
            disk_free_bytes,
        } = machine.latest_usage();
        let (head_classes, heads) = latency_histogram_to_wire(&totals.latency_buckets);
        let disk_cache = disk_cache_status(cache);
        let mut storage_problems = self.storage.problems();
        if let Some(disk) = disk_cache.as_ref().filter(|disk| !disk.error.is_empty()) {
            let error = WriteError::new(&self.disk_cache_path, &disk.error);
            storage_problems.push(error.to_wire(&["disk cache"]));
        }
        Live {
            requests: totals.responses_from_sources(&ServedFrom::ALL),
            memory_hits: totals.responses_from_sources(&[ServedFrom::Memory]),
            disk_hits: totals.responses_from_sources(&[ServedFrom::Disk]),
            redis_hits: totals.responses_from_sources(&[ServedFrom::Redis]),
            misses: totals.responses_from_sources(&[
                ServedFrom::Peer,
                ServedFrom::Region,
                ServedFrom::Walrus,
                ServedFrom::Ipfs,
            ]),
            redirects: totals.responses_in_class(1),
            client_errors: totals.responses_in_class(2),
            server_errors: totals.responses_in_class(3),
            failed_transfers: totals.failed_transfers,
            bytes: totals.bytes,
            origin_bytes: totals.origin_bytes,
            head_classes,
            heads,
            cpu: processors,
            memory_bytes,
            memory_limit_bytes,
            disk_bytes,
            disk_free_bytes,
            cache_bytes: cache.budget().used(),
            cache_limit_bytes: cache.budget().limit(),
            connections: u64::try_from(meters.edge.connections.get()).unwrap_or_default(),
            uptime_s: machine.uptime().as_secs(),
            disk_cache,
            storage_problems,
        }
    }
}

/// How far a control plane has been told.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Marks {
    /// The number of the last outcome.
    outcomes: u64,
}

/// Makes the reports of one session.
#[derive(Debug)]
pub(super) struct Reporter {
    sources: Sources,
    marks: Marks,
    /// The number of the last word on pins that was told in this session: each begins with all of them.
    pins: Option<Mark>,
    applied: watch::Receiver<Position>,
    outcomes: watch::Receiver<u64>,
    /// Each session is told all of it anew.
    origin_report: OriginReport,
    pinned: watch::Receiver<u64>,
    /// As it was told in this session.
    checks: Option<Checks>,
    /// When it is to be told next what the node does just now, if that is wanted.
    live_at: Option<Instant>,
    /// Whether somebody has been woken for that.
    is_live_due: bool,
}

/// Outcomes, and pins, in one report.
const MAX_OUTCOMES: usize = 1000;
const MAX_PINS: usize = 1000;

/// How often it is told what the node does.
const LIVE_EVERY: Duration = Duration::from_secs(1);

impl Reporter {
    /// Goes on where the control plane says that it was told before, or, if it does not say, where the
    /// last session's reports ended.
    pub(super) fn new(sources: Sources, welcome: &Welcome, before: Marks) -> Self {
        let marks = Marks { outcomes: welcome.last_outcome.unwrap_or(before.outcomes) };
        let (applied, outcomes) = (sources.log.positions.watch(), sources.outcomes.watch());
        let origin_report = OriginReport::new(sources.pool.clone());
        let pinned = sources.pins.watch();
        let live_at = welcome.wants_live.then(Instant::now);
        Self {
            sources,
            marks,
            pins: None,
            applied,
            outcomes,
            origin_report,
            pinned,
            checks: None,
            live_at,
            is_live_due: false,
        }
    }

    /// Waits for something that is to be told soon.
    ///
    /// # Cancel safety
    /// Nothing is lost.
    pub(super) async fn news(&mut self) {
        let live_at = self.live_at.filter(|_| !self.is_live_due);
        tokio::select! {
            Ok(()) = self.applied.changed() => {}
            Ok(()) = self.outcomes.changed() => {}
            Ok(()) = self.pinned.changed() => {}
            () = sleep_until(live_at.unwrap_or_else(Instant::now)), if live_at.is_some() => {
                self.is_live_due = true;
            }
            else => std::future::pending().await,
        }
    }

    /// The next report, and whether it tells all that there is.
    pub(super) fn report(&mut self) -> (Report, bool) {
        // Before the position is read: what an event did is told with it, or before.
        let batch = self.sources.outcomes.after(self.marks.outcomes, MAX_OUTCOMES);
        self.marks.outcomes = batch.last;
        let applied = Some(self.sources.log.positions.applied().into());
        let pinned = self.sources.pins.after(self.pins, MAX_PINS);
        self.pins = Some(pinned.last);
        let (first_outcome, outcomes, pins) = (batch.first, batch.outcomes, pinned.pins);
        let checks = Some(self.sources.proofs.verification_counts());
        let checks = checks.filter(|now| self.checks.replace(*now) != Some(*now));
        let now = Instant::now();
        let live = self.live(now);
        let mut report =
            Report { applied, first_outcome, outcomes, pins, checks, live, ..Report::default() };
        self.origin_report.fill(&mut report, now);
        (report, batch.is_all && pinned.is_all)
    }

    /// What the node does just now, if a second has passed since that was told.
    fn live(&mut self, now: Instant) -> Option<Live> {
        let at = self.live_at.filter(|at| *at <= now)?;
        // However late this one is, the others are not; but what was missed is not made up for.
        let next = at + LIVE_EVERY;
        self.live_at = Some(if next > now { next } else { now + LIVE_EVERY });
        self.is_live_due = false;
        Some(self.sources.live())
    }

    /// How far the control plane has been told by now.
    pub(super) fn marks(&self) -> Marks {
        self.marks
    }
}

#[cfg(test)]
mod tests {
    use http::StatusCode;
    use prometheus_client::registry::Registry;
    use wcdn_types::{BlobId, pb::edge::v1::Keeping};

    use super::*;
    use crate::{
        config, edge::metrics::EdgeMetrics, events::outcome::Dropped, overload::LoadShedMetrics,
    };

    fn sources(outcomes: u64) -> Sources {
        let (log, batch) = (Log::none(), Arc::new(Outcomes::new(Arc::default())));
        (1..=outcomes)
            .for_each(|seq| batch.done(Position { epoch: 1, seq }, Dropped::default(), None));
        let pool = crate::origin::pool::tests::pool(&["a"]);
        let edge = EdgeMetrics::new(&LoadShedMetrics::default(), &mut Registry::default());
        let meters =
            TrafficMeters { edge: Arc::new(edge), origin: Arc::default(), ipfs: Arc::default() };
        let cache = Cache::new(&config::Cache::default(), true, Arc::clone(&log));
        Sources {
            log,
            outcomes: batch,
            pool,
            pins: Arc::default(),
            proofs: Arc::default(),
            meters,
            cache: Arc::new(cache),
            machine: Arc::new(ResourceSampler::new(None)),
            storage: StorageHealth::default(),
            disk_cache_path: PathBuf::new(),
        }
    }

    fn numbers(report: &Report) -> (u64, usize) {
        (report.first_outcome, report.outcomes.len())
    }

    #[tokio::test]
    async fn each_control_plane_is_told_all_and_again_what_it_has_not_heard() {
        let sources = sources(3);
        let welcome = |last_outcome| Welcome { last_outcome, ..Welcome::default() };
        let mut one = Reporter::new(sources.clone(), &welcome(Some(0)), Marks::default());
        let mut other = Reporter::new(sources.clone(), &welcome(Some(2)), Marks::default());
        assert_eq!(numbers(&one.report().0), (1, 3));
        assert_eq!(numbers(&other.report().0), (3, 1));
        assert_eq!(numbers(&one.report().0), (0, 0));
        // That report was lost with its session.
        let mut next = Reporter::new(sources.clone(), &welcome(Some(1)), one.marks());
        assert_eq!(numbers(&next.report().0), (2, 2));
        // This one would count twice.
        let mut older = Reporter::new(sources, &welcome(None), one.marks());
        assert_eq!(numbers(&older.report().0), (0, 0));
    }

    #[tokio::test]
    async fn each_session_begins_with_all_pins_and_goes_on_with_what_changes() {
        let (sources, welcome) = (sources(0), Welcome::default());
        let id = |n| BlobId::from_bytes([n; 32]);
        (0..3).for_each(|n| sources.pins.tell(id(n), Keeping::Filling, ""));
        let mut reporter = Reporter::new(sources.clone(), &welcome, Marks::default());
        let batch = |report: Report| report.pins.map(|pins| (pins.begins, pins.states.len()));
        assert_eq!(batch(reporter.report().0), Some((true, 3)));
        assert_eq!(batch(reporter.report().0), None);
        sources.pins.tell(id(1), Keeping::Held, "");
        reporter.news().await;
        assert_eq!(batch(reporter.report().0), Some((false, 1)));
        let mut next = Reporter::new(sources, &welcome, reporter.marks());
        assert_eq!(batch(next.report().0), Some((true, 3)));
    }

    #[tokio::test]
    async fn how_blobs_are_checked_is_told_when_it_has_changed() {
        let (sources, welcome) = (sources(0), Welcome::default());
        let mut reporter = Reporter::new(sources.clone(), &welcome, Marks::default());
        assert_eq!(reporter.report().0.checks, Some(Checks::default()));
        assert_eq!(reporter.report().0.checks, None);
        sources.proofs.record_verification("proof");
        assert_eq!(reporter.report().0.checks, Some(Checks { by_proof: 1, by_id: 0 }));
    }

    #[tokio::test(start_paused = true)]
    async fn what_the_node_does_just_now_is_told_each_second_to_those_who_want_it() {
        let sources = sources(0);
        let [silent, welcome] =
            [false, true].map(|wants_live| Welcome { wants_live, ..Welcome::default() });
        let mut silent = Reporter::new(sources.clone(), &silent, Marks::default());
        assert_eq!(silent.report().0.live, None);
        let mut reporter = Reporter::new(sources.clone(), &welcome, Marks::default());
        assert!(reporter.report().0.live.is_some());
        assert_eq!(reporter.report().0.live, None);
        sources.meters.edge.responded(ServedFrom::Memory.source(), StatusCode::OK, 0.001);
        reporter.news().await;
        let live = reporter.report().0.live.unwrap();
        assert_eq!((live.requests, live.memory_hits, live.misses), (1, 1, 0));
        assert_eq!(live.heads, [1]);
    }

    #[tokio::test]
    async fn what_does_not_fit_one_report_is_in_the_next() {
        let count = MAX_OUTCOMES as u64 + 1;
        let (sources, welcome) = (sources(count), Welcome::default());
        let mut reporter = Reporter::new(sources.clone(), &welcome, Marks::default());
        let (report, is_all) = reporter.report();
        assert_eq!((numbers(&report), is_all), ((1, MAX_OUTCOMES), false));
        let (report, is_all) = reporter.report();
        assert_eq!((numbers(&report), is_all), ((count, 1), true));
        sources.outcomes.done(Position { epoch: 1, seq: 1 }, Dropped::default(), None);
        reporter.news().await;
        assert_eq!(numbers(&reporter.report().0), (count + 1, 1));
    }
}
