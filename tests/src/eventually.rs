//! Waiting for something to become true.

use std::{future::Future, time::Duration};

use tokio::time::{Instant, sleep};

/// How long a test waits for what should take milliseconds, on a machine that is busy with other tests.
const DEADLINE: Duration = Duration::from_secs(60);

/// Returns once `holds` is true.
///
/// # Panics
/// Names `what` when it has not become true in time.
pub async fn eventually<F: Future<Output = bool>>(what: &str, holds: impl FnMut() -> F) {
    eventually_within(DEADLINE, what, holds).await;
}

/// Like [`eventually`], for work that deliberately slows down on a busy host.
pub(crate) async fn eventually_within<F: Future<Output = bool>>(
    deadline: Duration,
    what: &str,
    mut holds: impl FnMut() -> F,
) {
    let _waiting = wcdn_failure_report::waiting_for(what);
    let started = Instant::now();
    loop {
        let probe_started = Instant::now();
        if holds().await {
            return;
        }
        assert!(started.elapsed() < deadline, "not within {deadline:?}: {what}");
        // Polling takes CPU time from the system under test. A long wait polls less often, and so does one whose probe is
        // expensive, such as reading all metrics.
        let pause = (started.elapsed() / 5).max(probe_started.elapsed() * 3);
        sleep(pause.clamp(Duration::from_millis(10), Duration::from_millis(100))).await;
    }
}
