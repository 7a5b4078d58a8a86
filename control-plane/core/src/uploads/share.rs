//! Limits the spool space that one owner's failed uploads can block.

use wcdn_store::vaults::model::Vault;

use super::UploadPipeline;
use crate::refusal::Refusal;

impl UploadPipeline {
    /// Checks that an upload fits into half of the spool, together with its owner's stuck uploads.
    ///
    /// # Errors
    /// [`Refusal::SpoolFull`] if it does not. An owner without stuck uploads always passes.
    pub(crate) async fn check_owner_spool_limit(
        &self,
        vault: &Vault,
        length: u64,
    ) -> Result<(), Refusal> {
        let share = self.0.config.max_spool.bytes() / 2;
        if self.0.spool.free_bytes().await? > share.saturating_add(length) {
            return Ok(());
        }
        let store = &self.0.store;
        let stuck = store.in_time(store.stuck_upload_spool_bytes(&vault.settings.owner)).await?;
        if stuck > 0 && stuck.saturating_add(length) > share {
            return Err(Refusal::SpoolFull);
        }
        Ok(())
    }
}
