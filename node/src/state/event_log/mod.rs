//! This node's state derived from the control plane's event log.
//!
//! - [`removed`]: purges, checked before bytes are served from any cache tier
//! - [`blocked`]: content that is answered with 451
//! - [`guard`]: block checks for responses in progress
//! - [`pins`]: blobs to keep cached
//! - `warm`: blobs of warm vaults and sites
//! - [`keys`]: API keys
//! - [`revoked_keys`]: API keys whose signed URLs are rejected
//! - [`words`]: the latest event for each ID
//! - [`positions`]: the known log position, and when the head was last confirmed
//! - `lineage`: which database the log comes from
//! - `proof`: a control plane's signature on the position
//! - [`disk`]: state that must survive a crash
//!
//! A cache hit costs two atomic loads for purges, one for blocks and one for startup, plus a clock read if there is a
//! lease.

pub mod blocked;
pub mod disk;
pub mod guard;
pub mod keys;
pub(crate) mod lineage;
pub mod metrics;
pub mod pins;
pub mod positions;
pub(crate) mod proof;
pub mod removed;
pub mod revoked_keys;
pub(crate) mod warm;
pub mod words;

use std::{
    sync::{
        Arc,
        atomic::{
            AtomicBool, AtomicU64,
            Ordering::{Acquire, Release, SeqCst},
        },
    },
    time::Duration,
};

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use wcdn_types::{BlobId, ContentId, Position};

use self::{
    blocked::Blocked,
    disk::Kept,
    keys::ApiKeys,
    lineage::Lineage,
    metrics::{EventMetrics, Tier},
    pins::Pins,
    positions::Positions,
    removed::Removed,
    revoked_keys::RevokedKeys,
    warm::WarmSet,
};

/// This node's view of the event log.
#[derive(Debug)]
pub struct Log {
    /// Purged content.
    pub removed: Removed,
    /// Blocked content.
    pub blocked: Blocked,
    /// Pinned blobs.
    pub pins: Pins,
    /// API keys.
    pub keys: ApiKeys,
    /// API keys whose signed URLs are rejected.
    pub revoked_keys: RevokedKeys,
    /// This node's progress through the log.
    pub positions: Positions,
    /// Metrics for events and their effects.
    pub metrics: Arc<EventMetrics>,
    pub(crate) lineage: Lineage,
    pub(crate) warm: WarmSet,
    lease: Option<Lease>,
    /// Whether the node has enough state to serve requests.
    is_serving: AtomicBool,
    /// Block generation. Responses in progress compare it before each chunk.
    generation: AtomicU64,
    /// Token that is cancelled and replaced on every block. Each connection waits on its own child token, to avoid lock
    /// contention.
    block_signal: Mutex<CancellationToken>,
}

/// Whether and how a node follows an event log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogFollowMode {
    /// There is no log; local state is authoritative.
    None,
    /// The node follows a control plane's log, and periodically confirms its head.
    Log(Lease),
}

/// Deprecated. This is a re-export because variants cannot be imported through a type alias.
#[doc(hidden)]
pub use LogFollowMode as Follows;

/// Validity period of a confirmation of the log's head, and the behavior on expiry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lease {
    /// Validity period, measured from when the confirmation was requested.
    pub window: Duration,
    /// Whether the node stops serving when the lease expires.
    pub is_strict: bool,
}

/// Freshness of this node's view of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogFreshness {
    /// The view is current, or there is no log.
    Confirmed,
    /// The view may be stale, and responses indicate that.
    Unconfirmed,
    /// The view may be stale or is not loaded yet, and nothing is served.
    Fenced,
}

/// Deprecated. This is a re-export because variants cannot be imported through a type alias.
#[doc(hidden)]
pub use LogFreshness as Confirmation;

impl Log {
    /// Creates the log state, restoring `saved` if present.
    pub fn new(follows: LogFollowMode, saved: Option<&Kept>, metrics: Arc<EventMetrics>) -> Self {
        let position = saved.map_or(Position::ORIGIN, |saved| saved.position);
        let (removed, blocked, pins) = (Removed::default(), Blocked::default(), Pins::default());
        let revoked_keys = RevokedKeys::default();
        if let Some(saved) = saved {
            removed.begin(position.epoch);
            removed.merge(&saved.removals);
            for (id, event) in &saved.words {
                blocked.hear(&[*id], *event);
            }
            for (id, event) in &saved.pins {
                pins.hear(&[*id], *event);
            }
            for (id, at) in &saved.revoked_keys {
                revoked_keys.insert(id.clone(), *at);
            }
        }
        // Purges are saved out of order. Anything fetched from now on is newer than all of them.
        let latest = saved.map_or(0, |saved| saved.removals.latest());
        let lease = match follows {
            LogFollowMode::Log(lease) => Some(lease),
            LogFollowMode::None => None,
        };
        let positions = Positions::new(position, lease.is_some());
        positions.hear(Position { epoch: removed.epoch(), seq: latest });
        Self {
            removed,
            blocked,
            pins,
            keys: ApiKeys::default(),
            revoked_keys,
            positions,
            metrics,
            lineage: Lineage::default(),
            warm: WarmSet::default(),
            lease,
            is_serving: AtomicBool::new(lease.is_none() || position > Position::ORIGIN),
            generation: AtomicU64::new(0),
            block_signal: Mutex::default(),
        }
    }

