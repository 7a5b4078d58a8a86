//! A stopped clock for tests that use real sockets.

use std::{sync::mpsc, time::Duration};

use tokio::{task::spawn_blocking, time};

/// Real time after which the test fails.
const DEADLINE: Duration = Duration::from_secs(180);

/// Runs `steps` while no time passes for a `Fleet::on_test_clock`: no rate limit refills, no backoff ends and no timeout fires.
///
/// The steps must not sleep, so they cannot use `eventually`.
pub(crate) async fn with_frozen_clock<T>(steps: impl Future<Output = T>) -> T {
    // Tokio advances a paused clock whenever all tasks wait for I/O, unless a blocking task is running.
    let (_running, finished) = mpsc::channel::<()>();
    let deadline = spawn_blocking(move || finished.recv_timeout(DEADLINE));
    time::pause();
    let output = tokio::select! {
        output = steps => output,
        _ = deadline => panic!("the clock has been frozen for {DEADLINE:?}; a step may be waiting for a timer"),
    };
    time::resume();
    output
}
