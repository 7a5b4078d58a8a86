//! The progress of a split file's parts, and its effect on the whole row.

use wcdn_proto::{CertifiedBlob, pb::admin::v1::VersionState};

use super::insert_part;
use crate::{
    Commit, Store, StoreError, Tx,
    db::states::with_states,
    files::availability,
    jobs::FencingToken,
    publishing::{attempts::PublishAttempt, blob_key::BlobKey, state_code},
};

impl Store {
    /// Records the blob ID of a part, unless its file has been deleted. It is safe to repeat.
    pub async fn add_split_part(
        &self,
        fence: FencingToken,
        whole: BlobKey,
        offset: u64,
        part: &CertifiedBlob,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            insert_part(&mut tx, whole, offset, part).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Deletes a part that has never been certified.
    pub async fn discard_split_part(
        &self,
        fence: FencingToken,
        part: BlobKey,
    ) -> Result<(), StoreError> {
        let delete = || {
            sqlx::query(with_states!("DELETE FROM blobs WHERE id = $1 AND state = {blob.received}"))
                .bind(part.to_vec())
        };
        self.execute(fence, delete).await.map(drop)
    }

    /// Returns the chunk hashes of a row, unless it has been deleted.
    pub async fn chunk_hashes_of_row(&self, key: BlobKey) -> Result<Option<Vec<u8>>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT chunk_hashes FROM blobs WHERE id = $1 AND chunk_hashes IS NOT NULL",
        );
        Ok(select.bind(key.to_vec()).fetch_optional(&self.readers).await?)
    }
}

/// Records an attempt in the part that it sends, if it sends one.
pub(crate) async fn record_attempt(
    tx: &mut Tx,
    attempt: &PublishAttempt<'_>,
) -> Result<(), StoreError> {
    let [whole] = attempt.uploads else { return Ok(()) };
    if whole.blob() == attempt.blob {
        return Ok(());
    }
    sqlx::query("UPDATE blobs SET attempts = $1, asked = $2 WHERE split_of = $3 AND content = $4")
        .bind(i64::from(attempt.attempt))
        .bind(attempt.publisher)
        .bind(whole.to_vec())
        .bind(&attempt.blob.as_bytes()[..])
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Gives the parts of a failed upload all their attempts back, for when it is retried.
pub(crate) async fn reset_attempts(tx: &mut Tx, whole: &[u8]) -> Result<(), StoreError> {
    let update = sqlx::query("UPDATE blobs SET attempts = 0 WHERE split_of = $1");
    update.bind(whole).execute(&mut **tx).await?;
    Ok(())
}

/// Adds the cost of a part to its whole row.
pub(crate) async fn add_cost(
    tx: &mut Tx,
    whole: &[u8],
    frost: i64,
    estimated_frost: i64,
) -> Result<(), StoreError> {
    let update = sqlx::query(
        "UPDATE blobs SET cost_frost = cost_frost + $1, \
         estimated_cost_frost = estimated_cost_frost + $2 WHERE id = $3",
    );
    update.bind(frost).bind(estimated_frost).bind(whole).execute(&mut **tx).await?;
    Ok(())
}

/// Certifies a whole row if certified parts cover it. Returns whether it is newly certified.
///
/// The row stays pending until the publishing job has checked that every part has the requested term.
pub(crate) async fn certify_if_complete(
    tx: &mut Tx,
    whole: &[u8],
    publisher: &str,
    now: i64,
) -> Result<bool, StoreError> {
    let select = sqlx::query_scalar(with_states!(
        "SELECT w.state FROM blobs w WHERE w.id = $1 AND w.length = \
         (SELECT SUM(CASE WHEN p.state = {blob.certified} THEN p.length ELSE 0 END) \
         FROM blobs p WHERE p.split_of = $1)"
    ));
    let state: Option<i64> = select.bind(whole).fetch_optional(&mut **tx).await?;
    let Some(state) = state else { return Ok(false) };
    let unavailable = availability::find_unavailable_files(tx, &[whole.to_vec()]).await?;
    let update = sqlx::query(with_states!(
        "UPDATE blobs SET state = {blob.certified}, publisher = $1, certified_at_ms = $2, \
         recoverable = 0, problem = CASE WHEN retained = '' THEN '' ELSE problem END WHERE id = $3"
    ));
    update.bind(publisher).bind(now).bind(whole).execute(&mut **tx).await?;
    availability::advance_dates(tx, &unavailable).await?;
    Ok(state != state_code(VersionState::Certified))
}
