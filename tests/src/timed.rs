//! Checks that need an idle host. `make test-timed` runs the tests whose names start with `timed_`, one at a time, with these enabled.

use std::{env, time::Duration};

fn is_benchmark() -> bool {
    env::var_os("WCDN_BENCH").is_some()
}

/// Checks a time limit, only under `make test-timed`.
///
/// # Panics
/// If `elapsed` is not below `limit`.
#[track_caller]
pub fn assert_within(elapsed: Duration, limit: Duration) {
    assert!(!is_benchmark() || elapsed < limit, "took {elapsed:?}; the limit is {limit:?}");
}

/// Returns the size of a scale test: `full` under `make test-timed`, and `small` otherwise.
pub fn size<T>(small: T, full: T) -> T {
    if is_benchmark() { full } else { small }
}
