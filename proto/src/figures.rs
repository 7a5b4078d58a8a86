//! Methods of the generated `Figures` message.

use crate::pb::admin::v1::Figures;

impl Figures {
    /// Returns the number of cache hits in all tiers: memory, disk and Redis.
    pub fn hits(&self) -> u64 {
        self.memory_hits.saturating_add(self.disk_hits).saturating_add(self.redis_hits)
    }

    /// Returns the number of requests that count toward the error rate: 5xx responses and failed transfers.
    pub fn failures(&self) -> u64 {
        self.server_errors.saturating_add(self.failed_transfers)
    }
}
