//! Background work on the ID index, in steps that are short enough to hold the log head. Any control plane can run the next step.
//!
//! All files are scanned after the upgrade that added the index, in each new log epoch, and after an older control plane has appended
//! events.

use sqlx::AnyConnection;

use super::{provenance, rows};
use crate::{Commit, Store, StoreError, Tx, publishing::epoch::saved_clock};

/// Maximum number of files or blobs in one step.
const STEP_ROWS: u16 = 250;

impl Store {
    /// Returns whether [`Self::run_id_step`] has anything to do.
    pub async fn has_id_work(&self) -> Result<bool, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let epoch = confirmed_epoch(&mut connection).await?;
        let select = sqlx::query(
            "SELECT one FROM head WHERE one = 1 AND (has_ids = 0 OR id_epoch <> epoch \
             OR id_seq <> seq OR id_scan_after IS NOT NULL \
             OR (SELECT MIN(end_epoch) FROM blob_provenance) < $1)",
        );
        Ok(select.bind(i64::from(epoch)).fetch_optional(&mut *connection).await?.is_some())
    }

    /// Scans the next files if a scan is due, or else prunes expired blobs.
    pub async fn run_id_step(&self) -> Result<(), StoreError> {
        self.log_transaction(None, |mut tx, _| async move {
            // A running scan finishes first, because an older control plane may append events all the time.
            sqlx::query(
                "UPDATE head SET id_scan_after = '', id_epoch = epoch, id_seq = seq \
                 WHERE id_scan_after IS NULL AND (has_ids = 0 OR id_epoch <> epoch OR id_seq <> seq)",
            )
            .execute(&mut *tx)
            .await?;
            let select =
                sqlx::query_scalar("SELECT id_scan_after FROM head WHERE id_scan_after IS NOT NULL");
            let after: Option<String> = select.fetch_optional(&mut *tx).await?;
            if let Some(after) = after {
                Box::pin(scan_files(&mut tx, after)).await?;
            } else {
                let epoch = confirmed_epoch(&mut tx).await?;
                Box::pin(provenance::prune(&mut tx, epoch, STEP_ROWS)).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }
}

/// Updates the next files, including deleted ones that still have rows.
async fn scan_files(tx: &mut Tx, after: String) -> Result<(), StoreError> {
    let select = sqlx::query_scalar(
        "SELECT id FROM (SELECT id FROM files WHERE id > $1 ORDER BY id LIMIT $2) f \
         UNION SELECT file FROM (SELECT DISTINCT file FROM file_ids WHERE file > $1 \
         ORDER BY file LIMIT $2) i ORDER BY 1 LIMIT $2",
    );
    let ids: Vec<String> =
        select.bind(after).bind(i64::from(STEP_ROWS)).fetch_all(&mut **tx).await?;
    let progress = match ids.last().filter(|_| ids.len() == usize::from(STEP_ROWS)) {
        Some(last) => sqlx::query("UPDATE head SET id_scan_after = $1").bind(last.clone()),
        None => sqlx::query("UPDATE head SET id_scan_after = NULL, has_ids = 1"),
    };
    rows::update(tx, &Vec::from_iter(ids.into_iter().map(|id| (id, 0)))).await?;
    progress.execute(&mut **tx).await?;
    Ok(())
}

async fn confirmed_epoch(connection: &mut AnyConnection) -> Result<u32, StoreError> {
    Ok(saved_clock(connection).await?.map_or(0, |clock| clock.confirmed_epoch))
}
