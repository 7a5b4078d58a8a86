//! The plan of an import: the account's files, and the outcome for each.
//!
//! All files are recorded first. That gives the import its total, keeps the versions of a name in order, and lets it
//! resume after a crash.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use sqlx::AnyConnection;
use wcdn_proto::{ContentId, pb::admin::v1::ImportOutcome};

use super::{
    CORRUPT_IMPORT_ERROR,
    model::{FileImportResult, Import, ImportFile, ImportId, OUTCOME_IN_PROGRESS},
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx,
    db::{row::from_row, statement::Statement, states::with_states},
    files::model::{FileId, FileName},
    jobs::FencingToken,
    number, sql,
};

/// Error message for a file whose name is already in use.
const NAME_CONFLICT_MESSAGE: &str =
    "a file with this name already exists; rename it, or import with --vault-prefix";

from_row! {
    struct Row {
        remote: String,
        vault: String,
        name: Vec<u8>,
        media_type: String,
        bytes: i64,
        content: Vec<u8>,
        metadata: String,
        created_at_ms: i64,
        expires_at_ms: i64,
        end_epoch: i64,
        outcome: i64,
        problem: String,
    }
}

macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT remote, vault, name, media_type, bytes, content, metadata, created_at_ms, \
             expires_at_ms, end_epoch, outcome, problem FROM import_files WHERE import = ",
            $rest
        )
    };
}

impl Row {
    fn into_import_file(self) -> Result<ImportFile, StoreError> {
        let name = std::str::from_utf8(&self.name).ok().and_then(|it| FileName::parse(it).ok());
        let metadata: BTreeMap<String, String> =
            serde_json::from_str(&self.metadata).map_err(|_| CORRUPT_IMPORT_ERROR)?;
        let content = match self.content.is_empty() {
            true => None,
            false => {
                Some(ContentId::try_from(&self.content[..]).map_err(|_| CORRUPT_IMPORT_ERROR)?)
            }
        };
        Ok(ImportFile {
            remote_id: self.remote,
            vault: self.vault,
            name: name.ok_or(CORRUPT_IMPORT_ERROR)?,
            media_type: self.media_type,
            bytes: number(self.bytes),
            content,
            metadata,
            created_at_ms: number(self.created_at_ms),
            expires_at_ms: number(self.expires_at_ms),
            end_epoch: u32::try_from(self.end_epoch).map_err(|_| CORRUPT_IMPORT_ERROR)?,
            outcome: decode_outcome(self.outcome)?,
            problem: self.problem,
        })
    }
}

/// Decodes a stored outcome.
pub(super) fn decode_outcome(stored: i64) -> Result<ImportOutcome, StoreError> {
    if stored == OUTCOME_IN_PROGRESS {
        return Ok(ImportOutcome::Left);
    }
    let outcome = i32::try_from(stored).ok().and_then(|it| ImportOutcome::try_from(it).ok());
    outcome.ok_or(CORRUPT_IMPORT_ERROR)
}

fn encode_outcome(outcome: ImportOutcome) -> i64 {
    i64::from(outcome as i32)
}

/// Selects the files that are in progress. The order matches an index; ordered by ID, SQLite would scan the whole
/// import.
fn select_in_progress(connection: &AnyConnection, import: &Import) -> Statement {
    let mut select = Statement::new(connection, select!(""));
    select.bind(import.id.to_string());
    select.push(with_states!(
        " AND outcome = {outcome.in_progress} ORDER BY vault, name, created_at_ms, remote"
    ));
    select
}

/// Selects the remaining files: remote ID, local vault name and local file name.
fn select_remaining(connection: &AnyConnection, import: &Import, limit: u32) -> Statement {
    let mut select =
        Statement::new(connection, "SELECT remote, vault, name FROM import_files WHERE import = ");
    select.bind(import.id.to_string()).push(with_states!(" AND outcome = {outcome.left} "));
    select.push("ORDER BY vault, name, created_at_ms, remote LIMIT ").bind(i64::from(limit));
    select
}

/// Selects those of these remote IDs that have already been imported, each with its file ID.
fn select_already_imported(
    connection: &AnyConnection,
    publisher: &str,
    remotes: impl Iterator<Item = String>,
) -> Statement {
    let mut select = Statement::new(
        connection,
        "SELECT i.remote, i.file FROM imported i JOIN files f ON f.id = i.file WHERE i.publisher = ",
    );
    select.bind(publisher.to_owned()).push(" AND i.remote IN ").list(remotes);
    select
}

