//! Keeps content in Redis while viewers read it, whether from Redis or from an edge's memory.

use std::{collections::HashSet, time::Duration};

use tokio::time::sleep;
use wcdn_types::BlobId;

use super::Redis;
use crate::{
    cache::Cache,
    entry::{Key, Part, Record},
};

/// Maximum interval between scans of the memory cache.
const MAX_SCAN_INTERVAL: Duration = Duration::from_secs(600);

/// Delay before each blob of a scan.
const PACE: Duration = Duration::from_millis(10);

impl Redis {
    /// Renews the TTL of a blob that was just read from Redis, in the background.
    pub(super) fn renew_after_hit(&self, id: BlobId, record: &Record) {
        let age = record.inserted.elapsed().unwrap_or_default();
        if age < self.renewal_interval() || self.shared.is_paused() {
            return;
        }
        // The write queue also bounds these tasks.
        let Some(permit) = self.room(0) else { return };
        let redis = self.clone();
        let length = record.length;
        self.shared.tasks.spawn(async move {
            redis.renew(&id, length).await;
            drop(permit);
        });
    }

    /// Periodically renews the blobs that were read from memory. Never returns.
    pub(super) async fn renew_memory_hits(&self, cache: &Cache) {
        loop {
            sleep(self.renewal_interval()).await;
            let mut renewed = HashSet::new();
            for key in cache.memory().take_used() {
                if matches!(key.part, Part::Whole | Part::Patch { .. }) && renewed.insert(key.id) {
                    sleep(PACE).await;
                    self.renew_or_refill(cache, key.id).await;
                }
            }
        }
    }

    async fn renew_or_refill(&self, cache: &Cache, id: BlobId) {
        if self.shared.is_paused() || !self.shared.breaker.lock().is_passing(&id) {
            return;
        }
        if let Some(entry) = cache.memory().peek(&Key { id, part: Part::Whole }) {
            self.keep(&id, &entry).await;
        } else if let Some(record) = self.record(&id).await {
            // This edge has only some files of the quilt.
            self.renew(&id, record.length).await;
        }
    }

    fn renewal_interval(&self) -> Duration {
        (self.shared.settings.ttl / 4).min(MAX_SCAN_INTERVAL)
    }
}
