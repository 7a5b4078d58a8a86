//! The state machine that fires and resolves alerts. It does no I/O.
//!
//! An alert fires once its condition has held continuously for the rule's duration, and resolves after being healthy
//! for as long. An alert that fires three times within an hour is flapping: it notifies once, and resolves only after a
//! healthy hour.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The result of checking a rule's condition for one subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConditionStatus {
    Breached,
    /// Neither breached nor healthy: within the margin around the threshold.
    WithinMargin,
    Healthy,
    /// No data.
    Unknown,
}

/// A change in an alert's state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AlertTransition {
    /// The alert fires. `is_flapping` is set if it has fired repeatedly within an hour.
    Fires {
        is_flapping: bool,
    },
    Resolves(ResolveReason),
}

/// The reason that an alert resolves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ResolveReason {
    Recovered,
    /// The metric had no data for too long.
    NoData,
}

/// The state of one rule for one subject. Times are Unix time in milliseconds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct AlertState {
    /// ID of the firing alert.
    pub(crate) alert: Option<String>,
    /// Whether the notification is still pending because the alert is silenced.
    pub(crate) is_untold: bool,
    /// The summary of the firing alert, if it states an amount that must be kept current.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) stated: Option<String>,
    /// The amount that the channels were last sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) notified: Option<NotifiedAmount>,
    /// Start of the pending transition: breached while not firing, or healthy while firing.
    #[serde(skip_serializing_if = "Option::is_none")]
    other_since_ms: Option<u64>,
    /// Start of the current period without data.
    #[serde(skip_serializing_if = "Option::is_none")]
    unknown_since_ms: Option<u64>,
    /// Start times of recent alerts, for flap detection.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    began_ms: Vec<u64>,
}

/// The amount to add that a notification stated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NotifiedAmount {
    pub(crate) amount: u64,
    /// Unix time in milliseconds.
    pub(crate) at_ms: u64,
}

/// An amount that has grown by this share is sent again, but not before `MIN_REPEAT_INTERVAL` has passed.
const MATERIAL_GROWTH_PERCENT: u64 = 10;
const MIN_REPEAT_INTERVAL: Duration = Duration::from_secs(3_600);

/// Time after which an amount is sent again in any case. A transfer that was slightly too small leaves a smaller amount.
const MAX_REPEAT_INTERVAL: Duration = Duration::from_secs(86_400);

/// An alert that fires `FLAP_THRESHOLD` times within this window is flapping, and must be healthy for as long to
/// resolve.
const FLAP_WINDOW: Duration = Duration::from_secs(3_600);
const FLAP_THRESHOLD: usize = 3;

/// Minimum healthy time before an alert resolves.
const MIN_HEALTHY_TIME_TO_RESOLVE: Duration = Duration::from_secs(60);

/// Time without data after which an alert resolves, for example because its node was removed.
const NO_DATA_TIMEOUT: Duration = Duration::from_secs(3_600);

impl AlertState {
    /// Records an observation and returns any transition. When an alert fires, the caller sets its ID.
    pub(crate) fn observe(
        &mut self,
        status: ConditionStatus,
        hold: Duration,
        now_ms: u64,
    ) -> Option<AlertTransition> {
        let has_lasted = |since: &mut Option<u64>, hold: Duration| {
            let since = *since.get_or_insert(now_ms);
            Duration::from_millis(now_ms.saturating_sub(since)) >= hold
        };
        let is_firing = self.alert.is_some();
        if status == ConditionStatus::Unknown {
            self.other_since_ms = None;
            let has_timed_out =
                is_firing && has_lasted(&mut self.unknown_since_ms, NO_DATA_TIMEOUT);
            return has_timed_out.then(|| self.resolve(ResolveReason::NoData));
        }
        self.unknown_since_ms = None;
        let is_transitioning =
            status == if is_firing { ConditionStatus::Healthy } else { ConditionStatus::Breached };
        if !is_transitioning {
            self.other_since_ms = None;
            self.began_ms.retain(|began| is_within_flap_window(*began, now_ms) || is_firing);
            return None;
        }
        let resolve_hold = if self.began_ms.len() >= FLAP_THRESHOLD {
            hold.max(FLAP_WINDOW)
        } else {
            hold.max(MIN_HEALTHY_TIME_TO_RESOLVE)
        };
        if !has_lasted(&mut self.other_since_ms, if is_firing { resolve_hold } else { hold }) {
            return None;
        }
        if is_firing {
            return Some(self.resolve(ResolveReason::Recovered));
        }
        self.other_since_ms = None;
        self.began_ms.retain(|began| is_within_flap_window(*began, now_ms));
        self.began_ms.push(now_ms);
        Some(AlertTransition::Fires { is_flapping: self.began_ms.len() >= FLAP_THRESHOLD })
    }

