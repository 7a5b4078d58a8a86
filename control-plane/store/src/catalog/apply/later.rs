//! Applying records that are newer than the time to which one vault is restored.
//!
//! The vault keeps the names and versions of that time. It follows later renewals and repacks, because the earlier copies on Walrus
//! expire, and later blocks, because a restore must not undo a takedown.

use wcdn_proto::pb::admin::v1::VersionState;

use super::CatalogApplier;
use crate::{
    StoreError,
    catalog::{
        read::read_files,
        record::{FileRecord, Record, VersionRecord},
        rows::VersionRow,
    },
    vaults::model::VaultId,
};

impl CatalogApplier {
    /// Applies a block, or the storage of versions that `vault` already has. Ignores all other changes.
    pub async fn apply_later(&mut self, vault: &VaultId, record: Record) -> Result<(), StoreError> {
        match record {
            Record::File(file) => Box::pin(self.update_storage(vault, *file)).await,
            Record::Block(_) | Record::DeletedBlock(_) => Box::pin(self.apply(record)).await,
            Record::Catalog(_)
            | Record::Vault(_)
            | Record::DeletedFile(_)
            | Record::DeletedVault(_)
            | Record::Pin(_)
            | Record::DeletedPin(_)
            | Record::FinishedJob(_)
            | Record::Notice(_) => Ok(()),
        }
    }

    async fn update_storage(
        &mut self,
        vault: &VaultId,
        later: FileRecord,
    ) -> Result<(), StoreError> {
        let id = later.entry.id;
        let select = sqlx::query("SELECT id FROM files WHERE id = $1 AND vault = $2");
        if select.bind(&id).bind(vault.as_str()).fetch_optional(&mut *self.tx).await?.is_none() {
            return Ok(());
        }
        let mut files = read_files(&mut self.tx, std::slice::from_ref(&id)).await?;
        let Some(mut file) = files.remove(&id) else { return Ok(()) };
        for stored in later.versions.into_iter().filter(has_reached_walrus) {
            // A recovery of the whole database can reuse a version number.
            let is_same = |record: &&mut VersionRecord| {
                record.version.number == stored.version.number
                    && record.version.created_at_ms == stored.version.created_at_ms
            };
            if let Some(record) = file.versions.iter_mut().find(is_same) {
                *record = with_storage_of(record.version.clone(), stored);
            }
        }
        self.files.add(id, Some(file));
        self.files.flush(&mut self.tx).await
    }
}

fn has_reached_walrus(record: &VersionRecord) -> bool {
    let state = i32::try_from(record.blob.state).map(VersionState::try_from);
    matches!(state, Ok(Ok(VersionState::Certified | VersionState::Expired)))
}

/// Keeps the fields that users can edit. The key comes with the storage, because a pending version can be encrypted later.
fn with_storage_of(earlier: VersionRow, later: VersionRecord) -> VersionRecord {
    let VersionRow { media_type, etag, s3_details, from_s3, .. } = earlier;
    let version = VersionRow { media_type, etag, s3_details, from_s3, ..later.version };
    VersionRecord { version, ..later }
}
