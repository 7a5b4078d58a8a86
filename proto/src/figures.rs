//! Methods of the generated `Figures` message.

use crate::pb::admin::v1::Figures;

impl Figures {
    /// Returns the number of cache hits in all tiers: memory, disk and Redis.
    pub fn hits(&self) -> u64 {
        self.memory_hits.saturating_add(self.disk_hits).saturating_add(self.redis_hits)
    }
}
