//! The queue of entries that the log has yet to publish. Callers hold the log head.

use std::collections::BTreeSet;

use crate::{ROWS, Store, StoreError, Tx, db::statement::Statement};

/// An ID and a vault's ID. The vault is empty for the entry that marks a blob as first stored.
pub(super) type EntryKey = (Vec<u8>, String);

impl Store {
    /// Returns whether a background step has changed entries that the log has not published.
    pub async fn has_changed_ids(&self) -> Result<bool, StoreError> {
        let select = sqlx::query("SELECT vault FROM changed_ids LIMIT 1");
        Ok(select.fetch_optional(&self.readers).await?.is_some())
    }
}

/// Queues entries, unless the first scan is still running. Edges list the whole index after it.
pub(super) async fn enqueue(tx: &mut Tx, keys: BTreeSet<EntryKey>) -> Result<(), StoreError> {
    for keys in Vec::from_iter(keys).chunks(ROWS) {
        let mut insert = with_keys(tx, keys);
        insert.push(
            " INSERT INTO changed_ids (id, vault) SELECT a.id, a.vault FROM a \
             WHERE EXISTS (SELECT 1 FROM head WHERE has_ids = 1) ON CONFLICT DO NOTHING",
        );
        insert.build().execute(&mut **tx).await?;
    }
    Ok(())
}

/// Empties the queue, and returns its keys.
pub(super) async fn dequeue(tx: &mut Tx) -> Result<Vec<EntryKey>, StoreError> {
    let delete = sqlx::query_as("DELETE FROM changed_ids WHERE 1 = 1 RETURNING id, vault");
    Ok(delete.fetch_all(&mut **tx).await?)
}

/// Starts a statement with the table `a`, which has these keys.
pub(super) fn with_keys(tx: &Tx, keys: &[EntryKey]) -> Statement {
    let mut statement = Statement::new(tx, "WITH a (id, vault) AS (VALUES ");
    statement.rows(keys, |row, (id, vault)| {
        row.bind(id.clone()).bind(vault.clone());
    });
    statement.push(")");
    statement
}
