//! The rule by which API keys may read vaults. Control planes apply it in lookups, and edges to their replicas.

use crate::pb::edge::v1::{KeyReads, ReplicatedKey};

/// Maximum number of IDs in a request for replica records.
pub const MAX_RECORD_IDS: usize = 500;

impl ReplicatedKey {
    /// Returns the key's access to a vault. `member_until_ms` is the expiry of its membership if it has one, or 0 for a
    /// permanent membership. The caller must compare the result's expiry with the current time.
    pub fn read_access(
        &self,
        vault_id: &str,
        owner: &str,
        member_until_ms: Option<u64>,
    ) -> KeyReads {
        let is_in_scope = self.all_vaults
            || self.owners.iter().any(|it| it == owner)
            || self.vaults.iter().any(|it| it == vault_id);
        let granted_until_ms = if is_in_scope { Some(0) } else { member_until_ms };
        let Some(granted_until_ms) = granted_until_ms.filter(|_| self.reads_files) else {
            return KeyReads::default();
        };
        let expiries = [granted_until_ms, self.until_ms].into_iter().filter(|expiry| *expiry > 0);
        KeyReads { reads: true, until_ms: expiries.min().unwrap_or(0) }
    }
}
