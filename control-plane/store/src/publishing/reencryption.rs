//! Private files that are on Walrus in plain text, and that a renewal stores again as ciphertext.
//!
//! The versions keep their plain row until the transaction that certifies the ciphertext (`switch`), so a failure loses nothing.
//! The key is recorded first. A retry therefore produces the same ciphertext, and does not pay for it again.

pub(crate) mod switch;

use serde::{Deserialize, Serialize};
use wcdn_proto::{BlobId, CertifiedBlob, ContentId, pb::admin::v1::VersionState};

use super::{
    CORRUPT_BLOB_ERROR, blob_key::BlobKey, content_id_upper_bound, expiry::Cohort,
    plain_text::is_private_plain, split::load_parts, state_code,
};
use crate::{
    Commit, Store, StoreError, Tx,
    catalog::column::Binary,
    db::{row::from_row, states::with_states},
    files::{
        log_change::{Certification, PatchMove, StoredPart},
        model::WrappedKey,
    },
    jobs::FencingToken,
    number,
};

/// A row of private plain text.
#[derive(Debug, Clone)]
pub struct PlainRow {
    pub key: BlobKey,
    pub length: u64,
    /// The BLAKE3 digest.
    pub digest: [u8; 32],
    /// The blobs that hold its bytes, in order. Empty for a file in a quilt.
    pub blobs: Vec<PlainBlob>,
    /// The progress of earlier attempts.
    pub plan: Option<EncryptionPlan>,
}

/// A file's own blob, or one of its parts.
#[derive(Debug, Clone, Copy)]
pub struct PlainBlob {
    pub id: BlobId,
    pub digest: Option<[u8; 32]>,
    pub cohort: Cohort,
}

/// The key with which a row is being encrypted, and the first parts of its ciphertext, which are on Walrus.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EncryptionPlan {
    pub key: WrappedKey,
    pub parts: Vec<StoredPart>,
}

/// The stored form of an [`EncryptionPlan`].
#[derive(Serialize, Deserialize)]
struct PlanJson {
    key_id: String,
    master_key_id: String,
    wrapped_key: Binary,
    parts: Vec<PartJson>,
}

#[derive(Serialize, Deserialize)]
struct PartJson {
    id: Binary,
    length: u64,
    digest: Binary,
    end_epoch: u32,
    cost_frost: u64,
}

from_row! {
    struct Row {
        length: i64,
        digest: Vec<u8>,
        content: Vec<u8>,
        state: i64,
        end_epoch: i64,
        encryption_plan: Option<String>,
    }
}

impl Store {
    /// Reads a row, unless it has been deleted or must no longer be encrypted.
    pub async fn private_plain_row(&self, key: BlobKey) -> Result<Option<PlainRow>, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let select = sqlx::query_as(with_states!(concat!(
            "SELECT b.length, b.digest, b.content, b.state, b.end_epoch, b.encryption_plan \
             FROM blobs b WHERE b.id = $1 AND ",
            is_private_plain!()
        )));
        let row: Option<Row> = select.bind(key.to_vec()).fetch_optional(&mut *connection).await?;
        let Some(row) = row else { return Ok(None) };
        let digest = row.digest[..].try_into().map_err(|_| CORRUPT_BLOB_ERROR)?;
        let mut blobs = Vec::new();
        match ContentId::try_from(&row.content[..]) {
            Ok(ContentId::Patch(_)) => {}
            Ok(ContentId::Blob(id)) => {
                let end_epoch = u32::try_from(row.end_epoch).map_err(|_| CORRUPT_BLOB_ERROR)?;
                let cohort = cohort(row.state, end_epoch);
                blobs.push(PlainBlob { id, digest: Some(digest), cohort });
            }
            Err(_) => {
                let parts = load_parts(&mut connection, &[key.to_vec()]).await?;
                for part in parts.into_values().flatten() {
                    let cohort = cohort(state_code(part.state), part.end_epoch);
                    blobs.push(PlainBlob { id: part.blob, digest: part.digest, cohort });
                }
            }
        }
        // Without a readable plan, the encryption starts again with a new key.
        let plan = row.encryption_plan.as_deref().and_then(EncryptionPlan::decode);
        Ok(Some(PlainRow { key, length: number(row.length), digest, blobs, plan }))
    }

    /// Records the plans of these rows. Returns false if a row has been deleted.
    pub async fn save_encryption_plans(
        &self,
        fence: FencingToken,
        plans: &[(BlobKey, EncryptionPlan)],
    ) -> Result<bool, StoreError> {
        self.transaction(fence, |mut tx| async {
            let mut all_exist = true;
            for (key, plan) in plans {
                let update = sqlx::query("UPDATE blobs SET encryption_plan = $1 WHERE id = $2");
                let update = update.bind(plan.encode()).bind(key.to_vec());
                all_exist &= update.execute(&mut *tx).await?.rows_affected() > 0;
            }
            Ok(Commit(tx, all_exist))
        })
        .await
    }

    /// Records why the private plain text in a blob is renewed as it is.
    pub async fn set_encryption_problem(
        &self,
        fence: FencingToken,
        blob: &BlobId,
        problem: &str,
    ) -> Result<(), StoreError> {
        let update = || {
            sqlx::query(with_states!(concat!(
                "UPDATE blobs AS b SET encryption_problem = $1 \
                 WHERE b.content >= $2 AND b.content < $3 AND ",
                is_private_plain!()
            )))
            .bind(problem.to_owned())
            .bind(blob.as_bytes().to_vec())
            .bind(content_id_upper_bound(blob))
        };
        self.execute(fence, update).await.map(drop)
    }

    /// Checks whether renewing a quilt as it is would keep private plain text on Walrus. That includes old versions, and files
    /// that have since been encrypted, unless another file still uses their patch.
    pub async fn has_private_plain_text(&self, quilt: &BlobId) -> Result<bool, StoreError> {
        let select = sqlx::query(with_states!(concat!(
            "SELECT b.content FROM blobs b WHERE b.content > $1 AND b.content < $2 AND ",
            is_private_plain!(),
            " UNION ALL SELECT r.plain_content FROM versions r WHERE r.plain_content IS NOT NULL \
             AND r.plain_content > $1 AND r.plain_content < $2 AND NOT EXISTS \
             (SELECT 1 FROM blobs b WHERE b.content = r.plain_content AND b.skips_renewal = 0) LIMIT 1"
        )));
        let select = select.bind(quilt.as_bytes().to_vec()).bind(content_id_upper_bound(quilt));
        Ok(select.fetch_optional(&self.readers).await?.is_some())
    }
}

