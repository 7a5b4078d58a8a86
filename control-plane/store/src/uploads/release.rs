//! The queue of spool entries that may no longer be needed. The sweep deletes each one once no row names it, also after a crash.

use crate::{ROWS, StoreError, Tx, db::statement::Statement};

pub(crate) async fn enqueue(tx: &mut Tx, entries: &[&str]) -> Result<(), StoreError> {
    for entries in entries.chunks(ROWS) {
        let mut insert = Statement::new(tx, "INSERT INTO retained_spool (name) VALUES ");
        insert.rows(entries, |row, entry| {
            row.bind(*entry);
        });
        insert.push(" ON CONFLICT DO NOTHING");
        insert.build().execute(&mut **tx).await?;
    }
    Ok(())
}
