//! Turning a snapshot into a self-contained backup, with the pending bytes in its `spool` table.

use std::path::Path;

use sqlx::{Connection as _, SqliteConnection};
use tokio::{fs::File, io::AsyncReadExt as _};

use super::{snapshot::Snapshot, sqlite};
use crate::{StoreError, db::disk::file_error, sql};

/// Bytes per row.
const CHUNK_BYTES: u64 = 1 << 20;

pub(super) async fn embed_pending_bytes(snapshot: &Snapshot) -> Result<(), StoreError> {
    // A failure discards the whole file, so it needs no journal.
    let options = sqlite::options(&snapshot.path())
        .pragma("journal_mode", "OFF")
        .pragma("synchronous", "OFF");
    let mut connection = sqlite::connect(options).await?;
    // This spool generation precedes all others, so a control plane recognizes a backup that was copied into place by hand.
    sqlx::query("PRAGMA user_version = -1").execute(&mut connection).await?;
    let mut missing = 0_u64;
    for name in &snapshot.spool_entries {
        match snapshot.open_spool_entry(name)? {
            Some(file) => embed_entry(&mut connection, name, File::from_std(file)).await?,
            None => missing += 1,
        }
    }
    if missing > 0 {
        tracing::warn!(
            missing,
            "pending uploads are missing from the spool, so the backup omits their bytes"
        );
    }
    Ok(connection.close().await?)
}

/// Inserts the chunks of an entry. An empty entry gets one empty chunk.
async fn embed_entry(
    connection: &mut SqliteConnection,
    name: &str,
    mut file: File,
) -> Result<(), StoreError> {
    let mut start = 0;
    loop {
        let mut chunk = Vec::new();
        let read = (&mut file).take(CHUNK_BYTES).read_to_end(&mut chunk).await;
        let length = read.map_err(file_error(Path::new("the spool")))? as u64;
        sqlx::query("INSERT OR REPLACE INTO spool (name, start, bytes) VALUES ($1, $2, $3)")
            .bind(name)
            .bind(sql(start))
            .bind(chunk)
            .execute(&mut *connection)
            .await?;
        if length < CHUNK_BYTES {
            return Ok(());
        }
        start += length;
    }
}
