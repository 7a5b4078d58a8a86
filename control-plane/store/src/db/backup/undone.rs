//! The version numbers that only the replaced database has used.

use std::path::Path;

use sqlx::{Connection as _, SqliteConnection};

use super::{compare::attach_and_check_lineage, sqlite};
use crate::{Store, StoreError, files::version_numbers};

/// Keeps `restored` from giving these numbers to other bytes.
pub(super) async fn reserve_version_numbers(
    existing: &Path,
    restored: &Store,
) -> Result<(), StoreError> {
    let files = match read_existing(existing, restored.location.file()?).await {
        Ok(files) => files,
        Err(_) if !existing.exists() => return Ok(()),
        // A damaged database must not prevent a restore.
        Err(error) => {
            tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot read the files of the database being replaced; the numbers of versions \
                 that only it has may be used again"
            );
            return Ok(());
        }
    };
    let mut tx = restored.write().await?;
    for (file, latest) in files {
        version_numbers::reserve(&mut tx, &file, latest).await?;
    }
    Ok(tx.commit().await?)
}

async fn read_existing(existing: &Path, restored: &Path) -> Result<Vec<(String, i64)>, StoreError> {
    let mut connection = sqlite::inspect(existing).await?;
    let files = read_higher_numbers(&mut connection, restored).await;
    connection.close().await?;
    files
}

/// Returns the ID and the highest version number of each file that the restore rewinds.
async fn read_higher_numbers(
    connection: &mut SqliteConnection,
    restored: &Path,
) -> Result<Vec<(String, i64)>, StoreError> {
    if !attach_and_check_lineage(connection, restored).await? {
        return Ok(Vec::new());
    }
    let select = sqlx::query_as(
        "SELECT id, o.latest FROM main.files o JOIN copy.files n USING (id) \
         WHERE o.latest > n.latest",
    );
    Ok(sqlite::or_empty(select.fetch_all(connection).await)?)
}
