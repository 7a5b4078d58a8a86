//! Limits the spool space that one owner's failed uploads can block.

use super::Intake;
use crate::{model::vault::Vault, refusal::Refusal};

impl Intake {
    /// Checks that an upload and its owner's retained uploads fit into half of the spool.
    ///
    /// # Errors
    /// [`Refusal::SpoolFull`] if they do not. An owner without retained uploads always passes.
    pub(crate) async fn check_share(&self, vault: &Vault, length: u64) -> Result<(), Refusal> {
        let store = &self.0.store;
        let retained = store.in_time(store.retained_bytes(&vault.settings.owner)).await?;
        let share = self.0.config.max_spool.bytes() / 2;
        if retained > 0 && retained.saturating_add(length) > share {
            return Err(Refusal::SpoolFull);
        }
        Ok(())
    }
}
