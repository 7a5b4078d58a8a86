//! The aggregators a node fills from: whom to ask first, and what their failures mean.
//!
//! [`Pool`] keeps them, and [`balance`] puts them in order. Each [`Origin`] has its [`latency`], [`rate_limit`] and
//! [`outlier_detection`], and is asked by an [`attempt`] that holds a [`Permit`]. What came of it is told to control
//! planes by [`traffic`] and [`mismatches`].

pub mod attempt;
pub mod balance;
pub mod hedge;
pub mod latency;
pub mod metrics;
pub mod min_rate;
pub mod mismatches;
mod old_names;
pub mod outlier_detection;
pub mod pool;
pub mod quantile;
pub mod quorum;
pub mod rate_limit;
pub(crate) mod speed;
pub mod traffic;

use std::{
    sync::{
        Arc,
        atomic::{
            AtomicBool, AtomicU32, AtomicU64, AtomicUsize,
            Ordering::{AcqRel, Acquire, Relaxed},
        },
    },
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_types::{BlobId, OriginName};
use wcdn_walrus::{Aggregator, BaseUrl, HttpClient};

#[doc(hidden)]
pub use self::old_names::*;
pub use self::pool::Pool;
use self::{
    attempt::AttemptError,
    hedge::Hedging,
    latency::Latency,
    mismatches::Mismatches,
    outlier_detection::{Availability, Health, Verdict},
    rate_limit::RateLimit,
    speed::{Speed, SpeedMeter},
    traffic::Traffic,
};
use crate::{
    config::{Fetch, OriginSpec},
    origin::metrics::{OriginMetrics, OriginOutcome, Outcome},
};

/// One aggregator, with how it has behaved.
#[derive(Debug)]
pub struct Origin {
    spec: OriginSpec,
    aggregator: Aggregator,
    /// The same client, for blobs that are known to exist.
    bypassing_cached_404: Aggregator,
    authority: String,
    record: Mutex<Record>,
    in_flight: AtomicUsize,
    /// Those of them that are for a few rows.
    parts: AtomicUsize,
    limit: usize,
    served: AtomicU64,
    failed: AtomicU64,
    /// Its share of blobs among others that are as fast; the pool writes it.
    weight: AtomicU32,
    /// Whether it is asked only where no other serves, whatever this node knows; the pool writes it.
    is_banned: AtomicBool,
    traffic: Arc<Traffic>,
    shared: Shared,
}

/// What all origins of a pool share.
#[derive(Debug, Clone)]
struct Shared {
    hedging: Arc<Mutex<Hedging>>,
    mismatches: Arc<Mismatches>,
    metrics: Arc<OriginMetrics>,
}

/// What is known of it; locked for a few lines at a time.
#[derive(Debug)]
struct Record {
    health: Health,
    latency: Latency,
    pace: RateLimit,
    speed: SpeedMeter,
    demoted_until: Option<Instant>,
}

/// Time for which parallel downloads avoid an origin whose range requests were late.
const RANGE_DEMOTION: Duration = Duration::from_secs(60);

/// The right to have one request under way; returned when it is dropped, which is when the body
/// has ended.
#[derive(Debug)]
pub struct Permit {
    origin: Arc<Origin>,
    /// Whether this request tries if the origin is well again.
    probes: bool,
    /// Whether it is for a few rows.
    is_part: bool,
    bypasses_cached_404: bool,
}

/// Why an origin is not to be asked at this moment, though it may be well.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unready {
    /// As many requests as may be are under way.
    #[error("the origin was skipped because it reached its limit of {0} concurrent requests")]
    Full(usize),
    /// Its budget of requests per second is spent.
    #[error("the origin was skipped because it reached its limit of requests per second")]
    Spent,
    /// It said itself how long it is not to be asked.
    #[error("the origin was skipped because it asked the edge to wait {0:.0?} before retrying")]
    Told(Duration),
    /// It failed or had no room a moment ago.
    #[error("the origin was skipped because it recently failed or was busy")]
    Away,
    /// One request tries whether it is well again, and others are to wait for that.
    #[error("the origin was skipped until a test request confirms that it has recovered")]
    Probed,
}

/// How much an origin is needed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// Another is being asked.
    Hedge,
    /// There are others.
    Choice,
    /// It is for a few rows of a large blob, of which there are many: half of the room is left for others.
    Part,
    /// There is no other.
    LastResort,
}

