//! When an order is due. Pure: what is known and a time make a time.

use std::{
    ops::Range,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use serde::{Deserialize, Serialize};
use wcdn_daemon::tls::Validity;
use wcdn_types::Backoff;

/// What is known of the latest try, also by a process that starts after it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tries {
    /// When it began. Seconds since 1970; 0 if there was none.
    began: u64,
    /// How many failed without one that did not, itself included as long as it runs.
    failures: u32,
    /// Before this the authority wants none. Seconds since 1970.
    #[serde(default)]
    not_before: u64,
}

/// The longest pause after a failure, unless `retry` is longer: four tries a day leave a certificate of
/// six days eight of them in its last third, and are far from the 120 failures a day that Let's Encrypt
/// allows for a name (letsencrypt.org/docs/rate-limits, 2026-11).
const LONGEST_PAUSE: Duration = Duration::from_secs(6 * 60 * 60);

/// When a certificate is to be renewed: two thirds into its life, and up to a thirtieth later, so that
/// not all come at once that were issued at once. `spread` lies between 0 and 1.
pub fn renewal(validity: Validity, spread: f64) -> SystemTime {
    let Validity { not_before, not_after } = validity;
    let life = not_after.duration_since(not_before).unwrap_or_default();
    not_before + life / 3 * 2 + (life / 30).mul_f64(spread.clamp(0.0, 1.0))
}

/// The latest that a certificate is renewed, whatever its authority advises: a sixth of its life is left then.
pub fn latest(validity: Validity) -> SystemTime {
    let Validity { not_before, not_after } = validity;
    let life = not_after.duration_since(not_before).unwrap_or_default();
    not_before + life / 6 * 5
}

/// A moment of this time; none of one that is empty. `spread` lies between 0 and 1.
pub fn within(time: Range<SystemTime>, spread: f64) -> Option<SystemTime> {
    let length = time.end.duration_since(time.start).ok().filter(|length| !length.is_zero())?;
    Some(time.start + length.mul_f64(spread.clamp(0.0, 1.0)))
}

impl Tries {
    /// What was written; `None` if it is damaged.
    pub fn parse(text: &[u8]) -> Option<Self> {
        serde_json::from_slice(text).ok()
    }

    /// Whether the latest failed.
    pub fn have_failed(self) -> bool {
        self.failures > 0
    }

    /// With one that begins now. It counts as failed until it is known not to.
    pub fn begun(self, now: SystemTime) -> Self {
        Self { began: seconds(now), failures: self.failures.saturating_add(1), not_before: 0 }
    }

    /// With the latest succeeded.
    pub fn succeeded(self) -> Self {
        Self { failures: 0, ..self }
    }

    /// With the latest failed, and the authority asking to be left alone for so long.
    pub fn asked_to_wait(self, now: SystemTime, wait: Duration) -> Self {
        Self { not_before: seconds(now).saturating_add(wait.as_secs()), ..self }
    }

    /// When the next may begin: `retry` after the latest, twice as long after each further failure. A
    /// clock that was set back makes nobody wait for longer than that, or than an authority may ask.
    pub fn next(self, retry: Duration, most: Duration, now: SystemTime) -> SystemTime {
        let now = seconds(now);
        let backoff = Backoff::new(retry, LONGEST_PAUSE.max(retry));
        let pause = backoff.delay(self.failures.saturating_sub(1));
        let paused = match self.began {
            0 => 0,
            // Rounded up, for what began has been rounded down.
            began => began.min(now).saturating_add(pause.as_secs() + 1),
        };
        let asked = self.not_before.min(now.saturating_add(most.as_secs()));
        UNIX_EPOCH.checked_add(Duration::from_secs(paused.max(asked))).unwrap_or(UNIX_EPOCH)
    }
}

fn seconds(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const RETRY: Duration = Duration::from_secs(300);
    const DAY: Duration = Duration::from_secs(24 * 60 * 60);

    fn at(seconds: u64) -> SystemTime {
        UNIX_EPOCH + Duration::from_secs(seconds)
    }

    fn after(tries: Tries, now: u64) -> Duration {
        tries.next(RETRY, DAY, at(now)).duration_since(at(now)).unwrap_or_default()
    }

    #[test]
    fn a_certificate_is_renewed_after_two_thirds_of_its_life_and_not_all_at_once() {
        let validity = Validity { not_before: at(1_000), not_after: at(1_000) + DAY * 90 };
        assert_eq!(renewal(validity, 0.0), at(1_000) + DAY * 60);
        assert_eq!(renewal(validity, 1.0), at(1_000) + DAY * 63);
        assert_eq!(latest(validity), at(1_000) + DAY * 75);
        let backwards = Validity { not_before: at(9), not_after: at(5) };
        assert_eq!((renewal(backwards, 0.5), latest(backwards)), (at(9), at(9)));
        assert_eq!(within(at(5)..at(9), 0.5), Some(at(7)));
        assert_eq!((within(at(9)..at(5), 0.5), within(at(5)..at(5), 0.5)), (None, None));
    }

    #[test]
    fn first_attempt_is_immediate_and_backoff_doubles_up_to_six_hours() {
        let mut tries = Tries::default();
        assert_eq!(after(tries, 1_000_000), Duration::ZERO);
        for pause in [300, 600, 1200, 2400, 4800, 9600, 19_200, 21_600, 21_600] {
            tries = tries.begun(at(1_000_000));
            assert_eq!(after(tries, 1_000_000), Duration::from_secs(pause + 1));
        }
        let well = tries.succeeded();
        assert_eq!(after(well, 1_000_000), RETRY + Duration::from_secs(1), "nor does a success");
        let reason = tries.asked_to_wait(at(1_000_000), DAY / 2);
        assert_eq!(after(reason, 1_000_000), DAY / 2);
    }

    #[test]
    fn a_clock_that_was_set_back_does_not_stop_orders_for_ever() {
        let tries = Tries::default().begun(at(2_000_000)).asked_to_wait(at(2_000_000), DAY);
        assert_eq!(after(tries, 1_000_000), DAY);
        assert_eq!(after(Tries { not_before: 0, ..tries }, 1_000_000).as_secs(), 301);
    }

    proptest! {
        #[test]
        fn next_attempt_is_between_the_minimum_delay_and_one_day_for_any_state(
            began in any::<u64>(), failures: u32, not_before in any::<u64>(), now in 1..1u64 << 40,
        ) {
            let wait = after(Tries { began, failures, not_before }, now);
            prop_assert!(wait <= DAY);
            let begun = Tries { began, failures, not_before }.begun(at(now));
            prop_assert!(after(begun, now) >= RETRY);
        }
    }
}
