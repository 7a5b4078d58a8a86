//! Deriving the rows of `file_ids` from files and their versions. Callers hold the log head.
//!
//! An update covers a file's versions from some number on, so that an upload does not rewrite the file's history.

mod derive;

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::BoxFuture;
use wcdn_proto::BlobId;

use self::derive::{Row, RowKey, Rows};
use super::{changes, provenance};
use crate::{
    ROWS, StoreError, Tx,
    db::{row::from_row, statement::Statement},
};

from_row! {
    struct StoredRow {
        file: String,
        version: i64,
        id: Vec<u8>,
        vault: String,
        name: Vec<u8>,
        content: Vec<u8>,
        created_at_ms: i64,
        is_old: i64,
        was_public: i64,
        is_served: i64,
        encoded: Vec<u8>,
    }
}

/// A file's ID, vault and name, and a version number.
type Placement = (String, String, Vec<u8>, i64);

/// Updates the files that have or had these names, given with their vault's ID.
pub(crate) fn update_names<'a>(
    tx: &'a mut Tx,
    names: &'a [(String, Vec<u8>)],
) -> BoxFuture<'a, Result<(), StoreError>> {
    Box::pin(async move {
        for names in names.chunks(ROWS) {
            let mut select = with_names(tx, names);
            select.push(
                " SELECT f.id, f.vault, f.name, f.current FROM n CROSS JOIN files f \
                 WHERE f.vault = n.vault AND f.name = n.name AND f.trashed_at_ms = 0",
            );
            let live: Vec<Placement> = select.build_as().fetch_all(&mut **tx).await?;
            // A certification indexes the new version first, so the replaced one may also be marked as current.
            let mut select = with_names(tx, names);
            select.push(
                " SELECT i.file, i.vault, i.name, \
                 COALESCE(MIN(CASE WHEN i.is_old = 0 THEN i.version END), MAX(i.version)) \
                 FROM n CROSS JOIN file_ids i WHERE i.vault = n.vault AND i.name = n.name \
                 GROUP BY i.file, i.vault, i.name",
            );
            let indexed: Vec<Placement> = select.build_as().fetch_all(&mut **tx).await?;
            update(tx, &Vec::from_iter(oldest_affected(live, indexed))).await?;
        }
        Ok(())
    })
}

/// Updates the versions that have these rows of `blobs`.
pub(crate) async fn update_blobs(tx: &mut Tx, keys: &[Vec<u8>]) -> Result<(), StoreError> {
    for keys in keys.chunks(ROWS) {
        let mut select =
            Statement::new(tx, "SELECT file, MIN(number) FROM versions WHERE blob IN ");
        select.list(keys.iter().cloned()).push(" GROUP BY file");
        let files: Vec<(String, i64)> = select.build_as().fetch_all(&mut **tx).await?;
        update(tx, &files).await?;
    }
    Ok(())
}

/// Removes the IDs of a version that a user has deleted. Those of a version that an overwrite has pruned stay.
pub(crate) async fn remove_version(tx: &mut Tx, file: &str, number: u32) -> Result<(), StoreError> {
    let delete =
        sqlx::query_as("DELETE FROM file_ids WHERE file = $1 AND version = $2 RETURNING id, vault");
    let keys: Vec<changes::EntryKey> =
        delete.bind(file).bind(i64::from(number)).fetch_all(&mut **tx).await?;
    changes::enqueue(tx, BTreeSet::from_iter(keys)).await
}

/// Updates distinct files, each from the given version number on.
pub(super) async fn update(tx: &mut Tx, files: &[(String, i64)]) -> Result<(), StoreError> {
    for files in files.chunks(ROWS) {
        let old = load(tx, files).await?;
        let new = Box::pin(derive::rows(tx, files, &old)).await?;
        let outdated = Vec::from_iter(old.iter().filter(|(key, row)| new.get(*key) != Some(*row)));
        let added = Vec::from_iter(new.iter().filter(|(key, row)| old.get(*key) != Some(*row)));
        for rows in outdated.chunks(ROWS) {
            delete_statement(tx, rows).build().execute(&mut **tx).await?;
        }
        for rows in added.chunks(ROWS) {
            insert_statement(tx, rows).build().execute(&mut **tx).await?;
        }
        let mut blobs = BTreeSet::new();
        for (_, row) in &added {
            blobs.extend(row.content.first_chunk::<32>().copied().map(BlobId::from_bytes));
        }
        provenance::infer(tx, blobs).await?;
        let mut changed = BTreeSet::new();
        for ((_, _, id), row) in outdated.into_iter().chain(added) {
            changed.extend(row.is_served.then(|| (id.clone(), row.vault.clone())));
        }
        changes::enqueue(tx, changed).await?;
    }
    Ok(())
}