impl Origin {
    fn new(
        spec: OriginSpec,
        http: &HttpClient,
        fetch: &Fetch,
        traffic: Arc<Traffic>,
        shared: Shared,
    ) -> Self {
        let aggregator = Aggregator::new(http.clone(), spec.url.clone());
        Self {
            bypassing_cached_404: aggregator.bypassing_cached_404(),
            aggregator,
            authority: spec.url.authority().to_ascii_lowercase(),
            weight: AtomicU32::new(spec.weight),
            is_banned: AtomicBool::new(spec.ejected),
            spec,
            record: Mutex::new(Record {
                health: Health::default(),
                latency: Latency::default(),
                pace: RateLimit::new(fetch.origin_rate, Instant::now()),
                speed: SpeedMeter::default(),
                demoted_until: None,
            }),
            in_flight: AtomicUsize::new(0),
            parts: AtomicUsize::new(0),
            limit: fetch.max_per_origin,
            served: AtomicU64::new(0),
            failed: AtomicU64::new(0),
            traffic,
            shared,
        }
    }

    /// Takes the terms of a spec that is otherwise the same.
    fn take_terms(&self, spec: &OriginSpec) {
        self.weight.store(spec.weight, Relaxed);
        self.is_banned.store(spec.ejected, Relaxed);
    }

    /// Its name in configuration, logs and metrics.
    pub fn name(&self) -> &OriginName {
        &self.spec.name
    }

    /// Where it answers.
    pub(crate) fn url(&self) -> &BaseUrl {
        &self.spec.url
    }

    /// Its HTTP interface.
    pub fn aggregator(&self) -> &Aggregator {
        &self.aggregator
    }

    /// Host and port, by which independent witnesses are told apart.
    pub fn authority(&self) -> &str {
        &self.authority
    }

    /// Returns the number of requests in flight.
    pub(crate) fn load(&self) -> usize {
        self.in_flight.load(Relaxed)
    }

    /// Returns whether the origin is not ejected, backing off or demoted.
    pub(crate) fn is_healthy_for_ranges(&self) -> bool {
        let (record, now) = (self.record.lock(), Instant::now());
        record.health.availability(now) == Availability::Passing
            && record.demoted_until.is_none_or(|end| end <= now)
            && !self.is_banned.load(Relaxed)
    }

    /// Makes parallel downloads prefer other origins for a while. This does not count as a failure, because storage
    /// nodes that are down make ranges slow at every origin.
    pub(crate) fn demote_for_ranges(&self) {
        self.record.lock().demoted_until = Some(Instant::now() + RANGE_DEMOTION);
    }

    /// Returns whether a quarter of the capacity for range requests would remain for readers who are waiting.
    pub(crate) fn has_capacity_for_read_ahead(&self) -> bool {
        self.parts.load(Relaxed) * 4 < self.limit.div_ceil(2) * 3
    }

    /// Whether its word alone is believed.
    pub fn is_trusted(&self) -> bool {
        self.spec.trusted
    }

    /// The right to ask it, if there is room; never waits.
    ///
    /// # Errors
    /// [`Unready`]; [`Unready::Probed`] only where there is a choice.
    pub fn acquire(self: &Arc<Self>, need: Need) -> Result<Permit, Unready> {
        let now = Instant::now();
        let mut record = self.record.lock();
        let is_passing = record.health.availability(now) == Availability::Passing;
        if need == Need::Hedge && (!is_passing || self.is_banned.load(Relaxed)) {
            return Err(Unready::Away);
        }
        if let Some(wait) = record.health.told_to_wait(now) {
            return Err(Unready::Told(wait));
        }
        if self.in_flight.load(Acquire) > 0
            && matches!(record.health.availability(now), Availability::BackingOff(_))
        {
            return Err(Unready::Away);
        }
        if matches!(need, Need::Choice | Need::Part) && record.health.is_probed() {
            return Err(Unready::Probed);
        }
        let is_part = need == Need::Part;
        if is_part && self.parts.load(Acquire) >= self.limit.div_ceil(2) {
            return Err(Unready::Full(self.limit.div_ceil(2)));
        }
        let room = |under_way: usize| (under_way < self.limit).then_some(under_way + 1);
        let taken = self.in_flight.try_update(AcqRel, Acquire, room);
        taken.map_err(|_| Unready::Full(self.limit))?;
        // From here on the permit returns what was taken.
        self.parts.fetch_add(usize::from(is_part), AcqRel);
        let mut permit =
            Permit { origin: Arc::clone(self), probes: false, is_part, bypasses_cached_404: false };
        let has_budget = record.pace.take(now);
        permit.probes = has_budget && record.health.admit(now);
        drop(record);
        if !has_budget {
            return Err(Unready::Spent);
        }
        self.shared.hedging.lock().asked();
        Ok(permit)
    }

    /// It answered as an origin should, with all the bytes.
    pub fn served(&self) {
        self.served.fetch_add(1, Relaxed);
        self.traffic.served();
        self.count(Outcome::Served);
        self.note(Verdict::Answered);
    }

