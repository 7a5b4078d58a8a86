//! The Walrus epoch and its schedule, saved so that renewal needs no outside service to know the date.

use serde::{Deserialize, Serialize};
use sqlx::AnyConnection;

use crate::{Commit, Store, StoreError};

/// The last known epoch and its schedule. Times are Unix milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct EpochClock {
    /// The epoch that a source reported last.
    pub epoch: u32,
    /// The expected end of `epoch`.
    pub ends_at_ms: u64,
    /// The length of an epoch.
    pub epoch_ms: u64,
    /// The latest epoch that a full node or a majority of storage nodes has reported; 0 if none has.
    pub confirmed_epoch: u32,
    /// The last time at which `confirmed_epoch` was known to be current.
    pub confirmed_at_ms: u64,
}

/// The saved clock, with the encoded committee that can correct it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SavedEpoch {
    pub clock: EpochClock,
    pub committee: Vec<u8>,
}

/// Time by which an epoch may end late before the next one is assumed to have begun.
const LATE_CHANGE_MS: u64 = 3_600_000;

/// Tolerated difference between the wall clocks of two replicas.
const MAX_CLOCK_SKEW_MS: u64 = 600_000;

impl EpochClock {
    /// Creates an unconfirmed clock for an epoch that may end at any moment.
    pub fn without_schedule(epoch: u32, epoch_ms: u64, now_ms: u64) -> Self {
        Self { epoch, ends_at_ms: now_ms, epoch_ms, confirmed_epoch: 0, confirmed_at_ms: 0 }
    }

    /// Estimates the epoch at `now_ms`. An estimate must never mark a file as expired.
    pub fn estimate(&self, now_ms: u64) -> u32 {
        if !self.is_overdue(now_ms) {
            return self.epoch;
        }
        let passed = (now_ms - self.ends_at_ms) / self.epoch_ms.max(1) + 1;
        self.epoch.saturating_add(u32::try_from(passed).unwrap_or(u32::MAX))
    }

    /// Checks whether the reported epoch should have ended by now.
    pub fn is_overdue(&self, now_ms: u64) -> bool {
        now_ms >= self.ends_at_ms.saturating_add(LATE_CHANGE_MS)
    }

    /// Estimates the start of `epoch`, assuming that all epochs have the same length.
    pub fn start_ms(&self, epoch: u32) -> u64 {
        let span_ms =
            |from: u32, to: u32| u64::from(to.saturating_sub(from)).saturating_mul(self.epoch_ms);
        let next = self.epoch.saturating_add(1);
        self.ends_at_ms.saturating_add(span_ms(next, epoch)).saturating_sub(span_ms(epoch, next))
    }

    /// Returns the first epoch that does not start before `time_ms`.
    pub fn first_epoch_from(&self, time_ms: u64) -> u32 {
        let epoch_ms = self.epoch_ms.max(1);
        let ahead = time_ms.saturating_sub(self.ends_at_ms).div_ceil(epoch_ms);
        let behind = self.ends_at_ms.saturating_sub(time_ms) / epoch_ms;
        let epoch = (u64::from(self.epoch) + 1).saturating_add(ahead).saturating_sub(behind);
        u32::try_from(epoch).unwrap_or(u32::MAX)
    }

    /// Returns the epoch that contains `time_ms`.
    pub fn epoch_at(&self, time_ms: u64) -> u32 {
        self.first_epoch_from(time_ms.saturating_add(1)).saturating_sub(1)
    }

    /// Checks whether this clock was confirmed more recently than `other`, for the same epoch or a later one.
    ///
    /// A confirmation in the future comes from a wall clock that was ahead, and counts as the oldest.
    pub fn supersedes(&self, other: &Self, now_ms: u64) -> bool {
        let latest_ms = now_ms.saturating_add(MAX_CLOCK_SKEW_MS);
        self.confirmed_epoch >= other.confirmed_epoch
            && self.confirmed_at_ms <= latest_ms
            && (self.confirmed_at_ms > other.confirmed_at_ms || other.confirmed_at_ms > latest_ms)
    }

    /// Moves the schedule by as little as possible, so that `epoch` is current at `now_ms`.
    #[must_use]
    pub fn corrected(self, epoch: u32, now_ms: u64) -> Self {
        let expected_end_ms = self.start_ms(epoch.saturating_add(1));
        let ends_at_ms = expected_end_ms.clamp(now_ms, now_ms.saturating_add(self.epoch_ms));
        Self { epoch, ends_at_ms, ..self }
    }
}

/// Returns the saved clock. One that cannot be parsed counts as absent, and the next report replaces it.
pub(crate) async fn saved_clock(
    connection: &mut AnyConnection,
) -> Result<Option<EpochClock>, StoreError> {
    let clock: Option<String> =
        sqlx::query_scalar("SELECT clock FROM walrus_epoch").fetch_optional(connection).await?;
    Ok(clock.and_then(|clock| serde_json::from_str(&clock).ok()))
}

/// Returns the latest epoch that has certainly begun; 0 if unknown.
pub(crate) async fn confirmed_epoch(connection: &mut AnyConnection) -> Result<u32, StoreError> {
    Ok(saved_clock(connection).await?.map_or(0, |clock| clock.confirmed_epoch))
}

