//! A fill from its beginning to its outcome.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU32, Ordering::Relaxed},
    },
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_types::{ContentId, Position};
use wcdn_walrus::SliverHashes;

use super::{
    Fill, Fills, Shared,
    body::Stop,
    charge::FillCharge,
    error::FillError,
    failover::Failover,
    origin_request::{Handover, PendingRequest},
    request::{FillRequest, FillSource},
    state::{Outcome, State},
};
use crate::{
    cache::{fill::metrics::FillResult, negative::Refusal},
    content::{
        Source, UnavailableReason,
        media_type::{self, MediaType, SNIFFED},
    },
    entry::{self, Entry, Key, Level, Part, Record, budget::Reservation},
    fetch::{Latch, trace::Trace},
    peer::client,
    storage_nodes::PendingHashes,
};

/// The work of one fill.
pub(super) struct Task {
    pub(super) shared: Arc<Shared>,
    pub(super) fill: Arc<Fill>,
    pub(super) way: FillSource,
    /// Length of the blob, where it was known before.
    pub(super) total: Option<u64>,
    /// What the bytes must not be older than, by the word of a peer.
    pub(super) least: Position,
    pub(super) began: Instant,
    /// The position that was known when an origin was asked first.
    pub(super) asked: OnceLock<Position>,
    /// That of whoever gave the first bytes; nothing older is added to them.
    pub(super) adopted: OnceLock<Position>,
    /// When the first bytes left their origin, by the word of a peer.
    pub(super) left_origin: OnceLock<SystemTime>,
    /// What its client paid.
    pub(super) charge: FillCharge,
    /// What the blob is proved by; asked for with the first origin.
    pub(super) proof: OnceLock<Option<PendingHashes>>,
    /// The hashes that the edge has computed, because `proof` gave none.
    pub(super) computed_hashes: OnceLock<Arc<SliverHashes>>,
    /// How often a body stood still.
    pub(super) stalls: AtomicU32,
    /// Its part of what blobs that arrive may take together, until it ends.
    pub(super) share: ArrivingShare,
    /// A request that the fill of the whole blob sent before it knew that the blob is too large.
    pub(super) handed_over: Mutex<Option<PendingRequest>>,
    /// Whether a copy from a keeper or neighbor has reserved memory, and is being received.
    pub(super) is_copying: AtomicBool,
    pub(super) region_lookup: RegionLookup,
    pub(super) trace: Trace,
}

/// One body's part of the memory that all arriving blobs may use.
pub(super) type ArrivingShare = Mutex<Option<Reservation>>;

/// The state of one fill's lookup in other regions.
#[derive(Default)]
pub(super) struct RegionLookup {
    /// Set when the sources in this region have missed.
    pub(super) needed: Latch,
    /// Set when aggregator requests may start.
    pub(super) released: Latch,
    /// The response that the fill reads next.
    pub(super) opened: Mutex<Option<Box<client::Download>>>,
    /// Memory for the unread bytes of that response, until the fill reserves the whole body.
    pub(super) window: Mutex<Option<Reservation>>,
    /// The purge token of that response. It replaces the token of an earlier aggregator request.
    pub(super) token: OnceLock<Position>,
}

/// Bytes that are fetched to the end even if nobody waits: the next viewer will thank us.
const LITTLE: u64 = 1 << 20;

impl Task {
    pub(super) fn new(
        shared: Arc<Shared>,
        fill: Arc<Fill>,
        request: &FillRequest,
        charge: FillCharge,
        handover: Option<Handover>,
    ) -> Self {
        shared.metrics.fills.inc();
        shared.running.fetch_add(1, Relaxed);
        let FillRequest { total, min_position: least, .. } = *request;
        Self {
            trace: shared.traces.start(ContentId::Blob(fill.key.id)),
            shared,
            fill,
            way: request.source.clone(),
            total,
            least,
            began: Instant::now(),
            asked: handover.as_ref().map_or_else(OnceLock::new, |it| it.position.into()),
            adopted: OnceLock::new(),
            left_origin: OnceLock::new(),
            charge,
            proof: OnceLock::new(),
            computed_hashes: OnceLock::new(),
            stalls: AtomicU32::new(0),
            share: Mutex::default(),
            handed_over: Mutex::new(handover.map(|it| it.request)),
            is_copying: AtomicBool::new(false),
            region_lookup: RegionLookup::default(),
        }
    }

    /// How new the bytes are at least. For those of origins it is taken before the first one is asked:
    /// whatever is known by then was committed before. Nobody asked means that nothing is known of them.
    pub(super) fn token(&self) -> Position {
        let adopted = self.region_lookup.token.get().or(self.adopted.get());
        adopted.or(self.asked.get()).copied().unwrap_or(Position::ORIGIN)
    }

