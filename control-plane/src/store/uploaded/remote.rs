//! What was uploaded and lies at a Tusky endpoint, until Walrus has it.

use wcdn_proto::pb::admin::v1::VersionState;

use super::{DAMAGED, stored};
use crate::{
    model::{blob_key::BlobKey, file::FileId},
    store::{Store, StoreError, imports, jobs::Fence, row::from_row, sql},
};

/// Where bytes go at an endpoint: as the first file that has them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RemotePlace {
    /// The name of the vault.
    pub(crate) vault: String,
    pub(crate) file: FileId,
    /// That of the file.
    pub(crate) name: String,
}

from_row! {
    struct Row {
        vault: String,
        file: String,
        name: Vec<u8>,
    }
}

impl Store {
    /// Where bytes go at this endpoint; none if no vault wants them there any more.
    pub(crate) async fn remote_place(
        &self,
        blob: &BlobKey,
        backend: &str,
    ) -> Result<Option<RemotePlace>, StoreError> {
        let row: Option<Row> = sqlx::query_as(
            "SELECT v.name AS vault, f.id AS file, f.name AS name FROM versions r \
             JOIN files f ON f.id = r.file JOIN vaults v ON v.id = f.vault \
             WHERE r.blob = $1 AND v.backend = $2 ORDER BY f.created_at_ms, f.id LIMIT 1",
        )
        .bind(blob.to_vec())
        .bind(backend)
        .fetch_optional(&self.readers)
        .await?;
        let place = |row: Row| {
            Ok(RemotePlace {
                vault: row.vault,
                file: row.file.parse().map_err(|()| DAMAGED)?,
                name: String::from_utf8_lossy(&row.name).into_owned(),
            })
        };
        row.map(place).transpose()
    }

    /// Notes what the bytes of a file are at an endpoint, before any are sent there. Whoever imports the account knows it by
    /// that, too.
    pub(crate) async fn note_remote(
        &self,
        fence: Fence,
        blob: &BlobKey,
        endpoint: &str,
        id: &str,
        file: &FileId,
    ) -> Result<(), StoreError> {
        let mut tx = self.write().await?;
        fence.hold(&mut tx).await?;
        sqlx::query("UPDATE blobs SET remote = $1 WHERE id = $2")
            .bind(format!("{endpoint} {id}"))
            .bind(blob.to_vec())
            .execute(&mut *tx)
            .await?;
        imports::came(&mut tx, endpoint, id, file).await?;
        Ok(tx.commit().await?)
    }

    /// What is there of bytes is of no use: all of them are to be sent anew.
    pub(crate) async fn forget_remote(
        &self,
        fence: Fence,
        blob: &BlobKey,
    ) -> Result<(), StoreError> {
        let mut tx = self.write().await?;
        fence.hold(&mut tx).await?;
        sqlx::query("UPDATE blobs SET remote = '' WHERE id = $1")
            .bind(blob.to_vec())
            .execute(&mut *tx)
            .await?;
        Ok(tx.commit().await?)
    }

    /// An endpoint has all of it, and is asked then whether Walrus has it, too. What Walrus has already is as it was.
    pub(crate) async fn await_remote(
        &self,
        fence: Fence,
        blob: &BlobKey,
        problem: &str,
        next_at_ms: u64,
    ) -> Result<(), StoreError> {
        let mut tx = self.write().await?;
        fence.hold(&mut tx).await?;
        sqlx::query(
            "UPDATE blobs SET next_at_ms = $1, problem = CASE WHEN state = 3 THEN '' ELSE $2 END, \
             state = CASE WHEN state = 3 THEN 3 ELSE $3 END WHERE id = $4 AND spool <> ''",
        )
        .bind(sql(next_at_ms))
        .bind(problem)
        .bind(stored(VersionState::Storing))
        .bind(blob.to_vec())
        .execute(&mut *tx)
        .await?;
        Ok(tx.commit().await?)
    }
}
