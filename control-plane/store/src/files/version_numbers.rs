//! The numbers of versions that a restore has undone. They are not used again, because clients cache `?version=N`.

use crate::{StoreError, Tx};

/// Makes the next version of a file get a number above `latest`. Ignores a file that does not exist.
pub(crate) async fn reserve(tx: &mut Tx, file: &str, latest: i64) -> Result<(), StoreError> {
    let update = sqlx::query("UPDATE files SET latest = $1 WHERE id = $2 AND latest < $1");
    update.bind(latest).bind(file).execute(&mut **tx).await?;
    Ok(())
}
