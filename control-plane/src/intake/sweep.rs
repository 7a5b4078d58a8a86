//! What was begun, and will not be ended: forgotten from time to time.

use std::time::Duration;

use tokio::time::{MissedTickBehavior, interval};

use super::Intake;
use crate::{spool::SpoolError, store::now_ms};

/// Between two looks.
const ROUND: Duration = Duration::from_secs(60);

/// How long bytes are left alone that nothing refers to. Somebody may be at them: what is stored again before its end is
/// kept here, too, as long as publishers refuse it.
const LEFT_MS: u64 = 24 * 3_600 * 1_000;

impl Intake {
    /// Looks again and again. What one control plane forgets no other one misses: each does so for all.
    pub(super) async fn sweep(self) {
        let mut round = interval(ROUND);
        round.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            round.tick().await;
            if let Err(error) = self.sweep_once(now_ms()).await {
                tracing::warn!(
                    error = &error as &dyn std::error::Error,
                    "cannot clean up abandoned uploads; will retry"
                );
            }
        }
    }

    async fn sweep_once(&self, now_ms: u64) -> Result<(), SpoolError> {
        let (store, spool) = (&self.0.store, &self.0.spool);
        loop {
            let expired = store.in_time(store.expire_uploads(now_ms)).await?;
            for name in expired.iter().filter(|name| !name.is_empty()) {
                spool.remove(name).await?;
            }
            if expired.is_empty() {
                break;
            }
        }
        for name in store.in_time(store.release_retained()).await? {
            spool.remove(&name).await?;
        }
        for name in spool.left(now_ms.saturating_sub(LEFT_MS)).await? {
            spool.remove(&name).await?;
        }
        Ok(())
    }
}
