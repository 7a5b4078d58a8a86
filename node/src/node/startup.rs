//! The wait for the control plane before an edge serves its first request.

use std::{sync::Arc, time::Duration};

use tokio::time::{sleep, timeout};
use wcdn_proto::Position;

use crate::event_log::Log;

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Waits until the edge has loaded a snapshot or caught up from its saved state, or until `grace` has passed.
pub(super) async fn wait_for_log(log: Arc<Log>, grace: Duration) {
    let has_state = log.positions.applied() > Position::ORIGIN;
    let is_current = || log.has_begun() || (has_state && log.positions.has_caught_up());
    let waiting = async {
        while !is_current() {
            sleep(POLL_INTERVAL).await;
        }
    };
    if timeout(grace, waiting).await.is_err() {
        tracing::warn!(
            waited = ?grace,
            "no control plane responded; serving without the latest purges and blocks"
        );
    }
    log.begin();
}
