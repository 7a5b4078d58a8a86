//! Pure logic that decides when a batch closes although it is not full.

use wcdn_store::publishing::batch_hints::BatchHints;

/// The default delay of a file that arrives alone.
pub(super) const BASE_DELAY_MS: u64 = 5_000;

/// Longest pause between two files that keeps a batch open by default.
const MAX_PAUSE_MS: u64 = 30_000;

/// Longest wait while files keep arriving.
const MAX_DELAY_MS: u64 = 300_000;

/// The wait of an idle deploy or a waiting client. With the scheduler's poll interval, it stays below 5 seconds.
const PROMPT_DELAY_MS: u64 = 4_000;

/// Returns the default delay of the oldest file, if the newest arrived `span_ms` after it.
pub(super) fn growing_delay_ms(span_ms: u64) -> u64 {
    span_ms.saturating_add((BASE_DELAY_MS + span_ms / 2).min(MAX_PAUSE_MS)).min(MAX_DELAY_MS)
}

/// Returns the time at which a file stops waiting for others.
pub(super) fn deadline_ms(received_at_ms: u64, delay_ms: u64, hints: BatchHints) -> u64 {
    let applies = |hint_ms: u64| hint_ms > 0 && hint_ms >= received_at_ms;
    let delay_ms = match hints {
        _ if applies(hints.last_ms) => 0,
        _ if applies(hints.wait_ms) => delay_ms.min(PROMPT_DELAY_MS),
        _ if applies(hints.more_ms) => {
            (hints.more_ms - received_at_ms + PROMPT_DELAY_MS).min(delay_ms.max(MAX_DELAY_MS))
        }
        _ => delay_ms,
    };
    received_at_ms.saturating_add(delay_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_delay_grows_up_to_five_minutes() {
        assert_eq!(
            [0, 4_000, 100_000, 290_000].map(growing_delay_ms),
            [5_000, 11_000, 130_000, 300_000]
        );
    }

    #[test]
    fn hints_apply_only_to_earlier_files() {
        for ([more_ms, last_ms, wait_ms], delay_ms, expected) in [
            ([999, 999, 999], 60_000, 61_000),
            ([20_000, 0, 0], 50, 24_000),
            ([1_000, 0, 0], 60_000, 5_000),
            ([900_000, 0, 0], 50, 301_000),
            ([20_000, 20_001, 0], 60_000, 1_000),
            ([20_000, 0, 1_000], 60_000, 5_000),
            ([0, 0, 1_000], 50, 1_050),
        ] {
            assert_eq!(
                deadline_ms(1_000, delay_ms, BatchHints { more_ms, last_ms, wait_ms }),
                expected
            );
        }
    }
}
