//! Advances a file's `Last-Modified` date when its current version becomes available.

use super::served::{is_served_by_id, is_served_from_spool};
use crate::{
    ROWS, StoreError, Tx,
    db::{statement::Statement, states::with_states},
    now_ms, sql,
};

/// Returns the files that may serve an older version, because the current one has one of these blobs and is unavailable.
///
/// Call it before making the blobs available, and then pass the result to [`advance_dates`].
pub(crate) async fn find_unavailable_files(
    tx: &mut Tx,
    blobs: &[Vec<u8>],
) -> Result<Vec<String>, StoreError> {
    let mut files = Vec::new();
    for blobs in blobs.chunks(ROWS) {
        let mut select = Statement::new(
            tx,
            with_states!(concat!(
                "SELECT f.id FROM blobs b CROSS JOIN versions r CROSS JOIN files f \
                 WHERE r.blob = b.id AND f.id = r.file AND f.current = r.number \
                 AND r.number > 1 AND NOT (",
                is_served_by_id!(),
                " OR ",
                is_served_from_spool!(),
                ") AND b.id IN "
            )),
        );
        select.list(blobs.iter().cloned());
        files.extend(select.build_scalar::<String>().fetch_all(&mut **tx).await?);
    }
    Ok(files)
}

/// Dates files after the current second. A client that got an older version without a date revalidates with its download time.
pub(crate) async fn advance_dates(tx: &mut Tx, ids: &[String]) -> Result<(), StoreError> {
    let date = sql(now_ms() / 1000 + 1);
    for ids in ids.chunks(ROWS) {
        let mut update = Statement::new(tx, "UPDATE files SET min_modified_s = ");
        update.bind(date).push(" WHERE id IN (SELECT id FROM files WHERE min_modified_s < ");
        update.bind(date).push(" AND id IN ");
        update.list(ids.iter().cloned());
        if tx.backend_name() != "SQLite" {
            // Without the vault's lock, waiting could deadlock. A concurrent write sets its own date.
            update.push(" FOR UPDATE SKIP LOCKED");
        }
        update.push(")");
        update.build().execute(&mut **tx).await?;
    }
    Ok(())
}
