//! The queries that a repack runs before it orders a new quilt.

pub(crate) mod switch;

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::{BlobId, ContentId, QuiltPatchId};

use super::{
    CORRUPT_BLOB_ERROR,
    blob_key::BlobKey,
    budget, content_id_upper_bound,
    live_version::{is_deployed_version, vault_renews_row},
    plain_text::is_private_plain,
};
use crate::{
    Commit, ROWS, Store, StoreError,
    db::{row::from_row, statement::Statement, states::with_states},
    files::served::is_served_by_id,
    jobs::FencingToken,
    number,
};

/// The files of a quilt that a repack must keep.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct QuiltContents {
    /// One entry for each row of `blobs`. Rows of several vaults can share a patch.
    pub files: Vec<QuiltFile>,
    /// The IDs of the vaults that need the quilt.
    pub vaults: BTreeSet<String>,
    /// Whether WCDN built the quilt, and all of those vaults have `repack` on.
    pub is_repackable: bool,
    pub is_pinned: bool,
    /// The quilt that an earlier attempt ordered for these files, and may have paid for.
    pub planned_quilt: Option<BlobId>,
}

/// A file in a quilt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuiltFile {
    pub key: BlobKey,
    /// The ID of the row's vault; empty for an older row that vaults share.
    pub vault: String,
    pub patch: QuiltPatchId,
    pub length: u64,
    /// The BLAKE3 digest; `None` if the file was imported by ID.
    pub digest: Option<[u8; 32]>,
    pub media_type: String,
    /// Whether the new quilt should hold its ciphertext instead.
    pub is_private_plain: bool,
}

from_row! {
    struct Row {
        id: Vec<u8>,
        content: Vec<u8>,
        length: i64,
        digest: Vec<u8>,
        media_type: String,
        row_vault: String,
        planned_quilt: String,
        file_vault: String,
        repacks: i64,
        backend: String,
        is_needed: i64,
        is_private_plain: i64,
        is_renewed: i64,
    }
}

/// SQL that is true if the version `r` of the file `f` needs its row `b`. Use it inside `with_states!`.
///
/// A row is needed for a current version, also in the trash; for the version that a name serves until its successor is stored; for
/// the version that a retained deploy uses; for an upload of the same bytes; and to rebuild a quilt that
/// was already ordered, unless the row is blocked.
macro_rules! is_needed {
    () => {
        concat!(
            "(f.current = r.number OR b.spool <> '' \
             OR (b.planned_quilt <> '' AND NOT EXISTS (SELECT 1 FROM blocks x WHERE x.content = b.content)) \
             OR r.number = (SELECT s.number FROM versions s CROSS JOIN blobs b \
             WHERE s.file = f.id AND s.number <= f.current AND b.id = s.blob AND ",
            is_served_by_id!(),
            " ORDER BY s.number DESC LIMIT 1) OR ",
            is_deployed_version!(),
            ")"
        )
    };
}

/// Selects the rows in a range of contents that end by the epoch `$3`, once for each vault that uses them.
const SELECT_QUILT_ROWS: &str = with_states!(concat!(
    "SELECT b.id, b.content, b.length, b.digest, b.media_type, b.vault AS row_vault, b.planned_quilt, \
     v.id AS file_vault, v.repacks, v.backend, CAST(MAX(CASE WHEN ",
    is_needed!(),
    " THEN 1 ELSE 0 END) AS BIGINT) AS is_needed, \
     CAST(CASE WHEN b.spool <> '' OR ",
    vault_renews_row!(),
    " THEN 1 ELSE 0 END AS BIGINT) AS is_renewed, CAST(CASE WHEN ",
    is_private_plain!(),
    " THEN 1 ELSE 0 END AS BIGINT) AS is_private_plain \
     FROM blobs b CROSS JOIN versions r CROSS JOIN files f CROSS JOIN vaults v \
     WHERE b.content >= $1 AND b.content < $2 AND r.blob = b.id AND f.id = r.file AND v.id = f.vault \
     AND CASE WHEN b.end_epoch <= $3 AND ",
    is_served_by_id!(),
    " THEN 1 ELSE 0 END = 1 GROUP BY b.id, v.id"
));