impl Store {
    /// Loads the saved epoch, unless it belongs to another network.
    pub async fn saved_epoch(&self, network: &str) -> Result<Option<SavedEpoch>, StoreError> {
        let row: Option<(String, Vec<u8>)> =
            sqlx::query_as("SELECT clock, committee FROM walrus_epoch WHERE network = $1")
                .bind(network)
                .fetch_optional(&self.readers)
                .await?;
        Ok(row.and_then(|(clock, committee)| {
            Some(SavedEpoch { clock: serde_json::from_str(&clock).ok()?, committee })
        }))
    }

    /// Saves the epoch, unless the saved one [supersedes](EpochClock::supersedes) it. An empty committee keeps the saved one.
    pub async fn save_epoch(&self, network: &str, saved: &SavedEpoch) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            // The update locks the row against other replicas.
            let current: Option<String> = sqlx::query_scalar(
                "UPDATE walrus_epoch SET clock = clock WHERE network = $1 RETURNING clock",
            )
            .bind(network.to_owned())
            .fetch_optional(&mut *tx)
            .await?;
            let current = current.and_then(|json| serde_json::from_str::<EpochClock>(&json).ok());
            if current.is_some_and(|clock| clock.supersedes(&saved.clock, crate::now_ms())) {
                return Ok(Commit(tx, ()));
            }
            sqlx::query(
                "INSERT INTO walrus_epoch (one, network, clock, committee) \
                 VALUES (1, $1, $2, $3) ON CONFLICT (one) DO UPDATE SET network = \
                 excluded.network, clock = excluded.clock, \
                 committee = CASE WHEN LENGTH(excluded.committee) = 0 \
                 AND walrus_epoch.network = excluded.network THEN walrus_epoch.committee ELSE \
                 excluded.committee END",
            )
            .bind(network.to_owned())
            .bind(serde_json::json!(saved.clock).to_string())
            .bind(saved.committee.clone())
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Backend, on_both};

    on_both!(
        the_saved_epoch_keeps_its_committee_and_belongs_to_one_network,
        the_latest_confirmation_is_kept_unless_it_is_in_the_future
    );

    const DAY_MS: u64 = 86_400_000;

    /// Epoch 34 lasts from day 86 to day 100.
    const CLOCK: EpochClock = EpochClock {
        epoch: 34,
        ends_at_ms: 100 * DAY_MS,
        epoch_ms: 14 * DAY_MS,
        confirmed_epoch: 34,
        confirmed_at_ms: 90 * DAY_MS,
    };

    #[test]
    fn the_estimate_follows_the_schedule_and_tolerates_a_late_change() {
        let estimates = [90, 100, 101, 113, 114, 464].map(|day| CLOCK.estimate(day * DAY_MS));
        assert_eq!(estimates, [34, 34, 35, 35, 36, 61]);
    }

    #[test]
    fn epoch_starts_are_extrapolated_in_both_directions() {
        let days = [33, 34, 35, 36, 61].map(|epoch| CLOCK.start_ms(epoch) / DAY_MS);
        assert_eq!(days, [72, 86, 100, 114, 464]);
    }

    #[test]
    fn the_epoch_bounds_for_a_time_agree_with_every_epoch_start() {
        let clock = EpochClock { ends_at_ms: 1_000, epoch_ms: 10, ..CLOCK };
        for time_ms in (600..1_100).chain([1, u64::MAX]) {
            for epoch in 1..50 {
                let start_ms = clock.start_ms(epoch);
                assert_eq!(epoch < clock.first_epoch_from(time_ms), start_ms < time_ms);
                assert_eq!(epoch <= clock.epoch_at(time_ms), start_ms <= time_ms);
            }
        }
    }

    #[test]
    fn a_correction_moves_the_schedule_only_if_it_disagrees() {
        let end_day = |epoch, day| CLOCK.corrected(epoch, day * DAY_MS).ends_at_ms / DAY_MS;
        assert_eq!(end_day(36, 120), 128);
        assert_eq!(end_day(35, 120), 120, "a late epoch may end at any moment");
        assert_eq!(end_day(40, 120), 134);
        assert_eq!(CLOCK.corrected(40, 120 * DAY_MS).confirmed_epoch, 34);
    }

    async fn the_latest_confirmation_is_kept_unless_it_is_in_the_future(on: Backend) {
        let (_fresh, store) = on.store().await;
        let future_ms = crate::now_ms() + DAY_MS;
        for (confirmed_at_ms, kept_ms) in [(future_ms, future_ms), (5, 5), (4, 5), (6, 6)] {
            let clock = EpochClock { confirmed_at_ms, ..CLOCK };
            store.save_epoch("main", &SavedEpoch { clock, committee: Vec::new() }).await.unwrap();
            let saved = store.saved_epoch("main").await.unwrap().unwrap();
            assert_eq!(saved.clock.confirmed_at_ms, kept_ms);
        }
    }

    async fn the_saved_epoch_keeps_its_committee_and_belongs_to_one_network(on: Backend) {
        let (_fresh, store) = on.store().await;
        let first = SavedEpoch { clock: CLOCK, committee: vec![1, 2] };
        store.save_epoch("main", &first).await.unwrap();
        let clock = CLOCK.corrected(36, 120 * DAY_MS);
        store.save_epoch("main", &SavedEpoch { clock, committee: Vec::new() }).await.unwrap();
        assert_eq!(store.saved_epoch("main").await.unwrap(), Some(SavedEpoch { clock, ..first }));
        assert_eq!(store.saved_epoch("test").await.unwrap(), None);
        let mut connection = store.readers.acquire().await.unwrap();
        assert_eq!(confirmed_epoch(&mut connection).await.unwrap(), 34);
    }
}
