//! Split files, which are stored on Walrus as several blobs.
//!
//! Versions refer to the *whole* row, which is queued, retried and served from the spool like any upload, but never gets a content
//! ID. Each *part* is a row of its own that belongs to one whole row. It is never pending, and is otherwise an ordinary blob.

pub(super) mod progress;
pub(super) mod regions;

use std::collections::BTreeMap;

use sqlx::AnyConnection;
use wcdn_proto::{BlobId, CertifiedBlob, pb::admin::v1::VersionState};

use super::{CORRUPT_BLOB_ERROR, blob_key::BlobKey};
use crate::{
    ROWS, Store, StoreError, Tx,
    db::{row::from_row, statement::Statement, states::with_states},
    files::model::FileId,
    number, sql,
};

/// A range of a split file's stored bytes, which is a blob on Walrus.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SplitPart {
    pub key: BlobKey,
    pub blob: BlobId,
    pub offset: u64,
    pub length: u64,
    /// BLAKE3 hash; `None` if the bytes never passed through this deployment.
    pub digest: Option<[u8; 32]>,
    pub state: VersionState,
    /// The epoch at whose start the storage expires; 0 if unknown.
    pub end_epoch: u32,
    pub cost_frost: u64,
    pub progress: PartProgress,
}

/// The publishing job's record of a part.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartProgress {
    /// Attempts since the part was last certified or given up.
    pub attempts: u32,
    pub last_publisher: String,
    /// The term that was bought since the file was last uploaded, or 0.
    pub bought_epochs: u32,
    /// Unix time in milliseconds.
    pub certified_at_ms: u64,
}

from_row! {
    struct Row {
        id: Vec<u8>,
        split_of: Vec<u8>,
        split_offset: i64,
        length: i64,
        digest: Vec<u8>,
        state: i64,
        end_epoch: i64,
        cost_frost: i64,
        attempts: i64,
        asked: String,
        split_epochs: i64,
        certified_at_ms: i64,
    }
}

impl Row {
    fn to_part(&self) -> Option<SplitPart> {
        let key = BlobKey::parse(&self.id)?;
        Some(SplitPart {
            key,
            blob: key.blob(),
            offset: number(self.split_offset),
            length: number(self.length),
            digest: self.digest[..].try_into().ok(),
            state: VersionState::try_from(i32::try_from(self.state).ok()?).ok()?,
            end_epoch: u32::try_from(self.end_epoch).ok()?,
            cost_frost: number(self.cost_frost),
            progress: PartProgress {
                attempts: u32::try_from(self.attempts).ok()?,
                last_publisher: self.asked.clone(),
                bought_epochs: u32::try_from(self.split_epochs).ok()?,
                certified_at_ms: number(self.certified_at_ms),
            },
        })
    }
}

impl Store {
    /// Returns a version's parts in order, or none if it is not split. The list is complete once the version is certified.
    pub async fn split_parts(
        &self,
        file: &FileId,
        version: u32,
    ) -> Result<Vec<SplitPart>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let select = sqlx::query_scalar(
            "SELECT r.blob FROM versions r JOIN blobs b ON b.id = r.blob \
             WHERE r.file = $1 AND r.number = $2 AND b.is_split = 1",
        );
        let select = select.bind(file.as_str()).bind(i64::from(version));
        let whole: Vec<Vec<u8>> = select.fetch_all(&mut *readers).await?;
        Ok(load_parts(&mut readers, &whole).await?.into_values().next().unwrap_or_default())
    }

    /// Returns the parts of a whole row in order.
    pub async fn parts_of_row(&self, whole: BlobKey) -> Result<Vec<SplitPart>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let parts = load_parts(&mut readers, &[whole.to_vec()]).await?;
        Ok(parts.into_values().next().unwrap_or_default())
    }
}

