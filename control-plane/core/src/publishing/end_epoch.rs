//! Derives a blob's end epoch from the expiry time that an external service reports.

use std::time::Duration;

use tokio::{sync::OnceCell, time::timeout};

use crate::committee::CommitteeTracker;

/// A converter from expiry times to Walrus end epochs.
#[derive(Debug)]
pub struct EndEpochResolver {
    committees: CommitteeTracker,
    /// Set once the initial wait for the current epoch is over.
    initial_wait: OnceCell<()>,
}

/// Maximum wait for the current epoch after startup. Some networks have no source for it.
const EPOCH_WAIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of epochs for which Walrus stores a blob.
pub(super) const MAX_STORAGE_EPOCHS: u32 = 53;

/// Tolerated error in another service's idea of when an epoch starts.
const EPOCH_START_TOLERANCE_MS: u64 = 3_600_000;

impl EndEpochResolver {
    pub fn new(committees: CommitteeTracker) -> Self {
        Self { committees, initial_wait: OnceCell::new() }
    }

    /// Returns the current epoch, or `None` if no source reports it.
    pub(super) async fn current_epoch(&self) -> Option<u32> {
        self.initial_wait.get_or_init(|| self.wait_for_epoch()).await;
        self.committees.epoch()
    }

    /// Returns the epoch at whose start a blob expires: `epoch` if it is known, or else the one derived from
    /// `expires_at_ms`, in Unix milliseconds. In the arguments and the result, 0 means unknown.
    pub(crate) async fn end_epoch(&self, epoch: u32, expires_at_ms: u64) -> u32 {
        if epoch > 0 || expires_at_ms == 0 {
            return epoch;
        }
        let Some(current) = self.current_epoch().await else { return 0 };
        let begins_at_ms = |epoch| self.committees.epoch_start_ms(epoch).unwrap_or(u64::MAX);
        epoch_at(expires_at_ms, current, begins_at_ms)
    }

    async fn wait_for_epoch(&self) {
        let _timed_out =
            timeout(EPOCH_WAIT_TIMEOUT, self.committees.wait_for_epoch()).await.is_err();
    }
}

/// Converts a time to an epoch, rounding down. With an epoch that is too late, the blob would expire before its warning
/// or renewal.
fn epoch_at(at_ms: u64, current: u32, begins_at_ms: impl Fn(u32) -> u64) -> u32 {
    let has_begun =
        |epoch: &u32| begins_at_ms(*epoch) <= at_ms.saturating_add(EPOCH_START_TOLERANCE_MS);
    let (next, last) = (current.saturating_add(1), current.saturating_add(MAX_STORAGE_EPOCHS));
    if has_begun(&last.saturating_add(1)) {
        // The source of this time uses a different epoch length.
        return 0;
    }
    (next..=last).take_while(has_begun).last().unwrap_or(next)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expiry_time_rounds_down_to_the_epoch_start() {
        const DAY_MS: u64 = 86_400_000;
        let at = |days: f64| {
            let at_ms = Duration::from_secs_f64(days * 86_400.0).as_millis();
            epoch_at(u64::try_from(at_ms).unwrap(), 34, |epoch| u64::from(epoch) * DAY_MS)
        };
        // The last hour before an epoch counts as that one.
        assert_eq!([60.0, 60.1, 60.9, 60.97].map(at), [60, 60, 60, 61]);
        assert_eq!([20.0, 34.5, 35.2].map(at), [35; 3], "it ends with the present one");
        assert_eq!([87.5, 88.0, 364.0].map(at), [87, 0, 0], "Walrus has nothing for so long");
    }
}
