//! Pending uploads whose files are all in the trash. They are suspended instead of published, so that they cost nothing.
//!
//! A suspended upload is a retained one whose state is still "received". Its bytes stay in the spool until one of its files is
//! restored or all of them are deleted.

use super::{attempts::encode_blob_keys, blob_key::BlobKey};
use crate::{
    Commit, ROWS, Store, StoreError, Tx,
    db::{statement::Statement, states::with_states},
    files::model::FileId,
    jobs::FencingToken,
    now_ms, number, sql,
    uploads::release,
};

/// SQL condition that the pending row `b` is to be suspended. A member of a planned quilt is not, nor is an upload that Tusky has
/// begun to receive: both may have been paid for.
/// Use it inside `with_states!`.
macro_rules! is_trashed {
    () => {
        "(b.state = {blob.received} AND LENGTH(b.content) <= 32 AND b.remote = '' \
         AND COALESCE((SELECT MIN((SELECT f.trashed_at_ms FROM files f WHERE f.id = r.file)) \
         FROM versions r WHERE r.blob = b.id), 0) > 0)"
    };
}
pub(super) use is_trashed;

impl Store {
    /// Returns the spool bytes that suspended uploads use.
    pub async fn suspended_upload_bytes(&self) -> Result<u64, StoreError> {
        let select = sqlx::query_scalar(with_states!(
            "SELECT CAST(COALESCE(SUM(length), 0) AS BIGINT) FROM blobs \
             WHERE retained <> '' AND state = {blob.received}"
        ));
        Ok(number(select.fetch_one(&self.readers).await?))
    }

    /// Suspends those of these uploads whose files are all in the trash.
    pub async fn suspend_trashed_uploads(
        &self,
        fence: FencingToken,
        blobs: &[BlobKey],
    ) -> Result<(), StoreError> {
        for blobs in blobs.chunks(ROWS) {
            self.transaction(fence, |mut tx| async {
                // A restore takes the same locks, so it either comes first and is seen below, or finds the upload suspended.
                if self.is_shared() {
                    let mut lock = Statement::new(
                        &tx,
                        "SELECT 1 FROM vaults WHERE id IN (SELECT f.vault FROM versions r \
                         JOIN files f ON f.id = r.file WHERE r.blob IN ",
                    );
                    lock.list(encode_blob_keys(blobs)).push(") ORDER BY id FOR UPDATE");
                    lock.build().execute(&mut *tx).await?;
                }
                let mut update = Statement::new(
                    &tx,
                    with_states!(concat!(
                        "UPDATE blobs AS b SET retained = spool, spool = '' \
                         WHERE LENGTH(b.spool) > 0 AND ",
                        is_trashed!(),
                        " AND b.id IN "
                    )),
                );
                update.list(encode_blob_keys(blobs)).push(" RETURNING retained");
                let names: Vec<String> = update.build_scalar().fetch_all(&mut *tx).await?;
                release::enqueue(&mut tx, &Vec::from_iter(names.iter().map(String::as_str)))
                    .await?;
                Ok(Commit(tx, ()))
            })
            .await?;
        }
        Ok(())
    }
}

/// Queues the suspended uploads of a restored file again. Without a file, it queues those of all files outside the trash, which
/// an older control plane may have restored.
pub(crate) async fn resume_uploads(tx: &mut Tx, file: Option<&FileId>) -> Result<(), StoreError> {
    let now = sql(now_ms());
    let mut update = Statement::new(
        tx,
        "UPDATE blobs AS b SET spool = retained, retained = '', problem = '', received_at_ms = ",
    );
    update
        .bind(now)
        .push(", next_at_ms = ")
        .bind(now)
        .push(with_states!(" WHERE b.state = {blob.received} AND "));
    match file {
        Some(file) => update
            .push("LENGTH(b.retained) > 0 AND b.id IN (SELECT blob FROM versions WHERE file = ")
            .bind(file.to_string())
            .push(")"),
        None => update.push(with_states!(concat!("b.retained <> '' AND NOT ", is_trashed!()))),
    };
    update.build().execute(&mut **tx).await?;
    Ok(())
}
