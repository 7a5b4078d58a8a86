//! Uploads that are held at a Tusky endpoint until Walrus certifies them.

use wcdn_proto::pb::admin::v1::VersionState;

use super::{CORRUPT_BLOB_ERROR, blob_key::BlobKey, remote_upload::RemoteUpload, state_code};
use crate::{
    Commit, Store, StoreError,
    db::{row::from_row, states::with_states},
    files::model::FileId,
    imports,
    jobs::FencingToken,
    sql,
};

/// The destination of a blob at an endpoint, taken from the oldest file that uses it. An encrypted file has IDs in place of names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemoteDestination {
    /// The vault name.
    pub vault: String,
    pub file: FileId,
    /// The file name.
    pub name: String,
}

from_row! {
    struct Row {
        vault: String,
        file: String,
        name: Vec<u8>,
        key_id: Option<String>,
    }
}

impl Store {
    /// Returns a blob's destination at this endpoint, or `None` if no vault stores it there any more.
    pub async fn remote_destination(
        &self,
        blob: &BlobKey,
        backend: &str,
    ) -> Result<Option<RemoteDestination>, StoreError> {
        let row: Option<Row> = sqlx::query_as(
            "SELECT CASE WHEN r.key_id IS NULL THEN v.name ELSE v.id END AS vault, \
             f.id AS file, f.name AS name, r.key_id FROM versions r \
             JOIN files f ON f.id = r.file JOIN vaults v ON v.id = f.vault \
             WHERE r.blob = $1 AND v.backend = $2 ORDER BY f.created_at_ms, f.id LIMIT 1",
        )
        .bind(blob.to_vec())
        .bind(backend)
        .fetch_optional(&self.readers)
        .await?;
        let to_destination = |row: Row| {
            Ok(RemoteDestination {
                vault: row.vault,
                file: row.file.parse().map_err(|()| CORRUPT_BLOB_ERROR)?,
                name: if row.key_id.is_some() {
                    row.file
                } else {
                    String::from_utf8_lossy(&row.name).into_owned()
                },
            })
        };
        row.map(to_destination).transpose()
    }

    /// Records a blob's file ID at an endpoint before any bytes are sent. A later import of that account recognizes the
    /// file by it.
    pub async fn set_remote_file(
        &self,
        fence: FencingToken,
        blob: &BlobKey,
        endpoint: &str,
        id: &str,
        file: &FileId,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            sqlx::query("UPDATE blobs SET remote = $1 WHERE id = $2")
                .bind(RemoteUpload { endpoint, file_id: id }.to_db_value())
                .bind(blob.to_vec())
                .execute(&mut *tx)
                .await?;
            imports::record_imported(&mut tx, endpoint, id, file).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Clears a blob's remote file, so that all its bytes are sent again.
    pub async fn clear_remote_file(
        &self,
        fence: FencingToken,
        blob: &BlobKey,
    ) -> Result<(), StoreError> {
        self.execute(fence, || {
            sqlx::query("UPDATE blobs SET remote = '' WHERE id = $1").bind(blob.to_vec())
        })
        .await
        .map(drop)
    }

    /// Schedules the next certification check for a blob that the endpoint has fully received. A certified blob keeps
    /// its state.
    pub async fn schedule_remote_check(
        &self,
        fence: FencingToken,
        blob: &BlobKey,
        problem: &str,
        next_at_ms: u64,
    ) -> Result<(), StoreError> {
        self.execute(fence, || {
            sqlx::query(with_states!(
                "UPDATE blobs SET next_at_ms = $1, problem = CASE WHEN state = {blob.certified} \
                 THEN '' ELSE $2 END, state = CASE WHEN state = {blob.certified} \
                 THEN {blob.certified} ELSE $3 END WHERE id = $4 AND spool <> ''"
            ))
            .bind(sql(next_at_ms))
            .bind(problem)
            .bind(state_code(VersionState::Storing))
            .bind(blob.to_vec())
        })
        .await
        .map(drop)
    }
}