/// Selects those of these names that belong to files that did not come from the account. An import never changes such
/// files.
fn select_name_conflicts(
    connection: &AnyConnection,
    publisher: &str,
    vault: &str,
    names: impl Iterator<Item = Vec<u8>>,
) -> Statement {
    let mut select = Statement::new(
        connection,
        "SELECT f.name FROM vaults v JOIN files f ON f.vault = v.id WHERE v.name = ",
    );
    select.bind(vault.to_owned()).push(" AND f.trashed_at_ms = 0 AND f.name IN ").list(names);
    select.push(" AND NOT EXISTS (SELECT 1 FROM imported i WHERE i.file = f.id AND i.publisher = ");
    select.bind(publisher.to_owned()).push(")");
    select
}

/// Sets the outcome of one file. For several at once, SQLite would scan the whole import.
fn update_outcome(
    connection: &AnyConnection,
    import: &Import,
    remote: &str,
    outcome: i64,
    problem: &str,
) -> Statement {
    let mut update = Statement::new(connection, "UPDATE import_files SET outcome = ");
    update.bind(outcome).push(", problem = ").bind(problem.to_owned());
    update.push(" WHERE import = ").bind(import.id.to_string());
    update.push(" AND remote = ").bind(remote.to_owned());
    update
}

/// Records the local file that a remote file was imported as, or exported from.
pub(crate) async fn record_imported(
    tx: &mut Tx,
    publisher: &str,
    remote: &str,
    file: &FileId,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO imported (publisher, remote, file) VALUES ($1, $2, $3) \
         ON CONFLICT (publisher, remote) DO UPDATE SET file = excluded.file",
    )
    .bind(publisher)
    .bind(remote)
    .bind(file.as_str())
    .execute(&mut **tx)
    .await?;
    Ok(())
}

