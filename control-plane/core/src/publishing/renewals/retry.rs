//! When a failed renewal is tried again. Performs no I/O.

use wcdn_store::publishing::expiry::RenewalProblem;

use super::attempt::RenewalError;

const HOUR_MS: u64 = 3_600_000;

/// A retry time that has always passed. Unlike 0, it marks a blob as stuck, which limits the budget that the blob holds back.
pub(super) const STUCK_UNTIL_NEXT_ROUND: u64 = 1;

/// Delay before a blob that every publisher rejected is downloaded again.
const REJECTED_RETRY_MS: u64 = 6 * HOUR_MS;

/// Maximum delay between two attempts for an expired blob.
const MAX_EXPIRED_DELAY_MS: u64 = 7 * 24 * HOUR_MS;

/// Maximum time for which a failed blob waits for the others to be tried.
const MAX_TURN_MS: u64 = 12 * HOUR_MS;

/// The times that decide whether a round skips a blob that has failed, in Unix milliseconds.
#[derive(Debug, Clone, Copy)]
pub(super) struct RetryGate {
    /// Blobs that failed before this time are retried, whatever their retry time.
    pub(super) improved_at_ms: u64,
    /// The start of the first of the rounds that have run out of time in a row, or else of this round.
    pub(super) pass_started_ms: u64,
}

impl RetryGate {
    pub(super) fn skips(self, problem: &RenewalProblem, round_started_ms: u64) -> bool {
        // Slow failures would otherwise fill every round, and the blobs behind them would never be tried.
        let turn_started_ms =
            self.pass_started_ms.max(round_started_ms.saturating_sub(MAX_TURN_MS));
        let has_had_turn = problem.failed_at_ms >= turn_started_ms;
        let is_backing_off = problem.retry_at_ms > round_started_ms;
        problem.failed_at_ms >= round_started_ms
            || (problem.failed_at_ms >= self.improved_at_ms && (has_had_turn || is_backing_off))
    }
}

/// Checks whether the last failure was due to the blob itself, and not to the disk, the budget or the publishers.
pub(super) fn is_blob_at_fault(problem: &RenewalProblem) -> bool {
    problem.retry_at_ms > STUCK_UNTIL_NEXT_ROUND
}

/// Returns the time of the next attempt, or 0 for the next round. `previous` is the blob's last failure.
pub(super) fn retry_at_ms(
    error: &RenewalError,
    previous: &RenewalProblem,
    expiry_ms: u64,
    now_ms: u64,
) -> u64 {
    // Attempts are most frequent around the expiry. Long after it, success is unlikely.
    let delay_ms = match error {
        // Each of these attempts counts against the budget, so one blob that always times out could use all of it.
        RenewalError::MaybePaid(_) if previous.failed_at_ms > 0 => {
            let doubled_ms = 2 * now_ms.saturating_sub(previous.failed_at_ms);
            let max_ms = if now_ms < expiry_ms { REJECTED_RETRY_MS } else { MAX_EXPIRED_DELAY_MS };
            doubled_ms.min(max_ms).min(now_ms.abs_diff(expiry_ms) / 4)
        }
        RenewalError::Rejected(_) | RenewalError::Unrepackable(_) => REJECTED_RETRY_MS,
        RenewalError::NotCached | RenewalError::PartlyCached => {
            // A salvage waits for the second search, while edges may evict the files.
            let awaits_salvage = matches!(error, RenewalError::PartlyCached)
                && error.to_string() != previous.message;
            let max_ms = if awaits_salvage { HOUR_MS } else { MAX_EXPIRED_DELAY_MS };
            (now_ms.saturating_sub(expiry_ms) / 4).min(max_ms)
        }
        RenewalError::Local(..) | RenewalError::Unencryptable(_) => return STUCK_UNTIL_NEXT_ROUND,
        RenewalError::Obsolete
        | RenewalError::Budget
        | RenewalError::NoSource(_)
        | RenewalError::AlreadyRepacked
        | RenewalError::Publishers(_)
        | RenewalError::MaybePaid(_) => return 0,
    };
    now_ms + delay_ms
}

#[cfg(test)]
mod tests {
    use wcdn_proto::BlobId;

    use super::*;
    use crate::uploads::spool::ReserveFailure;

    fn failed_at(failed_at_ms: u64) -> RenewalProblem {
        RenewalProblem { failed_at_ms, ..RenewalProblem::default() }
    }

    #[test]
    fn attempts_that_may_be_paid_for_back_off_after_the_expiry_too() {
        let timeout = RenewalError::MaybePaid(String::new());
        let retry_hour = |previous: u64, now: u64| {
            retry_at_ms(&timeout, &failed_at(previous * HOUR_MS), 100 * HOUR_MS, now * HOUR_MS)
                / HOUR_MS
        };
        assert_eq!(
            [retry_hour(0, 50), retry_hour(49, 50), retry_hour(40, 50), retry_hour(90, 96)],
            [0, 52, 56, 97]
        );
        assert_eq!([retry_hour(100, 104), retry_hour(190, 200)], [105, 220]);
    }

    #[test]
    fn a_full_disk_is_not_the_fault_of_the_blob() {
        let problem_after = |error| RenewalProblem {
            retry_at_ms: retry_at_ms(&error, &failed_at(0), 100 * HOUR_MS, HOUR_MS),
            ..failed_at(HOUR_MS)
        };
        let disk_full = RenewalError::Local(BlobId::from_bytes([1; 32]), ReserveFailure::DiskFull);
        assert!(!is_blob_at_fault(&problem_after(disk_full)));
        assert!(is_blob_at_fault(&problem_after(RenewalError::Rejected(String::new()))));
    }

    #[test]
    fn after_a_round_has_run_out_of_time_the_untried_blobs_go_first() {
        let stalled = failed_at(HOUR_MS + 1);
        let unfinished = RetryGate { improved_at_ms: 1, pass_started_ms: HOUR_MS };
        assert!(unfinished.skips(&stalled, 2 * HOUR_MS));
        assert!(!unfinished.skips(&failed_at(0), 2 * HOUR_MS));
        assert!(!unfinished.skips(&stalled, 14 * HOUR_MS));
        assert!(
            !RetryGate { pass_started_ms: 2 * HOUR_MS, ..unfinished }.skips(&stalled, 2 * HOUR_MS)
        );
        assert!(
            !RetryGate { improved_at_ms: 2 * HOUR_MS, ..unfinished }.skips(&stalled, 2 * HOUR_MS)
        );
    }
}
