//! Hints from clients about when a vault's batches should close.

use crate::{Store, StoreError, Tx, sql, vaults::model::VaultId};

/// A hint. It applies to the files that were received up to its time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BatchHint {
    /// More files of a deploy or a folder are coming.
    More,
    /// The last of them has arrived.
    Last,
    /// A client waits for certification.
    Wait,
}

/// The latest time of each hint, in Unix milliseconds; 0 if there was none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct BatchHints {
    pub more_ms: u64,
    pub last_ms: u64,
    pub wait_ms: u64,
}

impl BatchHint {
    fn update(self) -> &'static str {
        match self {
            Self::More => {
                "UPDATE vaults SET batch_more_ms = $1 WHERE id = $2 AND batch_more_ms < $1"
            }
            Self::Last => {
                "UPDATE vaults SET batch_last_ms = $1 WHERE id = $2 AND batch_last_ms < $1"
            }
            Self::Wait => {
                "UPDATE vaults SET batch_wait_ms = $1 WHERE id = $2 AND batch_wait_ms < $1"
            }
        }
    }

    pub(crate) async fn record(
        self,
        tx: &mut Tx,
        vault: &VaultId,
        at_ms: u64,
    ) -> Result<(), StoreError> {
        sqlx::query(self.update()).bind(sql(at_ms)).bind(vault.as_str()).execute(&mut **tx).await?;
        Ok(())
    }
}

impl Store {
    /// Returns whether the vault belongs to a site, whose uploads are all part of deploys.
    pub async fn has_site(&self, vault: &VaultId) -> Result<bool, StoreError> {
        let site = sqlx::query("SELECT name FROM sites WHERE vault = $1").bind(vault.as_str());
        Ok(site.fetch_optional(&self.readers).await?.is_some())
    }

    /// Records a hint. A failure is only logged, because the batch still closes after its delay.
    pub async fn hint_batch(&self, vault: &VaultId, hint: BatchHint, at_ms: u64) {
        let update = || sqlx::query(hint.update()).bind(sql(at_ms)).bind(vault.as_str());
        if let Err(error) = self.execute(None, update).await {
            tracing::debug!(%vault, %error, "cannot close a batch early");
        }
    }
}