    /// Runs the fill, leaves the table, and tells its readers the outcome.
    pub(super) async fn run(self) {
        let outcome = tokio::select! {
            outcome = self.fetch_and_verify_length() => outcome,
            () = self.abandoned() => Err(Stop::Failed(FillError::Abandoned)),
            () = self.shared.shutdown.cancelled() => Err(Stop::Failed(FillError::Abandoned)),
        };
        let (outcome, result) = match outcome {
            Ok((entry, source @ Source::Memory)) => (Outcome::Done(entry, source), "disk"),
            Ok((entry, source @ Source::Redis)) => (Outcome::Done(entry, source), "redis"),
            Ok((entry, source @ Source::Peer)) => (Outcome::Done(entry, source), "peer"),
            Ok((entry, source)) => (Outcome::Done(entry, source), "filled"),
            Err(Stop::Large { total }) => {
                self.remember_length(total);
                (Outcome::Large { total, token: self.token() }, "large")
            }
            Err(Stop::Ranges(..) | Stop::NoHashes) => {
                unreachable!("the read from the network handles these")
            }
            Err(Stop::Failed(error)) => {
                let result = self.note(&error);
                self.trace.add_detail(&error.to_string());
                (Outcome::Failed(Arc::new(error)), result)
            }
        };
        self.shared.metrics.fills_total.get_or_create(&FillResult { result }).inc();
        // First, so that whoever hears of a failure may try another way at once, and does not join this one again.
        self.shared.remove_finished(&self.fill);
        let fill = Arc::clone(&self.fill);
        // Releases the client's fill slot before it can send its next request.
        drop(self);
        fill.state.send_modify(|state| {
            if !matches!(outcome, Outcome::Done(..)) {
                // Their room has been given back.
                state.slices.clear();
                state.pieces.clear();
            }
            state.ahead.clear();
            state.outcome = Some(outcome);
        });
    }

    async fn fetch_and_verify_length(&self) -> Result<(Arc<Entry>, Source), Stop> {
        match self.fetch().await {
            Err(Stop::Large { total }) => {
                Err(Stop::Large { total: Box::pin(self.verified_length(total)).await? })
            }
            outcome => outcome,
        }
    }

    /// Returns a handle to the fills, for the same source as this one.
    pub(super) fn fills(&self) -> Fills {
        Fills { shared: Arc::clone(&self.shared), way: self.way.clone() }
    }

    /// Remembers how long a large blob is, so that the next viewer's request goes to its slices.
    pub(super) fn remember_length(&self, total: u64) {
        let level = self.fills().level_of_slices();
        self.remember(Part::Probe, Bytes::new(), MediaType::OCTET_STREAM, total, level);
    }

    /// Caches the verified length and media type of a blob, which every later seek needs.
    pub(super) fn remember_beginning(&self, total: u64) {
        let state = self.fill.state.borrow();
        let media = media_type::sniff(state.beginning(), None).without_charset();
        let bytes = state.beginning().iter().copied().take(SNIFFED).collect();
        drop(state);
        self.remember(Part::Beginning, bytes, media, total, Level::Full);
        self.remember_length(total);
    }

    fn remember(&self, part: Part, bytes: Bytes, media: MediaType, total: u64, level: Level) {
        let (length, digest) = (bytes.len() as u64, blake3::hash(&bytes));
        let Some(held) = self.shared.cache.reserve(entry::cost(length)) else { return };
        let (token, inserted) = (self.token(), SystemTime::now());
        let record = Record { length, total, media, level, digest, token, inserted };
        let slices = if bytes.is_empty() { Vec::new() } else { vec![bytes] };
        let entry = Entry::new(record, self.etag(), slices, held);
        self.shared.cache.admit(Key { part, ..self.fill.key }, Arc::new(entry));
    }

    /// Remembers and logs a failure; says under which word it counts.
    fn note(&self, error: &FillError) -> &'static str {
        let id = self.fill.key.id;
        match error {
            FillError::NotFound => {
                self.refuse(UnavailableReason::NotFound);
                "not_found"
            }
            FillError::Blocked => {
                self.refuse(UnavailableReason::Blocked);
                "blocked"
            }
            FillError::Withheld => "withheld",
            FillError::Abandoned | FillError::Overtaken => "abandoned",
            FillError::Shed(reason) => {
                self.shared.metrics.shed(*reason);
                "shed"
            }
            error => {
                tracing::warn!(blob = %id, error = error as &dyn std::error::Error, "cache fill failed");
                "failed"
            }
        }
    }

    /// Remembers what origins said. What a peer said was remembered when it was heard.
    fn refuse(&self, absence: UnavailableReason) {
        if let Some(asked) = self.asked.get() {
            let refusal = Refusal::new(absence, *asked, Duration::ZERO);
            self.shared.cache.refuse(self.fill.key.id, refusal);
        }
    }

    /// Ends when nobody reads for some time, and more than a little is left to fetch.
    async fn abandoned(&self) {
        let Self { shared, fill, .. } = self;
        let reserve = || shared.unread.reserve(fill.state.borrow().length.unwrap_or_default());
        let remove = |is_idle: &dyn Fn() -> bool| {
            // A length not known yet is waited for: otherwise a slow origin and an impatient
            // viewer who tries again and again would never meet.
            let much_left = fill.state.borrow().missing_bytes().is_some_and(|it| it > LITTLE);
            let expects_retry = fill.state.borrow().expects_retry;
            much_left && !expects_retry && shared.remove_if_idle(fill, is_idle)
        };
        fill.demand.abandoned(reserve, remove).await;
    }

    /// Notes how much is fetched. Whether it is worth going on without readers can be told only now.
    pub(super) fn has_length(&self, length: u64) {
        let mut was_known = true;
        self.fill.state.send_if_modified(|state| {
            was_known = state.length.replace(length).is_some();
            // No reader waits for it.
            false
        });
        if !was_known && length > LITTLE {
            self.fill.demand.recheck();
        }
    }

    /// Forgets the bytes so far.
    ///
    /// # Errors
    /// [`FillError::Corrupt`] when readers have some of them already.
    pub(super) fn restart(&self, failover: &Failover) -> Result<(), FillError> {
        if self.streams() {
            return Err(FillError::Corrupt { tried: failover.tried().clone() });
        }
        self.fill.state.send_modify(State::restart);
        Ok(())
    }

    /// Whether readers may have bytes already.
    pub(super) fn streams(&self) -> bool {
        self.fill.state.borrow().head.is_some()
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.shared.metrics.fills.dec();
        self.shared.running.fetch_sub(1, Relaxed);
    }
}
