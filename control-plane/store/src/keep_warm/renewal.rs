//! The regions from which a renewal can read a warm copy.

use wcdn_proto::BlobId;

use super::model::KeepWarm;
use crate::{Store, StoreError};

impl Store {
    /// Returns the effective settings of up to 16 vaults that keep this blob warm.
    pub async fn warm_settings_of_blob(&self, blob: &BlobId) -> Result<Vec<KeepWarm>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT w.regions FROM warm_blobs b JOIN warm_vaults w ON w.vault = b.vault \
             WHERE b.blob = $1 AND b.files > 0 LIMIT 16",
        );
        let stored: Vec<String> =
            select.bind(&blob.as_bytes()[..]).fetch_all(&self.readers).await?;
        Ok(stored.iter().map(|regions| KeepWarm::decode(regions)).collect())
    }
}