impl Store {
    /// Reads the needed files of a quilt that expires at `end_epoch`. A pin makes every file needed.
    pub async fn quilt_contents(
        &self,
        quilt: &BlobId,
        end_epoch: u32,
    ) -> Result<QuiltContents, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let pin = sqlx::query("SELECT content FROM pins WHERE content = $1");
        let is_pinned =
            pin.bind(quilt.as_bytes().to_vec()).fetch_optional(&mut *tx).await?.is_some();
        let mut rows: Vec<Row> = sqlx::query_as(SELECT_QUILT_ROWS)
            .bind(quilt.as_bytes().to_vec())
            .bind(content_id_upper_bound(quilt))
            .bind(i64::from(end_epoch))
            .fetch_all(&mut *tx)
            .await?;
        tx.rollback().await?;
        if rows.iter().any(|row| row.is_private_plain != 0) {
            // A row that WCDN does not renew stays behind, because it could repeat the private plain text in the new quilt.
            rows.retain(|row| {
                row.is_private_plain != 0 || (row.backend.is_empty() && row.is_renewed != 0)
            });
        }
        rows.retain(|row| is_pinned || row.is_needed != 0);
        let mut files = BTreeMap::new();
        for row in &rows {
            files.extend(row.to_file()?.map(|file| (file.key, file)));
        }
        Ok(QuiltContents {
            files: files.into_values().collect(),
            vaults: rows.iter().map(|row| row.file_vault.clone()).collect(),
            is_repackable: rows.iter().all(Row::is_repackable),
            is_pinned,
            planned_quilt: rows.iter().filter_map(|row| row.planned_quilt.parse().ok()).min(),
        })
    }

    /// Checks whether a quilt holds a file that is blocked, and that no vault needs any more. Such a quilt must not be renewed as it is.
    pub async fn has_blocked_deleted_file(&self, quilt: &BlobId) -> Result<bool, StoreError> {
        let select = sqlx::query(with_states!(concat!(
            "SELECT k.content FROM blocks k WHERE k.content > $1 AND k.content < $2 \
             AND NOT EXISTS (SELECT 1 FROM blobs b CROSS JOIN versions r CROSS JOIN files f CROSS JOIN vaults v \
             WHERE b.content = k.content AND r.blob = b.id AND f.id = r.file AND v.id = f.vault \
             AND (EXISTS (SELECT 1 FROM pins n WHERE n.content = $1) OR ",
            is_needed!(),
            ")) AND NOT EXISTS (SELECT 1 FROM former_patches m WHERE m.patch = k.content) LIMIT 1"
        )));
        let select = select.bind(quilt.as_bytes().to_vec()).bind(content_id_upper_bound(quilt));
        Ok(select.fetch_optional(&self.readers).await?.is_some())
    }

    /// Records that these rows are about to be ordered as `quilt`, so that a retry builds the same one. The quilt takes over the
    /// budget that was claimed under the ID `claim`.
    pub async fn plan_repack(
        &self,
        fence: FencingToken,
        claim: &BlobId,
        quilt: &BlobId,
        keys: &[BlobKey],
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            budget::transfer_renewal_claim(&mut tx, claim, quilt).await?;
            for keys in keys.chunks(ROWS) {
                let mut update = Statement::new(&tx, "UPDATE blobs SET planned_quilt = ");
                update.bind(quilt.to_string()).push(" WHERE id IN ");
                update.list(keys.iter().map(|key| key.to_vec()));
                update.build().execute(&mut *tx).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }
}

impl QuiltContents {
    /// Returns the size of each patch.
    pub fn file_sizes(&self) -> Vec<u64> {
        let sizes = self.files.iter().map(|file| (file.patch, file.length));
        BTreeMap::from_iter(sizes).into_values().collect()
    }
}

impl Row {
    /// Returns `None` for an import of the whole quilt, which cannot move.
    fn to_file(&self) -> Result<Option<QuiltFile>, StoreError> {
        let content = ContentId::try_from(&self.content[..]).map_err(|_| CORRUPT_BLOB_ERROR)?;
        let ContentId::Patch(patch) = content else { return Ok(None) };
        Ok(Some(QuiltFile {
            key: BlobKey::parse(&self.id).ok_or(CORRUPT_BLOB_ERROR)?,
            vault: self.row_vault.clone(),
            patch,
            length: number(self.length),
            digest: self.digest[..].try_into().ok(),
            media_type: self.media_type.clone(),
            is_private_plain: self.is_private_plain != 0,
        }))
    }

    fn is_repackable(&self) -> bool {
        let is_uploaded_patch = !self.digest.is_empty() && self.content.len() > size_of::<BlobId>();
        self.repacks != 0 && self.backend.is_empty() && is_uploaded_patch
    }
}
