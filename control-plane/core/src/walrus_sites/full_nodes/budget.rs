//! The rate limit of one full node, and its division between priorities.
//!
//! All calls draw on one token bucket. Lower priorities stop before it is empty: new discoveries at one half, the
//! calls of admitted discoveries, version checks and background work at one third, and updates at one fifth. So each
//! priority finds a reserve that the lower ones cannot use, and while it uses that reserve, they get none of the
//! refill.

use std::time::Duration;

use tokio::time::Instant;
use wcdn_daemon::gcra::{Rate, Spent};

/// The importance of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Priority {
    /// Polls, updates of pinned sites, and operator calls.
    Sync,
    /// Updates of other sites, which anyone can cause.
    Update,
    /// Loads that viewers trigger.
    Discovery,
    /// Version checks that viewers trigger by requesting a missing blob.
    Check,
    /// Expiry checks.
    Background,
}

#[derive(Debug)]
pub(super) struct Budget {
    created_at: Instant,
    calls: Spent,
    sync_rate: Rate,
    update_rate: Rate,
    low_priority_rate: Rate,
    /// Update calls. Their own limit leaves a part of the rate for discoveries.
    updates: Spent,
    update_share: Rate,
    /// Admitted discoveries. They take their tokens later, so `calls` alone would admit any number at once.
    admissions: Spent,
    admission_rate: Rate,
    /// Background calls. Their own limit keeps them from blocking the admission of discoveries.
    background: Spent,
    background_rate: Rate,
    /// Version checks. They have their own limit for the same reason.
    checks: Spent,
    check_rate: Rate,
}

/// Size of the bucket, in seconds of its rate.
const BURST_SECS: u32 = 15;

impl Priority {
    /// Returns how long a call may wait for a node and a token.
    pub(super) fn max_wait(self) -> Duration {
        Duration::from_secs(match self {
            Self::Sync => 10,
            Self::Discovery | Self::Check => 5,
            Self::Update | Self::Background => 30,
        })
    }
}

impl Budget {
    pub(super) fn new(per_second: u32, now: Instant) -> Self {
        let per_second = per_second.max(1);
        let rate = |burst_secs: u32| {
            Rate::new(per_second, per_second.saturating_mul(burst_secs)).expect("the rate is not 0")
        };
        // A third of the rate, with a third of the burst.
        let background = Rate::per_minute(per_second.saturating_mul(20));
        // A quarter of the rate, with a quarter of the burst.
        let checks = Rate::per_minute(per_second.saturating_mul(15));
        // Two thirds of the rate.
        let updates = Rate::per_minute(per_second.saturating_mul(40));
        Self {
            created_at: now,
            calls: Spent::default(),
            sync_rate: rate(BURST_SECS),
            update_rate: rate(BURST_SECS * 4 / 5),
            low_priority_rate: rate(BURST_SECS * 2 / 3),
            updates: Spent::default(),
            update_share: updates.expect("the rate is not 0"),
            admissions: Spent::default(),
            admission_rate: rate(BURST_SECS / 3),
            background: Spent::default(),
            background_rate: background.expect("the rate is not 0").half().half(),
            checks: Spent::default(),
            check_rate: checks.expect("the rate is not 0").half().half(),
        }
    }

    /// Takes a token, or returns the time until there is one.
    pub(super) fn take(&self, priority: Priority, now: Instant) -> Result<(), Duration> {
        let now = self.nanos(now);
        let (share, share_rate, rate) = match priority {
            Priority::Sync => return self.calls.take(self.sync_rate, now),
            Priority::Discovery => return self.calls.take(self.low_priority_rate, now),
            Priority::Update => (&self.updates, self.update_share, self.update_rate),
            Priority::Check => (&self.checks, self.check_rate, self.low_priority_rate),
            Priority::Background => {
                (&self.background, self.background_rate, self.low_priority_rate)
            }
        };
        share.take(share_rate, now)?;
        self.calls.take(rate, now).inspect_err(|_| share.refund(share_rate))
    }

    /// Admits one discovery if the bucket has capacity for its calls.
    pub(super) fn admit_discovery(&self, now: Instant) -> bool {
        let now = self.nanos(now);
        self.calls.has_room(self.sync_rate.half(), now)
            && self.admissions.take(self.admission_rate, now).is_ok()
    }

