//! Copying the vaults, files and blocks of one database into another, as catalog records. The source is only read.

use super::{
    apply::CatalogApplier,
    column::select,
    read::{read_files, read_vault},
    record::Record,
};
use crate::{Store, StoreError, number};

impl Store {
    /// Returns the time of the last catalog segment or captured change, in Unix milliseconds. A dump is at least this new.
    pub async fn last_captured_ms(&self) -> Result<u64, StoreError> {
        let select = sqlx::query_scalar("SELECT COALESCE(MAX(at_ms), 0) FROM catalog_changes");
        let changed_ms: i64 = select.fetch_one(&self.readers).await?;
        Ok(number(changed_ms).max(self.backup_state().await?.started_segment))
    }

    /// Applies a record of every vault, file and block. This database must not change meanwhile.
    pub async fn copy_catalog(&self, applier: &mut CatalogApplier) -> Result<(), StoreError> {
        let vaults = sqlx::query_scalar::<_, String>("SELECT id FROM vaults");
        for id in vaults.fetch_all(&self.readers).await? {
            let mut tx = self.begin_index_scan_snapshot().await?;
            let vault = Box::pin(read_vault(&mut tx, &id)).await?;
            tx.rollback().await?;
            if let Some(vault) = vault {
                Box::pin(applier.apply(Record::Vault(Box::new(vault)))).await?;
            }
        }
        Box::pin(self.copy_files(applier)).await?;

        let mut tx = self.begin_index_scan_snapshot().await?;
        let blocked = sqlx::query_scalar::<_, Vec<u8>>("SELECT content FROM blocks");
        let blocked = blocked.fetch_all(&mut *tx).await?;
        let blocks = select(&mut tx, "content", &blocked).await?;
        tx.rollback().await?;
        for block in blocks {
            Box::pin(applier.apply(Record::Block(block))).await?;
        }
        Ok(())
    }

    async fn copy_files(&self, applier: &mut CatalogApplier) -> Result<(), StoreError> {
        let mut after = String::new();
        loop {
            let mut tx = self.begin_index_scan_snapshot().await?;
            let next =
                sqlx::query_scalar("SELECT id FROM files WHERE id > $1 ORDER BY id LIMIT 200");
            let mut ids: Vec<String> = next.bind(&after).fetch_all(&mut *tx).await?;
            let files = read_files(&mut tx, &ids).await?;
            tx.rollback().await?;
            for file in files.into_values() {
                Box::pin(applier.apply(Record::File(Box::new(file)))).await?;
            }
            let Some(last) = ids.pop() else { return Ok(()) };
            after = last;
        }
    }
}