    fn resolve(&mut self, reason: ResolveReason) -> AlertTransition {
        let began_ms = std::mem::take(&mut self.began_ms);
        // A flapping alert has been calm for an hour, so reset its history.
        let began_ms = if began_ms.len() >= FLAP_THRESHOLD { Vec::new() } else { began_ms };
        *self = Self { began_ms, ..Self::default() };
        AlertTransition::Resolves(reason)
    }
}

impl NotifiedAmount {
    /// Returns whether the channels must be sent the current amount.
    pub(crate) fn is_outdated(self, current: u64, now_ms: u64) -> bool {
        let age = Duration::from_millis(now_ms.saturating_sub(self.at_ms));
        let growth = current.saturating_sub(self.amount);
        let has_grown = growth > self.amount.saturating_mul(MATERIAL_GROWTH_PERCENT) / 100;
        age >= if has_grown { MIN_REPEAT_INTERVAL } else { MAX_REPEAT_INTERVAL }
    }
}

fn is_within_flap_window(began_ms: u64, now_ms: u64) -> bool {
    Duration::from_millis(now_ms.saturating_sub(began_ms)) < FLAP_WINDOW
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{ConditionStatus::*, *};

    const HOLD: Duration = Duration::from_secs(120);

    /// What turns there are, and in which minute, if this is seen minute after minute.
    fn turns(sights: impl IntoIterator<Item = ConditionStatus>) -> Vec<(u64, AlertTransition)> {
        let (mut standing, mut turns) = (AlertState::default(), Vec::new());
        for (minute, sight) in (0..).zip(sights) {
            let Some(turn) = standing.observe(sight, HOLD, 1_000_000 + minute * 60_000) else {
                continue;
            };
            standing.alert =
                matches!(turn, AlertTransition::Fires { .. }).then(|| "alr_1".to_owned());
            turns.push((minute, turn));
        }
        turns
    }

    const BEGINS: AlertTransition = AlertTransition::Fires { is_flapping: false };
    const ENDS: AlertTransition = AlertTransition::Resolves(ResolveReason::Recovered);

    #[test]
    fn alert_fires_and_resolves_only_after_the_configured_duration() {
        let sights = [Breached, Breached, Breached, Breached, Healthy, Healthy, Healthy, Healthy];
        assert_eq!(turns(sights), [(2, BEGINS), (6, ENDS)]);
        let brief = [Breached, Breached, Healthy, Breached, Breached, Healthy];
        assert!(turns(brief).is_empty(), "it never lasted");
        let noisy = [
            Breached,
            Breached,
            Breached,
            Healthy,
            Healthy,
            WithinMargin,
            Healthy,
            Breached,
            Healthy,
            Healthy,
        ];
        assert_eq!(turns(noisy), [(2, BEGINS)], "it is never well for long");
    }

    #[test]
    fn flapping_alert_notifies_once_and_resolves_after_a_calm_hour() {
        let rhythm = [[Breached; 3], [Healthy; 3]].concat();
        let sights = rhythm.into_iter().cycle().take(60).chain([Healthy; 90]);
        let turns = turns(sights);
        assert_eq!(turns.len(), 6, "{turns:?}");
        assert_eq!(turns[4], (14, AlertTransition::Fires { is_flapping: true }));
        assert_eq!(turns[5], (57 + 60, ENDS));
    }

    #[test]
    fn alert_without_data_keeps_firing_and_expires_after_an_hour() {
        let seen = [Breached, Breached, Breached].into_iter();
        assert_eq!(turns(seen.clone().chain([Unknown; 59])), [(2, BEGINS)]);
        let turns = turns(seen.chain([Unknown; 70]));
        assert_eq!(turns, [(2, BEGINS), (63, AlertTransition::Resolves(ResolveReason::NoData))]);
    }

    proptest! {
        #[test]
        fn transitions_alternate_and_are_bounded(
            sights in prop::collection::vec(
                prop::sample::select(vec![Breached, Breached, WithinMargin, Healthy, Healthy, Unknown]), 0..1_440,
            ),
        ) {
            let turns = turns(sights);
            for pair in turns.windows(2) {
                let begins = |turn: &AlertTransition| matches!(turn, AlertTransition::Fires { .. });
                prop_assert!(begins(&pair[0].1) != begins(&pair[1].1));
            }
            // Three beginnings, then an hour of calm.
            for some in turns.windows(8) {
                prop_assert!(some[7].0 - some[0].0 >= 60, "{some:?}");
            }
        }

        #[test]
        fn stored_state_round_trips(began in prop::collection::vec(0_u64..9, 0..3), alert: Option<String>) {
            let standing = AlertState { alert, began_ms: began, ..AlertState::default() };
            let text = serde_json::to_string(&standing).unwrap();
            prop_assert_eq!(serde_json::from_str::<AlertState>(&text).unwrap(), standing);
        }
    }
}
