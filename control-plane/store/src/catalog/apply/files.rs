//! Replacing files with their catalog records.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    StoreError, Tx,
    catalog::{
        column::{insert, replace},
        record::FileRecord,
        rows::{BlobRow, FileRow, FormerPatchRow},
    },
    files::{delete::delete_first_batch, log_change::FileDeletion, tags},
    keys::usage::add_upload_usage,
    now_ms, number,
    purge::bulk::model::MAX_FILES_PER_BATCH,
    sql,
    vaults::adjust_file_and_byte_counts,
};

/// Records of one segment, by file ID. `None` stands for a deleted file.
#[derive(Default)]
pub(super) struct FileBatch(BTreeMap<String, Option<FileRecord>>);

impl FileBatch {
    pub(super) fn add(&mut self, id: String, record: Option<FileRecord>) {
        self.0.insert(id, record);
    }

    pub(super) fn is_full(&self) -> bool {
        self.0.len() >= MAX_FILES_PER_BATCH
    }

    /// Deletes the files, and creates those again that have a record.
    pub(super) async fn flush(&mut self, tx: &mut Tx) -> Result<(), StoreError> {
        let batch = std::mem::take(&mut self.0);
        let ids = batch.keys().map(|id| id.parse()).collect::<Result<_, ()>>();
        let ids = ids.map_err(|()| StoreError::Damaged { what: "file ID in the catalog" })?;
        Box::pin(delete_first_batch(tx, &FileDeletion::Files(ids))).await?;
        let files = Vec::from_iter(batch.into_values().flatten());
        for FileRecord { entry, .. } in &files {
            free_name(tx, entry).await?;
            if !entry.tags.is_empty() {
                tags::replace_tags(tx, &entry.id, &tags::decode(&entry.tags)).await?;
            }
        }
        add_usage(tx, &files).await?;
        insert_rows(tx, files).await
    }
}

/// Moves another file with this name to the trash. Its own record follows in the same segment, unless a segment is missing.
async fn free_name(tx: &mut Tx, file: &FileRow) -> Result<(), StoreError> {
    if file.trashed_at_ms == 0 {
        sqlx::query(
            "UPDATE files SET trashed_at_ms = $1 \
             WHERE vault = $2 AND name = $3 AND trashed_at_ms = 0",
        )
        .bind(sql(now_ms()))
        .bind(&file.vault)
        .bind(file.name.0.as_bytes())
        .execute(&mut **tx)
        .await?;
    }
    Ok(())
}

async fn add_usage(tx: &mut Tx, files: &[FileRecord]) -> Result<(), StoreError> {
    let mut by_vault: BTreeMap<&str, (i64, i64)> = BTreeMap::new();
    let mut by_key: BTreeMap<&str, i64> = BTreeMap::new();
    for file in files {
        let (count, bytes) = by_vault.entry(&file.entry.vault).or_default();
        *count += 1;
        for version in &file.versions {
            *bytes += version.size();
            *by_key.entry(&version.version.created_by).or_default() += version.size();
        }
    }
    for (vault, (count, bytes)) in by_vault {
        adjust_file_and_byte_counts(tx, vault, count, bytes).await?;
    }
    for (key, bytes) in by_key {
        // The quota admitted these uploads when they were made.
        add_upload_usage(tx, key, number(bytes)).await?;
    }
    Ok(())
}

async fn insert_rows(tx: &mut Tx, files: Vec<FileRecord>) -> Result<(), StoreError> {
    let mut entries = Vec::new();
    let mut versions = Vec::new();
    let mut blobs = BTreeMap::new();
    let mut parts = BTreeMap::new();
    let mut patches = BTreeSet::new();
    for file in files {
        entries.push(file.entry);
        for record in file.versions {
            let key = &record.version.blob;
            patches.extend(record.former_patches.into_iter().map(|patch| (patch, key.clone())));
            if record.blob.is_split != 0 {
                parts.insert(key.0.clone(), record.parts);
            }
            blobs.insert(key.0.clone(), record.blob);
            versions.push(record.version);
        }
    }
    let (keys, blobs): (Vec<Vec<u8>>, Vec<BlobRow>) = blobs.into_iter().unzip();
    let patches =
        Vec::from_iter(patches.into_iter().map(|(patch, blob)| FormerPatchRow { patch, blob }));
    // Other files may share these rows, so the deletion may have kept them.
    replace(tx, "id", &keys, &blobs).await?;
    replace(tx, "blob", &keys, &patches).await?;
    for (key, rows) in parts {
        replace(tx, "split_of", &[key], &rows).await?;
    }
    insert(tx, &entries).await?;
    insert(tx, &versions).await
}