/// Returns the parts of these rows in order, by the key of their whole row.
pub(crate) async fn load_parts(
    connection: &mut AnyConnection,
    wholes: &[Vec<u8>],
) -> Result<BTreeMap<Vec<u8>, Vec<SplitPart>>, StoreError> {
    let mut wholes = wholes.to_vec();
    wholes.sort_unstable();
    wholes.dedup();
    let mut parts: BTreeMap<Vec<u8>, Vec<SplitPart>> = BTreeMap::new();
    for wholes in wholes.chunks(ROWS) {
        let mut select = Statement::new(
            connection,
            "SELECT id, split_of, split_offset, length, digest, state, end_epoch, cost_frost, \
             attempts, asked, split_epochs, certified_at_ms FROM blobs \
             WHERE split_of IS NOT NULL AND split_of IN ",
        );
        select.list(wholes.iter().cloned()).push(" ORDER BY split_of, split_offset");
        let rows: Vec<Row> = select.build_as().fetch_all(&mut *connection).await?;
        for row in rows {
            let part = row.to_part().ok_or(CORRUPT_BLOB_ERROR)?;
            parts.entry(row.split_of).or_default().push(part);
        }
    }
    Ok(parts)
}

/// Adds a part that is not certified yet. Returns `None` if the whole row is gone, or already has a part at this offset.
pub(crate) async fn insert_part(
    tx: &mut Tx,
    whole: BlobKey,
    offset: u64,
    part: &CertifiedBlob,
) -> Result<Option<BlobKey>, StoreError> {
    // A concurrent deletion or move of the whole row either comes first, or sees the part.
    let lock = sqlx::query("UPDATE blobs SET state = state WHERE id = $1");
    lock.bind(whole.to_vec()).execute(&mut **tx).await?;
    let key = BlobKey::random(part.id);
    let insert = sqlx::query(with_states!(
        "INSERT INTO blobs (id, content, length, digest, split_offset, split_of, owner, vault, \
         epochs, received_at_ms, media_type, state, spool, batches, next_at_ms, attempts, asked, \
         problem, publisher, object, end_epoch, cost_frost, certified_at_ms, served) \
         SELECT $1, $2, $3, $4, $5, w.id, w.owner, w.vault, w.epochs, w.received_at_ms, \
         'application/octet-stream', {blob.received}, '', 0, 0, 0, '', '', '', '', 0, 0, 0, '' \
         FROM blobs w WHERE w.id = $6 \
         AND NOT EXISTS (SELECT 1 FROM blobs p WHERE p.split_of = $6 AND p.split_offset = $5)"
    ))
    .bind(key.to_vec())
    .bind(&part.id.as_bytes()[..])
    .bind(sql(part.length))
    .bind(&part.digest[..])
    .bind(sql(offset))
    .bind(whole.to_vec());
    Ok((insert.execute(&mut **tx).await?.rows_affected() > 0).then_some(key))
}

/// Marks a row as the whole row of a split file.
pub(crate) async fn mark_whole(tx: &mut Tx, whole: BlobKey) -> Result<(), StoreError> {
    // An older control plane leaves the parts behind when it deletes a file, which may have been another tenant's.
    let delete = sqlx::query(
        "DELETE FROM blobs WHERE split_of = $1 \
         AND (SELECT w.is_split FROM blobs w WHERE w.id = $1) = 0",
    );
    delete.bind(whole.to_vec()).execute(&mut **tx).await?;
    let update = sqlx::query(
        "UPDATE blobs SET is_split = 1, batches = 0, asked = '', content = $1 WHERE id = $2",
    );
    update.bind(Vec::<u8>::new()).bind(whole.to_vec()).execute(&mut **tx).await?;
    Ok(())
}

/// Gives the parts the term of a whole row that was uploaded again. If that starts a new upload, earlier purchases no longer count.
pub(super) async fn request_term(
    tx: &mut Tx,
    whole: BlobKey,
    is_new_upload: bool,
) -> Result<(), StoreError> {
    let update = sqlx::query(
        "UPDATE blobs SET epochs = (SELECT w.epochs FROM blobs w WHERE w.id = $1), \
         split_epochs = CASE WHEN $2 = 1 THEN 0 ELSE split_epochs END WHERE split_of = $1",
    );
    update.bind(whole.to_vec()).bind(i64::from(is_new_upload)).execute(&mut **tx).await?;
    Ok(())
}
