//! The cost of future renewals, at current prices. Performs no I/O.

use std::collections::BTreeMap;

use wcdn_store::analytics::BucketSize;

use super::{
    census::Group,
    plan::{DAY_MS, Plan},
};

/// The renewals of some groups, repeated term after term.
#[derive(Debug)]
pub struct Forecast {
    now_ms: u64,
    /// The time up to which renewals are listed.
    pub horizon_ms: u64,
    /// Costs by the time at which their renewals start.
    payments: BTreeMap<u64, Cost>,
}

/// The cost of some renewals.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Cost {
    pub frost: u64,
    pub blobs: u64,
}

const YEAR_MS: u64 = 365 * DAY_MS;

/// How far ahead renewals are listed. The limit in epochs bounds the work on a network with very short epochs.
const HORIZON_MS: u64 = 10 * YEAR_MS;
const HORIZON_EPOCHS: u32 = 4_000;

/// Assumed gas for the two transactions that store a blob: 0.01 SUI. Publishers do not report it.
const GAS_PER_BLOB_MIST: u64 = 10_000_000;

impl Cost {
    /// Returns the estimated gas in MIST.
    pub fn mist(self) -> u64 {
        self.blobs.saturating_mul(GAS_PER_BLOB_MIST)
    }

    fn add(&mut self, other: Self) {
        self.frost = self.frost.saturating_add(other.frost);
        self.blobs = self.blobs.saturating_add(other.blobs);
    }
}

impl Forecast {
    /// Forecasts the renewals of `groups`.
    pub fn new<'a>(plan: &Plan, groups: impl IntoIterator<Item = &'a Group>) -> Self {
        let clock = plan.inputs.clock;
        let now_ms = plan.inputs.now_ms;
        let epoch = plan.epoch();
        // Costs by the epoch of the first renewal, and by the number of epochs between two renewals.
        let mut series = BTreeMap::<(u32, u32), Cost>::new();
        for group in groups.into_iter().filter(|group| !group.is_lost()) {
            let term = group.key.term;
            let end_epoch = plan.inputs.end_epoch(group.key.cohort);
            let start_epoch = plan.start_epoch(&group.owner, end_epoch, term);
            let period = plan.renewal_period(group, term);
            let frost = group.units.saturating_mul(plan.inputs.price.unit_frost(term));
            let cost = series.entry((start_epoch.max(epoch), period)).or_default();
            cost.add(Cost { frost, blobs: group.blobs });
        }
        let last_epoch = clock.epoch_at(now_ms.saturating_add(HORIZON_MS));
        let last_epoch = last_epoch.min(epoch.saturating_add(HORIZON_EPOCHS));
        let mut payments = BTreeMap::<u64, Cost>::new();
        for ((first_epoch, period), cost) in series {
            for start_epoch in (first_epoch..=last_epoch).step_by(period as usize) {
                payments.entry(clock.start_ms(start_epoch).max(now_ms)).or_default().add(cost);
            }
        }
        Self { now_ms, horizon_ms: clock.start_ms(last_epoch), payments }
    }

    /// Sums the renewals that start within `span_ms`.
    pub fn cost_within(&self, span_ms: u64) -> Cost {
        let mut total = Cost::default();
        for (_, cost) in self.payments.range(..=self.now_ms.saturating_add(span_ms)) {
            total.add(*cost);
        }
        total
    }

    /// Sums the renewals of the next 365 days.
    pub fn year(&self) -> Cost {
        self.cost_within(YEAR_MS)
    }

    /// Splits [`Self::year`] by calendar month, keyed by the month's start. The first and the last month are partial.
    pub fn months(&self) -> BTreeMap<u64, Cost> {
        let month_of = |time_ms| BucketSize::Month.bucket_start(time_ms);
        let days = (0..=YEAR_MS / DAY_MS).map(|day| self.now_ms + day * DAY_MS);
        let mut months = BTreeMap::from_iter(days.map(|day| (month_of(day), Cost::default())));
        for (time_ms, cost) in self.payments.range(..=self.now_ms + YEAR_MS) {
            months.entry(month_of(*time_ms)).or_default().add(*cost);
        }
        months
    }

    /// Returns the start of the first renewal that these amounts of WAL and SUI cannot pay for, if it is before the horizon.
    pub fn first_unpaid_ms(&self, frost: u64, mist: u64) -> Option<u64> {
        let mut total = Cost::default();
        for (time_ms, cost) in &self.payments {
            total.add(*cost);
            if total.frost > frost || total.mist() > mist {
                return Some(*time_ms);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::renewal::plan::tests::{BLOB_FROST, at, group};

    #[test]
    fn renewals_repeat_until_wal_or_sui_runs_out() {
        let groups = [group("ann", 40, 3), group("bob", 62, 1)];
        let plan = Plan::new(at(34, 0, 0), &groups);
        let forecast = Forecast::new(&plan, &groups);
        assert_eq!(forecast.year(), Cost { frost: 3 * BLOB_FROST, blobs: 3 });
        let months = forecast.months();
        assert_eq!(months.len(), 13);
        assert_eq!(months.values().map(|cost| cost.frost).sum::<u64>(), 3 * BLOB_FROST);

        let unpaid_epoch = |blobs: u64, gas: u64| {
            let time_ms = forecast.first_unpaid_ms(blobs * BLOB_FROST, gas * GAS_PER_BLOB_MIST);
            time_ms.map(|time_ms| plan.inputs.clock.epoch_at(time_ms))
        };
        assert_eq!([2, 3, 4].map(|blobs| unpaid_epoch(blobs, 999)), [39, 61, 64].map(Some));
        assert_eq!(unpaid_epoch(999, 3), Some(61));
        assert_eq!(unpaid_epoch(999, 999), None);
    }
}
