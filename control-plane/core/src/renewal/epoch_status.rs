//! How well the current epoch is known, which decides whether the dates of renewals can be trusted.

use wcdn_store::publishing::epoch::EpochClock;

use super::{plan::DAY_MS, text};

/// The state of the knowledge about the current epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EpochStatus {
    /// A full node or the storage nodes have confirmed this epoch within a day.
    Confirmed(u32),
    /// They have confirmed another epoch within a day, so this one is an estimate.
    Estimated(u32),
    /// Nothing has been confirmed since this Unix time in milliseconds, or ever if it is 0.
    Stale { confirmed_at_ms: u64 },
    /// No source has ever reported an epoch.
    Unknown,
}

impl EpochStatus {
    pub(super) fn new(clock: Option<EpochClock>, now_ms: u64) -> Self {
        let Some(clock) = clock else { return Self::Unknown };
        let epoch = clock.estimate(now_ms);
        if now_ms.saturating_sub(clock.confirmed_at_ms) > DAY_MS {
            Self::Stale { confirmed_at_ms: clock.confirmed_at_ms }
        } else if epoch == clock.confirmed_epoch {
            Self::Confirmed(epoch)
        } else {
            Self::Estimated(epoch)
        }
    }

    /// Describes the status, and what it means for renewal.
    pub(crate) fn describe(self) -> String {
        const ESTIMATE: &str = "renewal and expiry dates are estimates";
        match self {
            Self::Confirmed(epoch) => format!("the current Walrus epoch is {epoch}"),
            Self::Estimated(epoch) => {
                format!("Walrus epoch {epoch} is not confirmed yet, so {ESTIMATE}")
            }
            Self::Stale { confirmed_at_ms: 0 } => {
                format!("the Walrus epoch has never been confirmed, so {ESTIMATE}")
            }
            Self::Stale { confirmed_at_ms } => {
                let date = text::date(confirmed_at_ms);
                format!("the Walrus epoch was last confirmed on {date}, so {ESTIMATE}")
            }
            Self::Unknown => "the Walrus epoch is unknown, so renewal cannot run".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::renewal::plan::tests::at;

    #[test]
    fn an_epoch_is_stale_a_day_after_its_last_confirmation() {
        let inputs = at(34, 13, 0);
        let after_hours = |hours: u64| {
            let clock = EpochClock { confirmed_at_ms: inputs.now_ms + DAY_MS / 2, ..inputs.clock };
            EpochStatus::new(Some(clock), clock.confirmed_at_ms + hours * 3_600_000)
        };
        assert_eq!(after_hours(1), EpochStatus::Confirmed(34));
        assert_eq!(after_hours(24), EpochStatus::Estimated(35));
        assert!(matches!(after_hours(25), EpochStatus::Stale { .. }));
    }
}
