//! The content that a vault has already, which an upload would not buy again.

use std::collections::HashMap;

use wcdn_proto::{BlobId, ContentId};

use super::model::FileName;
use crate::{
    ROWS, Store, StoreError,
    db::{statement::Statement, states::with_states},
    number,
    publishing::{
        RequestedEpochs, blob_key::BlobKey, content_id_upper_bound, pending::is_renewed,
        renewal_term,
    },
    vaults::model::VaultId,
};

/// The copy of certified content on Walrus.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CertifiedCopy {
    /// The blob, quilt or split file that holds the content.
    pub blob: BlobId,
    pub end_epoch: u32,
    /// The term that earlier uploads requested.
    pub epochs: RequestedEpochs,
    /// The column `own_epochs`.
    own_epochs: Option<i64>,
    /// Whether the vault renews, and the renewal of this copy is not failing.
    pub is_renewed: bool,
}

impl CertifiedCopy {
    /// Returns the term that renewal buys, which is also the least that another upload requests. `vault_epochs` may be 0.
    pub fn renewal_term(self, vault_epochs: u32, default_epochs: u32) -> u32 {
        let requested = self.epochs.to_db_value();
        renewal_term(self.own_epochs, requested, i64::from(vault_epochs), default_epochs)
    }
}

impl Store {
    /// Returns the size of a blob or a split file, or the sizes of a quilt's files that have not been deleted.
    pub async fn content_sizes(&self, blob: &BlobId) -> Result<Vec<u64>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT MAX(length) FROM blobs WHERE content >= $1 AND content < $2 GROUP BY content \
             UNION ALL SELECT DISTINCT length FROM blobs WHERE id >= $1 AND id < $3 AND is_split = 1",
        );
        let select = select.bind(blob.as_bytes().to_vec()).bind(content_id_upper_bound(blob));
        let select = select.bind(BlobKey::key_range(blob).1);
        Ok(select.fetch_all(&self.readers).await?.into_iter().map(number).collect())
    }

    /// Returns the digests of the current versions of these files, or of all files. Each has its copy, unless it is pending.
    pub async fn stored_digests(
        &self,
        vault: &VaultId,
        names: Option<&[FileName]>,
    ) -> Result<HashMap<Vec<u8>, Option<CertifiedCopy>>, StoreError> {
        type Row = (Vec<u8>, Vec<u8>, i64, i64, Option<i64>, i64);
        let (mut tx, mut digests) = (self.begin_index_scan_snapshot().await?, HashMap::new());
        let pages = names.map_or(vec![None], |names| names.chunks(ROWS).map(Some).collect());
        for names in pages {
            let mut select = Statement::new(
                &tx,
                with_states!(concat!(
                    "SELECT COALESCE(r.plain_digest, b.digest), \
                     CASE WHEN b.is_split = 1 THEN SUBSTR(b.id, 1, 32) ELSE b.content END, \
                     CASE WHEN b.state = {blob.certified} THEN b.end_epoch ELSE -1 END, b.epochs, \
                     b.own_epochs, ",
                    is_renewed!(),
                    " FROM files f CROSS JOIN versions r CROSS JOIN blobs b WHERE f.trashed_at_ms = 0 \
                     AND r.file = f.id AND r.number = f.current AND b.id = r.blob \
                     AND b.state <= {blob.certified} AND LENGTH(b.digest) > 0 \
                     AND (b.length = 0 OR (SELECT v.server_side_encryption FROM vaults v WHERE v.id = f.vault) \
                     = CASE WHEN r.key_id IS NULL THEN 0 ELSE 1 END) AND f.vault = "
                )),
            );
            select.bind(vault.as_str());
            if let Some(names) = names {
                select
                    .push(" AND f.name IN ")
                    .list(names.iter().map(|name| name.as_str().as_bytes()));
            }
            let rows: Vec<Row> = select.build_as().fetch_all(&mut *tx).await?;
            digests.extend(rows.into_iter().map(|row| {
                let (digest, content, end, epochs, own_epochs, is_renewed) = row;
                let blob = ContentId::try_from(&content[..]).ok().map(|it| it.blob());
                let copy =
                    blob.zip(u32::try_from(end).ok()).map(|(blob, end_epoch)| CertifiedCopy {
                        blob,
                        end_epoch,
                        epochs: RequestedEpochs::from_db_value(epochs),
                        own_epochs,
                        is_renewed: is_renewed != 0,
                    });
                (digest, copy)
            }));
        }
        Ok(digests)
    }
}