impl Store {
    /// Adds files to the plan, and marks those that were imported before. Existing rows are not changed.
    pub async fn plan_import(
        &self,
        fence: FencingToken,
        import: &Import,
        files: &[ImportFile],
    ) -> Result<(), StoreError> {
        if files.is_empty() {
            return Ok(());
        }
        let (publisher, mut readers) = (&import.publisher, self.readers.acquire().await?);
        let remotes = files.iter().map(|file| file.remote_id.clone());
        let already_imported: Vec<(String, String)> =
            select_already_imported(&readers, publisher, remotes)
                .build_as()
                .fetch_all(&mut *readers)
                .await?;
        let already_imported = BTreeMap::from_iter(already_imported);
        let mut names: BTreeMap<&str, BTreeSet<Vec<u8>>> = BTreeMap::new();
        for file in files {
            names.entry(&file.vault).or_default().insert(file.name.as_str().as_bytes().to_vec());
        }
        for (vault, names) in &mut names {
            let all = std::mem::take(names).into_iter();
            let conflicts = select_name_conflicts(&readers, publisher, vault, all);
            let conflicts: Vec<Vec<u8>> = conflicts.build_scalar().fetch_all(&mut *readers).await?;
            names.extend(conflicts);
        }
        drop(readers);
        let has_conflict =
            |file: &ImportFile| names[file.vault.as_str()].contains(file.name.as_str().as_bytes());
        self.transaction(fence, |mut tx| async {
            let mut insert = Statement::new(
                &tx,
                "INSERT INTO import_files (import, remote, vault, name, media_type, bytes, \
                 content, metadata, created_at_ms, expires_at_ms, end_epoch, outcome, problem) \
                 VALUES ",
            );
            insert.rows(files, |row, file| {
                let (outcome, problem) = match file.outcome {
                    _ if already_imported.contains_key(&file.remote_id) => {
                        (ImportOutcome::Known, "")
                    }
                    ImportOutcome::Failed => (ImportOutcome::Failed, file.problem.as_str()),
                    _ if has_conflict(file) => (ImportOutcome::Failed, NAME_CONFLICT_MESSAGE),
                    outcome => (outcome, ""),
                };
                row.bind(import.id.to_string())
                    .bind(file.remote_id.clone())
                    .bind(file.vault.clone());
                row.bind(file.name.as_str().as_bytes().to_vec()).bind(file.media_type.clone());
                row.bind(sql(file.bytes));
                row.bind(file.content.map(|content| content.to_vec()).unwrap_or_default());
                row.bind(json!(file.metadata).to_string());
                row.bind(sql(file.created_at_ms)).bind(sql(file.expires_at_ms));
                row.bind(i64::from(file.end_epoch));
                row.bind(encode_outcome(outcome)).bind(problem.to_owned());
            });
            insert.push(" ON CONFLICT DO NOTHING");
            insert.build().execute(&mut *tx).await?;
            if import.renews && !import.is_dry_run {
                let known = Vec::from_iter(already_imported.values().map(String::as_str));
                super::link::set_renewal(&mut tx, &known, true).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Returns the next files to import, all with distinct names. Files that were already in progress come first. The
    /// result is empty once all files are done.
    pub async fn next_import_files(
        &self,
        fence: FencingToken,
        import: &Import,
        limit: u32,
    ) -> Result<Vec<ImportFile>, StoreError> {
        loop {
            let files = self.transaction(fence, |mut tx| async {
                let rows: Vec<Row> =
                    select_in_progress(&tx, import).build_as().fetch_all(&mut *tx).await?;
                if !rows.is_empty() {
                    let files: Result<_, _> = rows.into_iter().map(Row::into_import_file).collect();
                    return Ok(Rollback(Some(files?)));
                }
                let next: Vec<(String, String, Vec<u8>)> =
                    select_remaining(&tx, import, limit).build_as().fetch_all(&mut *tx).await?;
                if next.is_empty() {
                    return Ok(Rollback(Some(Vec::new())));
                }
                let mut names = BTreeSet::new();
                for (remote, vault, name) in next {
                    // The next version of a file waits for the previous one.
                    if !names.insert((vault.clone(), name.clone())) {
                        continue;
                    }
                    // Only checked here: a file that is resumed may already be stored, and would conflict with its own
                    // name.
                    let conflicts =
                        select_name_conflicts(&tx, &import.publisher, &vault, [name].into_iter());
                    let conflicts: Option<Vec<u8>> =
                        conflicts.build_scalar().fetch_optional(&mut *tx).await?;
                    let (outcome, problem) = match conflicts {
                        Some(_) => (encode_outcome(ImportOutcome::Failed), NAME_CONFLICT_MESSAGE),
                        None => (OUTCOME_IN_PROGRESS, ""),
                    };
                    update_outcome(&tx, import, &remote, outcome, problem)
                        .build()
                        .execute(&mut *tx)
                        .await?;
                }
                Ok(Commit(tx, None))
            });
            if let Some(files) = files.await? {
                return Ok(files);
            }
        }
    }

    /// Records the outcomes of files, identified by their remote IDs.
    pub async fn record_import_outcomes(
        &self,
        fence: FencingToken,
        import: &Import,
        result: &[(String, FileImportResult)],
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            for (remote, result) in result {
                let (outcome, file, problem) = match result {
                    FileImportResult::Linked(file) => (ImportOutcome::Linked, Some(file), ""),
                    FileImportResult::Copied(file) => (ImportOutcome::Copied, Some(file), ""),
                    FileImportResult::Failed(problem) => {
                        (ImportOutcome::Failed, None, problem.as_str())
                    }
                };
                if let Some(file) = file {
                    record_imported(&mut tx, &import.publisher, remote, file).await?;
                }
                let update =
                    update_outcome(&tx, import, remote, encode_outcome(outcome), problem).build();
                update.execute(&mut *tx).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Lists an import's files after the remote ID `after`, in ID order, optionally filtered by outcome.
    pub async fn import_files(
        &self,
        id: &ImportId,
        outcome: Option<ImportOutcome>,
        after: &str,
        limit: u32,
    ) -> Result<Vec<ImportFile>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut list = Statement::new(&readers, select!(""));
        list.bind(id.to_string()).push(" AND remote > ").bind(after.to_owned());
        if let Some(outcome) = outcome {
            let last = encode_outcome(outcome);
            let first = if outcome == ImportOutcome::Left { OUTCOME_IN_PROGRESS } else { last };
            list.push(" AND outcome BETWEEN ").bind(first).push(" AND ").bind(last);
        }
        list.push(" ORDER BY remote LIMIT ").bind(i64::from(limit));
        let rows: Vec<Row> = list.build_as().fetch_all(&mut *readers).await?;
        rows.into_iter().map(Row::into_import_file).collect()
    }
}

/// Returns each import statement with the index that SQLite must use for it.
#[cfg(test)]
pub(super) fn expected_query_plans(
    connection: &AnyConnection,
    import: &Import,
) -> [(Statement, &'static str); 5] {
    let one = || ["a".to_owned()].into_iter();
    [
        (select_in_progress(connection, import), "import_files_next (import=? AND outcome=?)"),
        (select_remaining(connection, import, 8), "import_files_next (import=? AND outcome=?)"),
        (select_already_imported(connection, "tusky", one()), "(publisher=? AND remote=?)"),
        (
            select_name_conflicts(connection, "tusky", "a", one().map(String::into_bytes)),
            "(vault=? AND name=?)",
        ),
        (update_outcome(connection, import, "a", 0, ""), "(import=? AND remote=?)"),
    ]
}