/// Returns the oldest version of each file whose rows can differ: 0 unless the file still has the name under which it was indexed.
fn oldest_affected(live: Vec<Placement>, indexed: Vec<Placement>) -> BTreeMap<String, i64> {
    let mut numbers = BTreeMap::<(String, String, Vec<u8>), Vec<i64>>::new();
    for (file, vault, name, number) in live.into_iter().chain(indexed) {
        numbers.entry((file, vault, name)).or_default().push(number);
    }
    let mut oldest = BTreeMap::new();
    for ((file, ..), numbers) in numbers {
        let number = if let [current, indexed] = numbers[..] { current.min(indexed) } else { 0 };
        let lowest = oldest.entry(file).or_insert(number);
        *lowest = number.min(*lowest);
    }
    oldest
}

fn with_names(tx: &Tx, names: &[(String, Vec<u8>)]) -> Statement {
    let mut statement = Statement::new(tx, "WITH n (vault, name) AS (VALUES ");
    statement.rows(BTreeSet::from_iter(names), |row, (vault, name)| {
        row.bind(vault.clone()).bind(name.clone());
    });
    statement.push(")");
    statement
}

async fn load(tx: &mut Tx, files: &[(String, i64)]) -> Result<Rows, StoreError> {
    let mut select = derive::with_files(tx, files);
    select.push(
        " SELECT i.file, i.version, i.id, i.vault, i.name, i.content, i.created_at_ms, i.is_old, \
         i.was_public, i.is_served, i.encoded FROM a CROSS JOIN file_ids i \
         WHERE i.file = a.file AND i.version >= a.oldest",
    );
    let stored: Vec<StoredRow> = select.build_as().fetch_all(&mut **tx).await?;
    Ok(stored.into_iter().map(StoredRow::into_entry).collect())
}

impl StoredRow {
    fn into_entry(self) -> (RowKey, Row) {
        let row = Row {
            vault: self.vault,
            name: self.name,
            content: self.content,
            created_at_ms: self.created_at_ms,
            is_old: self.is_old != 0,
            was_public: self.was_public != 0,
            is_served: self.is_served != 0,
            encoded: self.encoded,
        };
        ((self.file, self.version, self.id), row)
    }
}

fn delete_statement(tx: &Tx, rows: &[(&RowKey, &Row)]) -> Statement {
    let mut delete = Statement::new(tx, "WITH a (file, version, id) AS (VALUES ");
    delete.rows(rows, |values, ((file, version, id), _)| {
        values.bind(file.clone()).bind(*version).bind(id.clone());
    });
    delete.push(
        ") DELETE FROM file_ids WHERE file IN (SELECT a.file FROM a) \
         AND (file, version, id) IN (SELECT a.file, a.version, a.id FROM a)",
    );
    delete
}

fn insert_statement(tx: &Tx, rows: &[(&RowKey, &Row)]) -> Statement {
    let mut insert = Statement::new(
        tx,
        "INSERT INTO file_ids (file, version, id, vault, name, content, created_at_ms, is_old, \
         was_public, is_served, encoded) VALUES ",
    );
    insert.rows(rows, |values, ((file, version, id), row)| {
        values.bind(file.clone()).bind(*version).bind(id.clone());
        values.bind(row.vault.clone()).bind(row.name.clone()).bind(row.content.clone());
        values.bind(row.created_at_ms).bind(i64::from(row.is_old));
        values.bind(i64::from(row.was_public)).bind(i64::from(row.is_served));
        values.bind(row.encoded.clone());
    });
    insert
}