    fn nanos(&self, now: Instant) -> u64 {
        u64::try_from(now.saturating_duration_since(self.created_at).as_nanos()).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{Priority::*, *};

    const TICK: Duration = Duration::from_millis(100);

    fn drain(budget: &Budget, priority: Priority, now: Instant) -> usize {
        (0..).take_while(|_| budget.take(priority, now).is_ok()).count()
    }

    #[test]
    fn a_first_load_does_not_wait_even_at_the_lowest_rate() {
        let now = Instant::now();
        let budget = Budget::new(1, now);
        assert_eq!(drain(&budget, Background, now), 5);
        assert!(budget.admit_discovery(now));
        assert_eq!(drain(&budget, Discovery, now), 5);
    }

    #[test]
    fn sync_keeps_its_rate_and_a_reserve_under_a_sustained_flood() {
        let start = Instant::now();
        let budget = Budget::new(2, start);
        for tick in 0..3_000 {
            let now = start + TICK * tick;
            drain(&budget, Discovery, now);
            drain(&budget, Background, now);
            if tick % 5 == 0 {
                assert_eq!(budget.take(Sync, now), Ok(()), "tick {tick}");
            }
        }
        let later = start + TICK * 4_000;
        assert_eq!([Discovery, Sync].map(|priority| drain(&budget, priority, later)), [20, 10]);
    }

    #[test]
    fn a_flood_of_unknown_names_leaves_tokens_for_background_work() {
        let start = Instant::now();
        let (budget, mut background_calls) = (Budget::new(2, start), 0);
        for tick in 0..=600 {
            let now = start + TICK * tick;
            while budget.admit_discovery(now) {
                assert_eq!(budget.take(Discovery, now), Ok(()));
            }
            background_calls += drain(&budget, Background, now);
        }
        assert_eq!(background_calls, 50);
    }

    #[test]
    fn updates_rank_between_sync_and_discovery_and_leave_a_share_of_the_rate() {
        let start = Instant::now();
        let budget = Budget::new(2, start);
        assert_eq!([Discovery, Update, Sync].map(|it| drain(&budget, it, start)), [20, 4, 6]);
        let mut calls = [0; 2];
        for tick in 1..=3_600 {
            let taken = [Discovery, Update].map(|it| drain(&budget, it, start + TICK * tick));
            if tick > 3_000 {
                calls = [calls[0] + taken[0], calls[1] + taken[1]];
            }
        }
        assert!(calls[0].abs_diff(40) <= 1 && calls[1].abs_diff(80) <= 1, "{calls:?}");
    }

    #[test]
    fn a_flood_of_version_checks_gets_a_quarter_of_the_rate_and_blocks_no_discovery() {
        let start = Instant::now();
        let (budget, mut checks) = (Budget::new(2, start), 0);
        for tick in 0..=600 {
            let now = start + TICK * tick;
            checks += drain(&budget, Check, now);
            if tick % 10 == 0 {
                assert!(budget.admit_discovery(now), "tick {tick}");
                assert_eq!(budget.take(Discovery, now), Ok(()));
            }
        }
        assert_eq!(checks, 8 + 30);
    }

    #[test]
    fn simultaneous_admissions_are_limited_before_any_call_is_made() {
        let now = Instant::now();
        let budget = Budget::new(2, now);
        assert_eq!((0..1_000).filter(|_| budget.admit_discovery(now)).count(), 10);
    }

    proptest! {
        #[test]
        fn the_default_rate_stays_within_the_limit_of_a_public_node(
            steps in prop::collection::vec((0..20_000_u64, 0..5_usize), 1..100),
        ) {
            let mut now = Instant::now();
            let (budget, mut calls) = (Budget::new(2, now), Vec::new());
            for (delay_ms, priority) in steps {
                now += Duration::from_millis(delay_ms);
                calls.extend(vec![now; drain(&budget, [Sync, Update, Discovery, Check, Background][priority], now)]);
                calls.retain(|at| now - *at <= Duration::from_secs(30));
                prop_assert!(calls.len() <= 90);
            }
        }
    }
}
