//! Comparing the recovery file with the key fingerprints in the database.

use anyhow::Result;
use wcdn_store::Store;

use super::{context::Recovery, key_plan::KeyPlan};

impl Recovery<'_> {
    /// Reports the keys that the recovery file should have, but lacks. Only reads the database.
    pub(super) async fn plan_keys(&mut self, store: &Store) -> Result<KeyPlan> {
        let file = &self.request.recovery_file;
        // A dump can be older than a replaced recovery file, which does not have the keys of its predecessor.
        let is_same_file = store.backup_state().await?.recipient == Some(file.recipient());
        let mut expected = store.recorded_keys().await?;
        expected.retain(|key| if key.is_saved { is_same_file } else { key.is_needed });
        self.report.compared_keys = expected.len();

        let fingerprints = expected.iter().map(|key| key.fingerprint.clone()).collect();
        let samples = &self.report.catalog.sample_keys;
        let plan = KeyPlan::new(self.config, file, fingerprints, samples);
        expected.retain(|key| key.is_saved && key.is_needed && !plan.has(&key.fingerprint));
        self.lost_keys = expected.into_iter().map(|key| key.fingerprint).collect();
        plan.check(&mut self.report);
        Ok(plan)
    }

    /// Moves the database to the current master key, and its future backups to this recovery file.
    pub(super) async fn use_keys(&self, store: &Store, keys: &KeyPlan) -> Result<()> {
        // The loss of another key must not prevent this, because a control plane loads at most two master keys.
        if !keys.is_master_key_suspect() {
            keys.master_key().rewrap_all(store).await?;
        }
        // A damaged file must not replace the fingerprints that a second run compares with.
        if !self.lost_keys.is_empty() {
            return Ok(());
        }
        self.request.recovery_file.register(store).await
    }
}
