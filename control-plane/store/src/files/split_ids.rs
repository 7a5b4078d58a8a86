//! Lookups between a split file's own ID and the blob IDs of its parts.
//!
//! The file's ID is its CID. An imported file has none, and uses the ID in its key.

use std::collections::BTreeMap;

use sqlx::AnyConnection;
use wcdn_proto::{BlobId, RemovalTarget};

use super::served::{is_served_by_id, pending_id};
use crate::{
    ROWS, Store, StoreError, Tx,
    db::{statement::Statement, states::with_states},
    publishing::blob_key::BlobKey,
    vaults::model::VaultId,
};

/// The blob IDs of each file's parts, in order, by the file's ID.
pub type PartsByFile = BTreeMap<RemovalTarget, Vec<BlobId>>;

const CORRUPT_PART_ERROR: StoreError = StoreError::Damaged { what: "part of a split file" };

/// Selects the file rows `b` with their parts `p`, for [`fetch_parts`].
const SELECT_PARTS: &str = "SELECT b.id, b.digest, b.cid, p.content FROM ";

impl Store {
    /// Checks whether any file has parts.
    pub async fn has_split_files(&self) -> Result<bool, StoreError> {
        let mut connection = self.readers.acquire().await?;
        any_parts(&mut connection).await
    }

    /// Returns the parts of those of a vault's files that edges read from several blobs.
    pub async fn served_parts(
        &self,
        vault: &VaultId,
        files: &[RemovalTarget],
    ) -> Result<PartsByFile, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        parts_of_files(&mut tx, &Vec::from_iter(files), Some(vault)).await
    }
}

/// Checks whether any file has parts, with one index lookup.
pub(crate) async fn any_parts(connection: &mut AnyConnection) -> Result<bool, StoreError> {
    let select = "SELECT split_of FROM blobs WHERE split_of IS NOT NULL ORDER BY split_of LIMIT 1";
    Ok(sqlx::query(select).fetch_optional(connection).await?.is_some())
}

/// Returns the parts of the split files among `ids`. Without `served_in`, it covers all vaults and all states.
pub(crate) async fn parts_of_files(
    tx: &mut Tx,
    ids: &[&RemovalTarget],
    served_in: Option<&VaultId>,
) -> Result<PartsByFile, StoreError> {
    let mut found = PartsByFile::new();
    if !any_parts(tx).await? {
        return Ok(found);
    }
    let (cids, others): (Vec<&RemovalTarget>, Vec<&RemovalTarget>) =
        ids.iter().copied().partition(|id| id.cid().is_some());
    for (ids, condition) in
        [(cids, "b.cid <> '' AND b.cid = a.cid"), (others, "b.id >= a.id AND b.id < a.upper_id")]
    {
        for ids in ids.chunks(ROWS) {
            let mut select = Statement::new(tx, "WITH a (id, upper_id, cid) AS (VALUES ");
            select.rows(ids, |row, id| {
                let (start, end) = BlobKey::key_range(&id.id().blob());
                row.bind(start)
                    .bind(end)
                    .bind(id.cid().map(ToString::to_string).unwrap_or_default());
            });
            select.push(") ").push(SELECT_PARTS);
            select.push("a CROSS JOIN blobs b CROSS JOIN blobs p WHERE p.split_of = b.id AND ");
            select.push(condition);
            if let Some(vault) = served_in {
                // CASE keeps the planner from using the indexes on the state.
                select.push(with_states!(concat!(" AND CASE WHEN ", is_served_by_id!())));
                select.push(" THEN b.vault END = ").bind(vault.as_str());
            }
            fetch_parts(tx, select, &mut found).await?;
        }
    }
    Ok(found)
}

/// Returns those of these rows that are parts.
pub(crate) async fn parts_among(tx: &mut Tx, keys: &[BlobKey]) -> Result<PartsByFile, StoreError> {
    let mut found = PartsByFile::new();
    for keys in keys.chunks(ROWS) {
        let mut select = Statement::new(tx, SELECT_PARTS);
        select.push("blobs p CROSS JOIN blobs b WHERE b.id = p.split_of AND p.id IN ");
        select.list(keys.iter().map(|key| key.to_vec()));
        fetch_parts(tx, select, &mut found).await?;
    }
    Ok(found)
}

async fn fetch_parts(
    tx: &mut Tx,
    mut select: Statement,
    found: &mut PartsByFile,
) -> Result<(), StoreError> {
    select.push(" ORDER BY p.split_offset");
    let select = select.build_as::<(Vec<u8>, Vec<u8>, String, Vec<u8>)>();
    for (key, digest, cid, part) in select.fetch_all(&mut **tx).await? {
        let part = BlobId::try_from(&part[..]).map_err(|_| CORRUPT_PART_ERROR)?;
        if let Some(file) = pending_id(&key, &digest, &cid) {
            found.entry(file).or_default().push(part);
        }
    }
    Ok(())
}

#[cfg(test)]
pub(crate) mod tests;
