//! An amount of renewal work, and the time that it takes.

use super::census::Group;
use crate::price::PriceModel;

/// Blobs to renew. Amounts are in FROST.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Load {
    blobs: u64,
    /// The time that the transfers take, with as many in parallel as are allowed.
    pub(super) transfer_ms: u64,
    pub(super) frost: u64,
    pub(super) largest_frost: u64,
}

/// The limits on concurrent renewals.
#[derive(Debug, Clone, Copy)]
pub(super) struct Concurrency {
    pub(super) at_once: usize,
    pub(super) reserve_bytes: u64,
}

/// Time after which spent budget is used again: 24 hours, plus the wait for the next round.
const BUDGET_CYCLE_MS: u64 = 25 * 3_600_000;

/// Assumed time to download and store a blob: a fixed part, and a part for each MiB.
const BLOB_MS: u64 = 60_000;
const MIB_MS: u64 = 1_000;

impl Load {
    pub(super) fn of_group(group: &Group, price: PriceModel, concurrency: Concurrency) -> Self {
        let unit_frost = price.unit_frost(group.key.term);
        Self {
            blobs: group.blobs,
            transfer_ms: concurrency.transfer_ms(group),
            frost: group.units.saturating_mul(unit_frost),
            largest_frost: group.largest_units.saturating_mul(unit_frost),
        }
    }

    pub(super) fn add(&mut self, other: Self) {
        self.blobs = self.blobs.saturating_add(other.blobs);
        self.transfer_ms = self.transfer_ms.saturating_add(other.transfer_ms);
        self.frost = self.frost.saturating_add(other.frost);
        self.largest_frost = self.largest_frost.max(other.largest_frost);
    }

    /// Returns the share of the work that `max_frost` pays for.
    pub(super) fn limited_to(self, max_frost: u64) -> Self {
        if self.frost <= max_frost {
            return self;
        }
        let share = |amount: u64| {
            let part = u128::from(amount) * u128::from(max_frost) / u128::from(self.frost);
            u64::try_from(part).unwrap_or(amount)
        };
        Self {
            blobs: share(self.blobs),
            transfer_ms: share(self.transfer_ms),
            frost: max_frost,
            largest_frost: self.largest_frost.min(max_frost),
        }
    }

    /// Returns an upper bound on the time that a daily budget needs to pay for the work. A budget of 0 is no limit.
    ///
    /// A day's purchases stop at the first blob that does not fit, so part of the budget stays unspent. The result is the lower of
    /// two bounds: one from the least that a day spends, and one from the fewest blobs that it buys.
    pub(super) fn payment_ms(self, budget: u64) -> u64 {
        if budget == 0 {
            return 0;
        }
        // The unspent part is less than the largest blob. On average it is also less than half of the budget, because a day's
        // purchases and the next day's first one together exceed the budget.
        let frost_per_day = budget.saturating_sub(self.largest_frost).max(budget.div_ceil(2));
        let by_cost = cycles_ms(self.frost, frost_per_day);
        match budget / self.largest_frost.max(1) {
            0 => by_cost,
            blobs_per_day => by_cost.min(cycles_ms(self.blobs, blobs_per_day)),
        }
    }
}

impl Concurrency {
    /// Estimates the time that a group's transfers take.
    ///
    /// The reserve on disk holds fewer large blobs than small ones. The census does not have each blob's size, so the time for the
    /// bytes assumes the worst case: that all of them are in blobs of the largest size.
    fn transfer_ms(self, group: &Group) -> u64 {
        let mean_bytes = group.bytes / group.blobs.max(1);
        // A unit is an encoded MiB, and encoding multiplies the size by at least 4.5, so a unit holds at most 2/9 MiB.
        let largest_bytes = (group.largest_units.saturating_mul(2 << 20) / 9).max(mean_bytes);
        let blobs_ms = group.blobs.saturating_mul(BLOB_MS) / self.parallel_blobs(mean_bytes);
        let bytes_ms =
            (group.bytes >> 20).saturating_mul(MIB_MS) / self.parallel_blobs(largest_bytes);
        blobs_ms.saturating_add(bytes_ms)
    }

    fn parallel_blobs(self, blob_bytes: u64) -> u64 {
        let fitting = self.reserve_bytes / blob_bytes.max(1);
        fitting.min(self.at_once as u64).max(1)
    }
}

/// Returns the time that `amount` takes at `per_cycle` for each budget cycle.
fn cycles_ms(amount: u64, per_cycle: u64) -> u64 {
    let ms = u128::from(amount) * u128::from(BUDGET_CYCLE_MS) / u128::from(per_cycle);
    u64::try_from(ms).unwrap_or(u64::MAX)
}