    /// It failed or refused.
    pub fn failed(&self, error: &AttemptError) {
        self.failed.fetch_add(1, Relaxed);
        self.traffic.failed(error);
        self.count(error.outcome());
        self.note(error.verdict());
    }

    /// It failed with a blob, of which nobody knows yet whether others can read it.
    pub fn failed_with_blob(&self, error: &AttemptError) {
        self.failed.fetch_add(1, Relaxed);
        self.traffic.failed(error);
        self.count(error.outcome());
    }

    /// What it failed with, another served: the answer counts as any other.
    pub fn was_at_fault(&self, verdict: Verdict) {
        self.note(verdict);
    }

    /// Its bytes are not the blob.
    pub fn lied(&self, id: &BlobId) {
        self.failed.fetch_add(1, Relaxed);
        self.traffic.lied();
        self.shared.mismatches.note(self.name(), id);
        self.count(Outcome::Lied);
        self.note(Verdict::Lie);
        tracing::warn!(origin = %self.name(), blob = %id, "origin sent data that does not match the blob ID");
    }

    /// It broke off, and with what others added its bytes were not the blob. Nobody knows whose
    /// fault that is; asked last, it does no harm, and another that lies is found out alone.
    pub fn suspected(&self) {
        self.note(Verdict::Lie);
    }

    /// It was not asked, though it would have been its turn.
    pub fn passed_over(&self) {
        self.count(Outcome::Full);
    }

    /// It refuses blobs of this length as too large.
    pub fn refuses(&self, length: u64) {
        self.record.lock().health.refused(length, Instant::now());
    }

    /// Records the head of a response with `body_length` bytes of a blob of `length`.
    pub(crate) fn began(&self, length: u64, body_length: u64, took: Duration) {
        let mut record = self.record.lock();
        record.health.serves(length);
        record.latency.note(took, Instant::now());
        drop(record);
        self.traffic.head(took);
        self.shared.hedging.lock().record_head(body_length, took);
    }

    /// So many bytes of a body came.
    pub(crate) fn received(&self, bytes: usize) {
        self.traffic.received(bytes as u64);
    }

    /// Its head had not come after so long.
    pub fn kept_waiting(&self, waited: Duration) {
        self.record.lock().latency.note_in_vain(waited, Instant::now());
    }

    /// Its head had not come after so long, and that of another, asked later, had.
    pub fn overtaken(&self, waited: Duration) {
        self.record.lock().latency.note_overtaken(waited, Instant::now());
    }

    fn note(&self, verdict: Verdict) {
        let now = Instant::now();
        let (was, is) = {
            let health = &mut self.record.lock().health;
            let was = health.is_ejected();
            health.note(verdict, now);
            (was, health.is_ejected())
        };
        match (was, is) {
            (false, true) => tracing::warn!(origin = %self.name(), ?verdict, "origin ejected"),
            (true, false) => tracing::info!(origin = %self.name(), "origin is healthy again"),
            _ => {}
        }
    }

    fn count(&self, outcome: Outcome) {
        let label = OriginOutcome { origin: self.name().to_string(), outcome: outcome.as_str() };
        self.shared.metrics.requests.get_or_create(&label).inc();
    }
}

/// Returns the speed of each origin. One that has not responded yet is assumed to be like the fastest, so that it is tried.
pub(crate) fn speeds(origins: &[Arc<Origin>]) -> impl Iterator<Item = Speed> + use<> {
    let measured: Vec<_> = origins.iter().map(|it| it.record.lock().speed.speed()).collect();
    let fastest = measured.iter().flatten().min_by_key(|speed| speed.latency).copied();
    measured.into_iter().map(move |speed| speed.or(fastest).unwrap_or(Speed::ASSUMED))
}

impl Permit {
    /// Who may be asked.
    pub fn origin(&self) -> &Arc<Origin> {
        &self.origin
    }

    /// Sets whether a 404 is checked again with a request that bypasses the origin's cache.
    pub(crate) fn bypassing_cached_404(mut self, bypass: bool) -> Self {
        self.bypasses_cached_404 = bypass;
        self
    }

    /// Returns the client to send the request with.
    pub(crate) fn aggregator(&self) -> &Aggregator {
        if self.bypasses_cached_404 {
            &self.origin.bypassing_cached_404
        } else {
            &self.origin.aggregator
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.origin.in_flight.fetch_sub(1, AcqRel);
        self.origin.parts.fetch_sub(usize::from(self.is_part), AcqRel);
        if self.probes {
            self.origin.record.lock().health.probe_ended(Instant::now());
        }
    }
}
