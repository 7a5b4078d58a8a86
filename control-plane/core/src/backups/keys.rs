//! Whether a lost database would take the keys of encrypted files with it.
//!
//! Anyone can recover a plain file from Walrus by its ID. Renewal gives that up only if the file's key would survive.

use wcdn_store::{Store, StoreError};

use super::{BackupMonitor, Progress};

/// The reason why the key of a newly encrypted file could be lost, with the operator's next step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum KeysNotBackedUp {
    #[error(
        "backup.destination is not set; set it to a directory or a bucket, or to \"none\" to accept the risk"
    )]
    NotChosen,
    #[error(
        "no recovery file has the master key; run `wcdn-control-plane recovery-file FILE`, \
         with `--from OLD_FILE` if you have one"
    )]
    NoRecoveryFile,
    #[error("backups are failing; `wcdn doctor` shows the error")]
    Failing,
    /// No attempt has failed. This is normal for a moment after a start.
    #[error("there is no recent backup; run `wcdn doctor`")]
    Behind,
}

impl KeysNotBackedUp {
    /// Returns whether renewals aim to encrypt private plain text. They wait for a risk that can end without an operator.
    pub(crate) fn allows_encryption(risk: Option<Self>) -> bool {
        matches!(risk, None | Some(Self::Failing | Self::Behind))
    }
}

impl BackupMonitor {
    /// Returns `None` if backups work and the recovery file has this master key, or if the operator has chosen no backups.
    pub(crate) async fn find_key_risk(
        &self,
        store: &Store,
        master_key_id: Option<&String>,
    ) -> Result<Option<KeysNotBackedUp>, StoreError> {
        let health = self.read(store).await?;
        if health.destination.is_none() {
            return Ok(health.lacks_choice().then_some(KeysNotBackedUp::NotChosen));
        }
        // Without a master key, the encryption itself fails and reports that.
        let is_saved = match master_key_id {
            Some(id) => store.in_time(store.is_in_recovery_file(id)).await?,
            None => true,
        };
        let is_behind =
            health.is_pending() || health.catalog.as_ref().is_none_or(Progress::is_overdue);
        Ok(if !is_saved {
            Some(KeysNotBackedUp::NoRecoveryFile)
        } else if health.is_failing() {
            Some(KeysNotBackedUp::Failing)
        } else {
            is_behind.then_some(KeysNotBackedUp::Behind)
        })
    }
}
