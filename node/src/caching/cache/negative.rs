//! Ids that origins refused a moment ago.

use std::{collections::HashMap, time::Duration};

#[allow(deprecated)]
pub use crate::content::Absence;
#[doc(hidden)]
pub use crate::content::UnavailableReason;
use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_types::{BlobId, Position};

use super::Cache;

/// A short memory of absences, so that a page with a dead link does not hammer the origins.
///
/// Short, because a blob appears seconds after it was asked for too early; bounded, because
/// anybody can ask for random ids.
#[derive(Debug)]
pub struct Negative {
    ttl: Duration,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    refusals: HashMap<BlobId, Refusal>,
    /// Blobs that there are by now, since which event, and when that was heard: who was asked before it may still say no.
    certified: HashMap<BlobId, (Position, Instant)>,
    /// When those that have expired were looked for last.
    swept: Option<Instant>,
}

/// What origins said, and when.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Refusal {
    /// What they said.
    pub absence: UnavailableReason,
    /// The position that was known when they were asked.
    pub token: Position,
    said: Instant,
}

/// Ids remembered; beyond it the expired ones are dropped, then nothing is added.
const MAX_IDS: usize = 16_384;

/// Certifications that are remembered. When the table is full, the older half is dropped.
const MAX_CERTIFIED: usize = 16_384;

/// How long a blob counts as recently certified. This exceeds the time for which a proxy in front of
/// an aggregator caches a 404: one minute in the Walrus operator guide.
const CERTIFIED_FOR: Duration = Duration::from_secs(300);

/// Looking for those that have expired goes through all, so it is not done for each one more.
const SWEEP_PAUSE: Duration = Duration::from_millis(100);

impl Refusal {
    /// What was said so long ago.
    pub fn new(absence: UnavailableReason, token: Position, ago: Duration) -> Self {
        let now = Instant::now();
        Self { absence, token, said: now.checked_sub(ago).unwrap_or(now) }
    }

    /// How long ago it was said.
    pub fn age(&self) -> Duration {
        self.said.elapsed()
    }

    /// Whether it says that there is none of a blob that there is since this event, and was asked for before.
    fn is_over(&self, certified: Position) -> bool {
        self.absence == UnavailableReason::NotFound && self.token < certified
    }
}

impl Negative {
    /// Remembers for `ttl`.
    pub fn new(ttl: Duration) -> Self {
        Self { ttl, known: Mutex::default() }
    }

    /// What was said of `id`, if it was said within the time to live.
    pub fn get(&self, id: &BlobId) -> Option<Refusal> {
        let refusal = *self.known.lock().refusals.get(id)?;
        (refusal.age() < self.ttl).then_some(refusal)
    }

    /// Forgets that there is no such blob, for since this event there is.
    pub fn certified(&self, id: BlobId, at: Position) {
        let now = Instant::now();
        let Known { refusals, certified, .. } = &mut *self.known.lock();
        if refusals.get(&id).is_some_and(|refusal| refusal.is_over(at)) {
            refusals.remove(&id);
        }
        if certified.len() >= MAX_CERTIFIED {
            let mut ages: Vec<_> = certified.iter().map(|(id, (_, heard))| (*heard, *id)).collect();
            let (older, ..) =
                ages.select_nth_unstable_by_key(MAX_CERTIFIED / 2, |(heard, _)| *heard);
            for (_, id) in older {
                certified.remove(id);
            }
        }
        certified.insert(id, (at, now));
    }

    /// Returns true if origins may still have a cached 404 from before the blob was certified.
    fn is_recently_certified(&self, id: &BlobId) -> bool {
        let known = self.known.lock();
        known.certified.get(id).is_some_and(|(_, heard)| heard.elapsed() < CERTIFIED_FOR)
    }