impl EncryptionPlan {
    fn encode(&self) -> String {
        let to_json = |part: &StoredPart| PartJson {
            id: Binary(part.blob.id.as_bytes().to_vec()),
            length: part.blob.length,
            digest: Binary(part.blob.digest.to_vec()),
            end_epoch: part.end_epoch,
            cost_frost: part.cost_frost,
        };
        let plan = PlanJson {
            key_id: self.key.id.clone(),
            master_key_id: self.key.master_key_id.clone(),
            wrapped_key: Binary(self.key.bytes.clone()),
            parts: self.parts.iter().map(to_json).collect(),
        };
        serde_json::json!(plan).to_string()
    }

    fn decode(json: &str) -> Option<Self> {
        let PlanJson { key_id, master_key_id, wrapped_key, parts } =
            serde_json::from_str(json).ok()?;
        let to_part = |PartJson { id, length, digest, end_epoch, cost_frost }| {
            let id = BlobId::try_from(&id.0[..]).ok()?;
            let blob = CertifiedBlob { id, length, digest: digest.0.try_into().ok()? };
            Some(StoredPart { blob, end_epoch, cost_frost })
        };
        Some(Self {
            key: WrappedKey { id: key_id, master_key_id, bytes: wrapped_key.0 },
            parts: parts.into_iter().map(to_part).collect::<Option<_>>()?,
        })
    }
}

/// Records the new expiry of a blob in the encrypted versions whose plain text it holds. Another vault can renew the same bytes.
pub(crate) async fn extend_plain_copies(
    tx: &mut Tx,
    certification: &Certification,
) -> Result<(), StoreError> {
    let blob = &certification.announced.id;
    sqlx::query(
        "UPDATE versions SET plain_end_epoch = $1 WHERE plain_content IS NOT NULL \
         AND plain_content >= $2 AND plain_content < $3 AND plain_end_epoch < $1",
    )
    .bind(i64::from(certification.end_epoch))
    .bind(blob.as_bytes().to_vec())
    .bind(content_id_upper_bound(blob))
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Records a patch's new ID in the encrypted versions whose plain text it holds.
pub(crate) async fn move_plain_copies(tx: &mut Tx, moved: &PatchMove) -> Result<(), StoreError> {
    sqlx::query("UPDATE versions SET plain_content = $1 WHERE plain_content = $2")
        .bind(moved.to.to_bytes().to_vec())
        .bind(moved.from.to_bytes().to_vec())
        .execute(&mut **tx)
        .await?;
    Ok(())
}

fn cohort(state: i64, end_epoch: u32) -> Cohort {
    if state == state_code(VersionState::Expired) {
        Cohort::Recoverable(end_epoch)
    } else {
        Cohort::Certified(end_epoch)
    }
}
