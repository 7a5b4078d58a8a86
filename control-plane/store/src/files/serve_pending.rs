//! The switch for serving pending files. It is in the database, because SQL statements depend on it.

use sqlx::AnyConnection;

use super::{availability, names};
use crate::{Commit, Store, StoreError};

pub(crate) async fn serves_pending(connection: &mut AnyConnection) -> Result<bool, StoreError> {
    let select = sqlx::query("SELECT name FROM features WHERE name = 'serve_pending'");
    Ok(select.fetch_optional(connection).await?.is_some())
}

impl Store {
    /// Sets whether names resolve to pending versions, on every control plane.
    pub async fn set_serves_pending(&self, is_on: bool) -> Result<(), StoreError> {
        if serves_pending(&mut *self.readers.acquire().await?).await? == is_on {
            return Ok(());
        }
        let change = match is_on {
            true => "INSERT INTO features (name) VALUES ('serve_pending') ON CONFLICT DO NOTHING",
            false => "DELETE FROM features WHERE name = 'serve_pending'",
        };
        self.transaction(None, |mut tx| async move {
            // Edges that have cached these names must agree with those that look them up.
            let select = "SELECT id FROM blobs WHERE spool <> '' \
                          UNION ALL SELECT id FROM blobs WHERE retained <> ''";
            let pending: Vec<Vec<u8>> = sqlx::query_scalar(select).fetch_all(&mut *tx).await?;
            let unavailable = availability::find_unavailable_files(&mut tx, &pending).await?;
            sqlx::query(change).execute(&mut *tx).await?;
            availability::advance_dates(&mut tx, &unavailable).await?;
            names::enqueue_for_blobs(&mut tx, &pending).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}