    /// Remembers an absence.
    pub fn insert(&self, id: BlobId, refusal: Refusal) {
        let now = Instant::now();
        let Known { refusals, certified, swept } = &mut *self.known.lock();
        if certified.get(&id).is_some_and(|(at, _)| refusal.is_over(*at)) {
            return;
        }
        if refusals.len() >= MAX_IDS && swept.is_none_or(|swept| now >= swept + SWEEP_PAUSE) {
            *swept = Some(now);
            refusals.retain(|_, refusal| now < refusal.said + self.ttl);
        }
        if refusals.len() < MAX_IDS {
            refusals.insert(id, refusal);
        }
    }
}

impl Cache {
    /// Returns true if origins may still have a cached 404 from before the blob was certified.
    pub(crate) fn is_recently_certified(&self, id: &BlobId) -> bool {
        self.negative.is_recently_certified(id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(n: u16) -> BlobId {
        let mut bytes = [0; 32];
        bytes[..2].copy_from_slice(&n.to_le_bytes());
        BlobId::from_bytes(bytes)
    }

    #[tokio::test(start_paused = true)]
    async fn an_absence_is_believed_for_its_time_and_no_longer() {
        let negative = Negative::new(Duration::from_secs(2));
        let fresh = Refusal::new(UnavailableReason::NotFound, Position::ORIGIN, Duration::ZERO);
        let older =
            Refusal::new(UnavailableReason::Blocked, Position::ORIGIN, Duration::from_secs(1));
        negative.insert(id(1), fresh);
        negative.insert(id(2), older);
        tokio::time::advance(Duration::from_millis(999)).await;
        assert_eq!(negative.get(&id(2)), Some(older));
        tokio::time::advance(Duration::from_millis(1_000)).await;
        assert_eq!((negative.get(&id(1)), negative.get(&id(2))), (Some(fresh), None));
        tokio::time::advance(Duration::from_millis(1)).await;
        assert_eq!(negative.get(&id(1)), None);
        assert_eq!(negative.get(&id(3)), None);
    }

    #[tokio::test(start_paused = true)]
    async fn what_was_said_before_a_blob_was_certified_is_not_believed_and_what_is_said_later_is() {
        let negative = Negative::new(Duration::from_secs(2));
        let at = |seq| Position { epoch: 1, seq };
        let said = |absence, seq| Refusal::new(absence, at(seq), Duration::ZERO);
        negative.insert(id(1), said(UnavailableReason::NotFound, 4));
        negative.insert(id(2), said(UnavailableReason::Blocked, 4));
        negative.certified(id(1), at(5));
        negative.certified(id(2), at(5));
        assert_eq!(negative.get(&id(1)), None);
        assert!(negative.get(&id(2)).is_some(), "it is withheld, not absent");
        negative.insert(id(1), said(UnavailableReason::NotFound, 4));
        assert_eq!(negative.get(&id(1)), None, "an origin was asked before");
        negative.insert(id(1), said(UnavailableReason::NotFound, 5));
        assert!(negative.get(&id(1)).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn the_newest_certifications_are_remembered_until_they_expire() {
        let negative = Negative::new(Duration::from_secs(2));
        negative.certified(id(0), Position::ORIGIN);
        tokio::time::advance(Duration::from_secs(1)).await;
        (1..=20_000).for_each(|n| negative.certified(id(n), Position::ORIGIN));
        assert!(negative.known.lock().certified.len() <= MAX_CERTIFIED);
        assert!(!negative.is_recently_certified(&id(0)));
        assert!(negative.is_recently_certified(&id(20_000)));
        tokio::time::advance(CERTIFIED_FOR).await;
        assert!(!negative.is_recently_certified(&id(20_000)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_flood_of_random_ids_is_bounded_and_passes() {
        let negative = Negative::new(Duration::from_secs(2));
        let refusal =
            || Refusal::new(UnavailableReason::NotFound, Position::ORIGIN, Duration::ZERO);
        for n in 0..=u16::MAX {
            negative.insert(id(n), refusal());
        }
        assert_eq!(negative.known.lock().refusals.len(), MAX_IDS);
        tokio::time::advance(Duration::from_secs(3)).await;
        negative.insert(id(7), refusal());
        assert_eq!(negative.known.lock().refusals.len(), 1);
    }
}
