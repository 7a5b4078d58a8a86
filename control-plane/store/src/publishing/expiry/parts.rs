//! Keeps the expiry and renewal status of a split file consistent with that of its parts.

use wcdn_proto::BlobId;

use crate::{
    ROWS, StoreError, Tx,
    db::{statement::Statement, states::with_states},
    files::served::is_served_by_id,
};

/// SQL that is false if the row `b` is a part that is not worth renewing, because its file has failed, has ended, or has lost another
/// part. The search for a lost part continues, and the others resume if it succeeds.
pub(crate) const IS_USEFUL_SQL: &str = with_states!(
    "(b.split_of IS NULL OR (SELECT o.state <= {blob.certified} \
     OR (o.state = {blob.expired} AND o.recoverable = 1 AND o.missing <= b.missing) \
     FROM blobs o WHERE o.id = b.split_of))"
);

/// Makes expired parts recoverable as long as their file is served. `keys` are the rows that have just expired.
///
/// A file expires with its earliest part, but another batch may mark it. Both kinds of row therefore cause an update.
pub(super) async fn mark_recoverable(tx: &mut Tx, keys: &[Vec<u8>]) -> Result<(), StoreError> {
    for keys in keys.chunks(ROWS) {
        let mut update = Statement::new(
            tx,
            with_states!(concat!(
                "UPDATE blobs AS p SET recoverable = (SELECT COUNT(*) FROM blobs b \
                 WHERE b.id = p.split_of AND p.state = {blob.expired} AND ",
                is_served_by_id!(),
                ") WHERE p.split_of IS NOT NULL AND p.split_of IN \
                 (SELECT COALESCE(e.split_of, e.id) FROM blobs e WHERE e.id IN "
            )),
        );
        update.list(keys.iter().cloned()).push(")");
        update.build().execute(&mut **tx).await?;
    }
    Ok(())
}

/// Gives each stored file that has one of these blobs as a part the worst status among its parts.
pub(crate) async fn update_files(tx: &mut Tx, blobs: &[BlobId]) -> Result<(), StoreError> {
    for blobs in blobs.chunks(ROWS) {
        let mut update = Statement::new(
            tx,
            with_states!(concat!(
                "UPDATE blobs AS b SET (end_epoch, missing, renewal_problem, renewal_failed_ms) = \
                 (SELECT COALESCE(MIN(NULLIF(p.end_epoch, 0)), 0), MAX(p.missing), \
                 MAX(p.renewal_problem), MAX(p.renewal_failed_ms) FROM blobs p \
                 WHERE p.split_of = b.id) WHERE CASE WHEN ",
                is_served_by_id!(),
                " THEN 1 ELSE 0 END = 1 \
                 AND b.id IN (SELECT c.split_of FROM blobs c WHERE c.content IN "
            )),
        );
        update.list(blobs.iter().map(|blob| blob.as_bytes().to_vec())).push(")");
        update.build().execute(&mut **tx).await?;
    }
    Ok(())
}
