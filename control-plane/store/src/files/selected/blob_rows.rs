//! SQL fragments that find the rows and the files of a blob.

use crate::{StoreError, Tx, db::statement::is_postgres};

/// Number of blobs per statement. Each may be a quilt with hundreds of rows.
pub(crate) const BLOBS_PER_STATEMENT: usize = 120;

/// Opens a subquery over the rows `b` of blob `a`: the blob itself, or the patches of a quilt.
pub(crate) const BLOB_ROWS_OPEN_SQL: &str =
    " FROM blobs b WHERE b.content >= a.place AND b.content < a.behind";

/// Opens a condition: row `b` has a file `f`, in vault `v`, that satisfies what follows.
pub(crate) const HAS_FILE_OPEN_SQL: &str = " AND (SELECT 1 FROM versions r \
    WHERE r.blob = COALESCE(b.split_of, b.id) AND \
    (SELECT 1 FROM files f JOIN vaults v ON v.id = f.vault WHERE f.id = r.file";

/// Closes [`HAS_FILE_OPEN_SQL`].
pub(crate) const HAS_FILE_CLOSE_SQL: &str = ") = 1 LIMIT 1) = 1";

/// Closes [`BLOB_ROWS_OPEN_SQL`]. The order rules out a table scan that hopes for an early match.
pub(crate) const BLOB_ROWS_CLOSE_SQL: &str = " ORDER BY b.content LIMIT 1)";

/// PostgreSQL overestimates the correlated ranges, and would spend far longer compiling the statement than running it.
pub(crate) async fn disable_jit(tx: &mut Tx) -> Result<(), StoreError> {
    if is_postgres(tx) {
        sqlx::query("SET LOCAL jit = off").execute(&mut **tx).await?;
    }
    Ok(())
}