    /// Returns the state of a node that follows no log: nothing is purged or blocked.
    pub fn none() -> Arc<Self> {
        Arc::new(Self::new(LogFollowMode::None, None, Arc::default()))
    }

    /// Returns whether bytes of `id` whose fetch began at `token` may be served. Counts rejections.
    pub fn admits(&self, id: &BlobId, token: Position, tier: Tier) -> bool {
        let is_removed = self.removed.covers(id, token);
        if is_removed {
            self.metrics.rejected(tier);
        }
        !is_removed
    }

    /// Like `admits`, for bytes that another node attests. Bytes from a position ahead of this node's are rejected for
    /// now: otherwise an attacker with the cluster key could create entries that no purge removes.
    pub fn admits_peer_attested(&self, id: &BlobId, token: Position, tier: Tier) -> bool {
        let is_possible = token <= self.positions.known();
        if !is_possible {
            self.metrics.rejected(tier);
        }
        is_possible && self.admits(id, token, tier)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `admits_peer_attested`")]
    pub fn admits_from_others(&self, id: &BlobId, token: Position, tier: Tier) -> bool {
        self.admits_peer_attested(id, token, tier)
    }

    /// Returns whether the content is blocked.
    pub fn is_blocked(&self, content: &ContentId) -> bool {
        self.blocked.is_content_blocked(content)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `is_blocked`")]
    pub fn withholds(&self, content: &ContentId) -> bool {
        self.is_blocked(content)
    }

    /// Aborts responses in progress whose content is now blocked.
    pub fn abort_blocked_responses(&self) {
        // Must follow the update of the blocked set, which readers check when they see the new generation.
        self.generation.fetch_add(1, SeqCst);
        std::mem::take(&mut *self.block_signal.lock()).cancel();
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `abort_blocked_responses`")]
    pub fn cut(&self) {
        self.abort_blocked_responses()
    }

    /// Returns the block generation. A response reads it before its block check, and rechecks when it changes.
    pub fn block_generation(&self) -> u64 {
        self.generation.load(SeqCst)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `block_generation`")]
    pub fn blocks(&self) -> u64 {
        self.block_generation()
    }

    /// Returns a token that is cancelled at the next block.
    pub fn next_block_cancellation(&self) -> CancellationToken {
        self.block_signal.lock().child_token()
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `next_block_cancellation`")]
    pub fn next_block(&self) -> CancellationToken {
        self.next_block_cancellation()
    }

    /// Starts serving, because the node has enough state or cannot obtain it.
    pub fn start_serving(&self) {
        self.is_serving.store(true, Release);
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `start_serving`")]
    pub fn begin(&self) {
        self.start_serving()
    }

    /// Returns whether the node has started serving.
    pub fn has_started_serving(&self) -> bool {
        self.is_serving.load(Acquire)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `has_started_serving`")]
    pub fn has_begun(&self) -> bool {
        self.has_started_serving()
    }

    /// Returns whether a control plane has read the end of the log from its database within `period`, or there is no log.
    pub(crate) fn is_head_confirmed_within(&self, period: Duration) -> bool {
        self.lease.is_none() || self.positions.confirmed_ago().is_some_and(|ago| ago < period)
    }

    /// Returns whether this node's view of the log is fresh enough to serve.
    pub fn confirmation(&self) -> LogFreshness {
        if !self.has_started_serving() {
            return LogFreshness::Fenced;
        }
        match self.lease {
            None => LogFreshness::Confirmed,
            Some(lease) if self.positions.confirmed_ago().is_some_and(|ago| ago < lease.window) => {
                LogFreshness::Confirmed
            }
            Some(Lease { is_strict: true, .. }) => LogFreshness::Fenced,
            Some(_) => LogFreshness::Unconfirmed,
        }
    }
}
