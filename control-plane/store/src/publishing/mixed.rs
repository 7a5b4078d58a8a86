//! Finds quilts that hold plain text of a non-public vault together with files of another vault.

use wcdn_proto::{BlobId, pb::admin::v1::VaultAccess};

use super::{CORRUPT_BLOB_ERROR, content_id_upper_bound};
use crate::{Store, StoreError, db::states::with_states, number};

/// A quilt whose patch IDs open private files across vaults.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CrossVaultQuilt {
    pub id: BlobId,
    /// Ordered by name.
    pub vaults: Vec<VaultInQuilt>,
}

/// One vault's part of a quilt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VaultInQuilt {
    pub name: String,
    pub is_public: bool,
    pub files: u64,
}

/// Joins the certified patches in a range of contents with their vaults.
/// Use it inside `with_states!`.
macro_rules! patches {
    () => {
        " FROM blobs b JOIN versions r ON r.blob = b.id JOIN files f ON f.id = r.file \
         JOIN vaults v ON v.id = f.vault WHERE b.content > $1 AND b.content < $2 \
         AND LENGTH(b.content) > 32 AND b.state = {blob.certified} "
    };
}

impl Store {
    /// Searches about `rows` contents after the cursor, which starts empty. Returns the findings and the next cursor, if any.
    pub async fn find_cross_vault_quilts(
        &self,
        after: &[u8],
        rows: u32,
    ) -> Result<(Vec<CrossVaultQuilt>, Option<Vec<u8>>), StoreError> {
        let last: Option<Vec<u8>> = sqlx::query_scalar(
            "SELECT SUBSTR(content, 1, 32) FROM blobs WHERE content > $1 ORDER BY content \
             LIMIT 1 OFFSET $2",
        )
        .bind(after)
        .bind(i64::from(rows))
        .fetch_optional(&self.readers)
        .await?;
        // A page ends after a whole quilt.
        let next =
            last.map(|id| parse_blob_id(&id)).transpose()?.map(|id| content_id_upper_bound(&id));
        let ids: Vec<Vec<u8>> = sqlx::query_scalar(with_states!(concat!(
            "SELECT SUBSTR(b.content, 1, 32)",
            patches!(),
            "GROUP BY 1 HAVING MIN(v.id) <> MAX(v.id) \
             AND MAX(CASE WHEN r.key_id IS NULL THEN v.access END) > {access.public} ORDER BY 1"
        )))
        .bind(after)
        .bind(next.clone().unwrap_or_else(|| vec![u8::MAX; 38]))
        .fetch_all(&self.readers)
        .await?;
        let mut found = Vec::new();
        for id in ids {
            let id = parse_blob_id(&id)?;
            found.push(CrossVaultQuilt { id, vaults: self.vaults_in_quilt(&id).await? });
        }
        Ok((found, next))
    }

    async fn vaults_in_quilt(&self, quilt: &BlobId) -> Result<Vec<VaultInQuilt>, StoreError> {
        let rows: Vec<(String, i64, i64)> = sqlx::query_as(with_states!(concat!(
            "SELECT v.name, v.access, COUNT(DISTINCT f.id)",
            patches!(),
            "GROUP BY v.name, v.access ORDER BY v.name"
        )))
        .bind(&quilt.as_bytes()[..])
        .bind(content_id_upper_bound(quilt))
        .fetch_all(&self.readers)
        .await?;
        let vault = |(name, access, files)| VaultInQuilt {
            name,
            is_public: access == VaultAccess::Public as i64,
            files: number(files),
        };
        Ok(rows.into_iter().map(vault).collect())
    }
}

fn parse_blob_id(id: &[u8]) -> Result<BlobId, StoreError> {
    BlobId::try_from(id).map_err(|_| CORRUPT_BLOB_ERROR)
}
