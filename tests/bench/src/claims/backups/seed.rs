//! Fills an SQLite store with certified files. Their IDs and hashes are random, so a snapshot compresses like a real one.

use std::path::Path;

use sqlx::{AssertSqlSafe, ConnectOptions as _, Connection as _, sqlite::SqliteConnectOptions};
use wcdn_dev::standin::chain::FIRST_EPOCH;

/// The storage term in epochs. A renewal starts at most half a term early, so none is due.
const TERM: u32 = 26;
const FIRST_END_EPOCH: u32 = FIRST_EPOCH + TERM / 2 + 1;

/// SQL for 50 random digits of a CID, whose alphabet lacks four of the hexadecimal digits.
const CID_DIGITS: &str = "replace(replace(replace(replace(lower(hex(randomblob(25))), '0', 'w'), '1', 'x'), '8', 'y'), '9', 'z')";

/// Adds `count` files to the only vault, each with its own blob. The control plane must be stopped.
pub(super) async fn add_files(database: &Path, count: u32) -> anyhow::Result<()> {
    let mut connection = SqliteConnectOptions::new()
        .filename(database)
        .disable_statement_logging()
        .connect()
        .await?;
    let indexes: Vec<(String, String)> = sqlx::query_as(
        "SELECT 'DROP INDEX ' || name || ';', sql || ';' FROM sqlite_master \
         WHERE type = 'index' AND sql IS NOT NULL AND tbl_name IN ('files', 'versions', 'blobs')",
    )
    .fetch_all(&mut connection)
    .await?;
    // Building an index is faster than inserting into it.
    let (drop_indexes, create_indexes): (String, String) = indexes.into_iter().unzip();
    let statements = format!(
        "PRAGMA journal_mode = OFF; PRAGMA cache_size = -524288; BEGIN; {drop_indexes} \
         INSERT INTO files (id, vault, name, folded, tags, metadata, current, latest, created_at_ms, \
           changed_at_ms, trashed_at_ms, revision, s3_size) \
         WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count}), \
           seed AS (SELECT i, printf('%04d/%07d.png', i / 1000, i) AS name, \
             (unixepoch() - 7 * 86400) * 1000 + i * 97 AS at_ms FROM n) \
         SELECT printf('fil_%010x', i * 97) || lower(hex(randomblob(7))), (SELECT id FROM vaults), CAST(name AS BLOB), name, '', '{{}}', \
           1, 1, at_ms, at_ms, 0, 1, 1000 + (random() & 65535) FROM seed; \
         INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by, served_at_ms) \
         SELECT id, 1, randomblob(32), 'image/png', created_at_ms, 'seed', created_at_ms + 900 FROM files; \
         INSERT INTO blobs (id, length, digest, owner, media_type, state, spool, epochs, batches, \
           received_at_ms, next_at_ms, attempts, asked, problem, content, publisher, object, end_epoch, \
           cost_frost, certified_at_ms, served, cid, vault, chunk_hashes, walrus_length) \
         SELECT blob, s3_size, randomblob(32), (SELECT owner FROM vaults), media_type, 3, '', {TERM}, 0, \
           changed_at_ms, served_at_ms, 0, 'publisher-1', '', blob, 'publisher-1', '0x' || lower(hex(randomblob(32))), \
           {FIRST_END_EPOCH} + s3_size % {TERM}, 175140000, served_at_ms, 'us-west' || char(10), \
           'bafkreia' || {CID_DIGITS} || 'a', vault, x'', s3_size FROM versions JOIN files ON id = file; \
         UPDATE vaults SET files = {count}, bytes = (SELECT SUM(s3_size) FROM files); \
         DELETE FROM renewal_census; {create_indexes} COMMIT; PRAGMA journal_mode = WAL"
    );
    sqlx::raw_sql(AssertSqlSafe(statements)).execute(&mut connection).await?;
    Ok(connection.close().await?)
}
