//! Gives Redis back what it lost, slowly: a restarted one is empty, and all nodes of a region see
//! it come back at the same moment.

use std::{sync::Arc, time::Duration};

use rand::RngExt as _;
use tokio::time::sleep;

use super::Redis;
use crate::{cache::Cache, entry::Part};

/// The longest wait before a node begins, so that those of a region do not all write the same.
const SPREAD: Duration = Duration::from_secs(2);

/// Between two entries: at most a hundred are looked at in a second.
const PACE: Duration = Duration::from_millis(10);

/// Keeps popular blobs in Redis, and restores all verified blobs from memory after an outage. Never returns.
pub async fn run(redis: Redis, cache: Arc<Cache>) {
    tokio::join!(Box::pin(redis.renew_memory_hits(&cache)), rewarm_after_outages(&redis, &cache));
}

async fn rewarm_after_outages(redis: &Redis, cache: &Cache) {
    loop {
        redis.shared.healed.notified().await;
        let wait = rand::rng().random_range(Duration::ZERO..SPREAD);
        sleep(wait).await;
        let written = rewarm(redis, cache).await;
        if written > 0 {
            tracing::info!(written, "rewarmed Redis with blobs from memory");
        }
    }
}

async fn rewarm(redis: &Redis, cache: &Cache) -> usize {
    let mut written = 0;
    for (key, entry) in cache.snapshot() {
        let record = entry.record();
        let is_whole = key.part == Part::Whole;
        if !is_whole
            || !record.level.is_verified()
            || record.length > redis.shared.settings.max_blob
        {
            continue;
        }
        let is_removed = redis.shared.log.removed.covers(&key.id, record.token);
        if is_removed || !redis.shared.breaker.lock().is_passing(&key.id) {
            continue;
        }
        sleep(PACE).await;
        if !redis.holds(&key.id).await && redis.write(&key.id, &entry).await {
            written += 1;
        }
    }
    written
}
