//! Planned quilts that wait for a retry, and that no publisher has paid for. They can be merged without losing a purchase.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::BlobId;

use super::{CORRUPT_BLOB_ERROR, RequestedEpochs, blob_key::BlobKey, plain_text::needs_encryption};
use crate::{
    Store, StoreError,
    db::{row::from_row, states::with_states},
    number,
};

/// Maximum number of a vault's postponed files that are read. A larger backlog consists mostly of full quilts.
const MAX_FILES: i64 = 2_000;

/// A planned quilt that has certainly not been paid for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnpaidBatch {
    pub quilt: BlobId,
    /// The term that the quilt would be bought for.
    pub epochs: u32,
    /// The size of each file. The list can be incomplete, for example in a large backlog.
    pub files: BTreeMap<BlobKey, u64>,
    /// The reason why the quilt waits.
    pub problem: String,
    /// Whether every publisher rejected the quilt in its last attempt, for example for its size.
    pub is_rejected: bool,
}

from_row! {
    struct Row {
        id: Vec<u8>,
        quilt: Vec<u8>,
        length: i64,
        epochs: i64,
        problem: String,
        is_rejected: i64,
        is_fixed: i64,
    }
}

impl Store {
    /// Lists the unpaid batches of a vault. It omits those with a block or pin, which would not follow a file to a new patch ID,
    /// and those with a file that must be encrypted first.
    pub async fn unpaid_batches(
        &self,
        vault: &str,
        default_epochs: u32,
    ) -> Result<Vec<UnpaidBatch>, StoreError> {
        let mut readers = self.begin_index_scan_snapshot().await?;
        // A purchase's key is the quilt ID followed by the payer, who may be the vault that the files came from.
        let rows: Vec<Row> = sqlx::query_as(with_states!(concat!(
            "SELECT b.id, SUBSTR(b.content, 1, 32) AS quilt, b.length, b.epochs, b.problem, \
             b.is_rejected, \
             CAST(CASE WHEN SUBSTR(b.content, 1, 32) = (SELECT SUBSTR(u.blob, 1, 32) \
             FROM unconfirmed_purchases u WHERE u.blob >= SUBSTR(b.content, 1, 32) \
             AND u.attempts > 0 ORDER BY u.blob LIMIT 1) \
             OR (SELECT COUNT(*) FROM blocks k \
             WHERE k.content IN (b.content, SUBSTR(b.content, 1, 32))) > 0 \
             OR (SELECT COUNT(*) FROM pins k \
             WHERE k.content IN (b.content, SUBSTR(b.content, 1, 32))) > 0 OR ",
            needs_encryption!(),
            " THEN 1 ELSE 0 END AS BIGINT) AS is_fixed FROM blobs b \
             WHERE b.spool <> '' AND b.problem <> '' AND b.vault = $1 \
             AND b.state = {blob.received} AND LENGTH(b.content) > 32 LIMIT $2"
        )))
        .bind(vault)
        .bind(MAX_FILES)
        .fetch_all(&mut *readers)
        .await?;
        let mut batches = BTreeMap::new();
        let mut fixed = BTreeSet::new();
        for row in rows {
            let quilt =
                BlobId::from_bytes(row.quilt[..].try_into().map_err(|_| CORRUPT_BLOB_ERROR)?);
            if row.is_fixed != 0 {
                fixed.insert(quilt);
            }
            let batch = batches.entry(quilt).or_insert_with(|| UnpaidBatch {
                quilt,
                epochs: 0,
                files: BTreeMap::new(),
                problem: row.problem.clone(),
                is_rejected: false,
            });
            batch.is_rejected |= row.is_rejected != 0;
            let requested = RequestedEpochs::from_db_value(row.epochs);
            batch.epochs = batch.epochs.max(requested.longest_with_default(default_epochs));
            batch
                .files
                .insert(BlobKey::parse(&row.id).ok_or(CORRUPT_BLOB_ERROR)?, number(row.length));
        }
        Ok(batches.into_values().filter(|batch| !fixed.contains(&batch.quilt)).collect())
    }
}
