//! Copies uploads from the spool directory into rows of the `spool` table.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

use futures_util::TryStreamExt as _;
use sqlx::{PgConnection, SqliteConnection};

use super::{MigrationError, MigrationReport, copy::CopyWriter, verify_postgres_count};
use crate::{StoreError, number, sql};

/// Bytes per row.
const CHUNK_BYTES: u64 = 256 << 10;

/// Each spool file in use, with its acknowledged length. A partial upload may have more bytes on disk. They are omitted,
/// because resuming only discards whole rows.
const SELECT_FILES_IN_USE: &str = "SELECT spool, MAX(length) FROM (SELECT spool, length FROM blobs WHERE spool <> '' \
    UNION ALL SELECT retained, length FROM blobs WHERE retained <> '' \
    UNION ALL SELECT spool, received FROM uploads WHERE spool <> '' AND received > 0) GROUP BY spool";

/// Streams the files that the store refers to, and compares their total size. Orphaned files are skipped. Files in
/// `uploads.spool_dir` are only checked, because the copy of the store goes on using that directory.
pub(super) async fn copy(
    directory: &Path,
    from: &mut SqliteConnection,
    to: &mut PgConnection,
    report: &mut MigrationReport,
) -> Result<(), MigrationError> {
    let failed = |cause| MigrationError::Copy { table: "spool".to_owned(), cause };
    let configured = sqlx::query_scalar::<_, String>("SELECT path FROM spool_directory");
    let configured = configured.fetch_optional(&mut *from).await.map_err(failed)?;
    let columns = ["name", "start", "bytes"].map(str::to_owned);
    let mut writer = CopyWriter::begin(to, "spool", &columns).await.map_err(failed)?;
    let mut uploads = sqlx::query_as::<_, (String, i64)>(SELECT_FILES_IN_USE).fetch(from);
    let mut chunk = Vec::new();
    while let Some((name, length)) = uploads.try_next().await.map_err(failed)? {
        let (path, expected) = (directory.join(&name), number(length));
        if let Some(configured) = &configured
            && !path.exists()
        {
            let path = Path::new(configured).join(&name);
            let found = path.metadata().map_or(0, |metadata| metadata.len());
            if found < expected {
                return Err(MigrationError::SpoolIncomplete { path, found, expected });
            }
            continue;
        }
        let unreadable = |cause| StoreError::File { path: path.clone(), cause };
        let mut found = 0;
        match File::open(&path) {
            Ok(file) => {
                let mut file = file.take(expected);
                while (&mut file).take(CHUNK_BYTES).read_to_end(&mut chunk).map_err(unreadable)? > 0
                {
                    writer.start_row().await.map_err(failed)?;
                    writer.write_value(Some(name.as_bytes()));
                    writer.write_value(Some(&sql(found).to_be_bytes()));
                    writer.write_value(Some(&chunk));
                    found += chunk.len() as u64;
                    chunk.clear();
                }
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(unreadable(error).into()),
        }
        if found < expected {
            return Err(MigrationError::SpoolIncomplete { path, found, expected });
        }
        report.uploads += 1;
        report.upload_bytes += found;
    }
    writer.finish().await.map_err(failed)?;
    let total = "SELECT CAST(COALESCE(SUM(LENGTH(bytes)), 0) AS BIGINT) FROM spool";
    verify_postgres_count(to, total, "the bytes of the spool".to_owned(), report.upload_bytes).await
}
