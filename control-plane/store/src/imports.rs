//! Imports from external accounts: starting them, tracking progress and ending them.

pub(crate) mod link;
pub mod model;
mod plan;
pub mod split;
mod vaults;

use serde_json::json;
use sqlx::AnyConnection;
use wcdn_proto::pb::admin::v1::{ImportOutcome, ImportState};

use self::model::{Import, ImportCounts, ImportId};
pub(crate) use self::{link::mark_linked_blob_certified, plan::record_imported};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::{row::from_row, states::with_states},
    jobs::FencingToken,
    now_ms, number, sql,
};

const CORRUPT_IMPORT_ERROR: StoreError = StoreError::Damaged { what: "import" };

/// Maximum number of imports in a list. Each account has one, apart from old ones that are being pruned.
const MAX_LISTED_IMPORTS: i64 = 1_000;

/// Number of file rows deleted per transaction. Other writers wait during it.
const PRUNE_BATCH_SIZE: i64 = 1_000;

from_row! {
    struct Row {
        id: String,
        publisher: String,
        prefix: String,
        is_dry: i64,
        renews: i64,
        state: i64,
        problem: String,
        begun_at_ms: i64,
        ended_at_ms: i64,
        key: String,
        begun_by: String,
    }
}

macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT id, publisher, prefix, is_dry, state, problem, begun_at_ms, ended_at_ms, key, \
             begun_by, renews FROM imports ",
            $rest
        )
    };
}

impl Row {
    /// Converts the row and loads the import's progress counts.
    async fn into_import(self, connection: &mut AnyConnection) -> Result<Import, StoreError> {
        let rows: Vec<(i64, i64, i64)> = sqlx::query_as(
            "SELECT outcome, COUNT(*), CAST(SUM(bytes) AS BIGINT) FROM import_files \
             WHERE import = $1 GROUP BY outcome",
        )
        .bind(&self.id)
        .fetch_all(connection)
        .await?;
        let mut counts = ImportCounts::default();
        for (outcome, files, bytes) in rows {
            counts.add(plan::decode_outcome(outcome)?, number(files), number(bytes));
        }
        let state = i32::try_from(self.state).ok().and_then(|it| ImportState::try_from(it).ok());
        Ok(Import {
            id: self.id.parse().map_err(|()| CORRUPT_IMPORT_ERROR)?,
            publisher: self.publisher,
            prefix: self.prefix,
            is_dry_run: self.is_dry != 0,
            renews: self.renews != 0,
            state: state.ok_or(CORRUPT_IMPORT_ERROR)?,
            problem: self.problem,
            started_at_ms: number(self.begun_at_ms),
            ended_at_ms: number(self.ended_at_ms),
            author: Author { key_id: self.key, name: self.begun_by, ..Author::default() },
            counts,
        })
    }
}

fn audit_entry(action: AuditAction, import: &Import, author: Author) -> AuditDraft {
    let files = |outcome| import.counts.for_outcome(outcome).files;
    let detail = json!({
        "publisher": import.publisher,
        "dryRun": import.is_dry_run,
        "renew": import.renews,
        "linked": files(ImportOutcome::Linked),
        "copied": files(ImportOutcome::Copied),
        "known": files(ImportOutcome::Known),
        "failed": files(ImportOutcome::Failed),
    });
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author);
    AuditDraft { target: import.id.to_string(), detail, ..draft }
}

async fn find_import_by_id(
    connection: &mut AnyConnection,
    id: &ImportId,
) -> Result<Option<Import>, StoreError> {
    let row: Option<Row> = sqlx::query_as(select!("WHERE id = $1"))
        .bind(id.as_str())
        .fetch_optional(&mut *connection)
        .await?;
    match row {
        Some(row) => row.into_import(connection).await.map(Some),
        None => Ok(None),
    }
}

/// Ends an import. Returns false if it was not running.
async fn end_import(
    tx: &mut Tx,
    id: &ImportId,
    state: ImportState,
    problem: &str,
    author: Option<&Author>,
) -> Result<bool, StoreError> {
    let ended = sqlx::query(with_states!(
        "UPDATE imports SET state = $1, problem = $2, ended_at_ms = $3 \
         WHERE id = $4 AND state < {import.done}"
    ))
    .bind(i64::from(state as i32))
    .bind(problem)
    .bind(sql(now_ms()))
    .bind(id.as_str())
    .execute(&mut **tx)
    .await?;
    if ended.rows_affected() == 0 {
        return Ok(false);
    }
    let import = find_import_by_id(&mut *tx, id).await?.ok_or(CORRUPT_IMPORT_ERROR)?;
    let author = author.unwrap_or(&import.author).clone();
    audit::append(tx, &[audit_entry(AuditAction::IMPORT_END, &import, author)]).await?;
    Ok(true)
}

impl Store {
    /// Starts an import, or returns the one that is already running for the account. A real import stops a running dry
    /// run.
    pub async fn begin_import(&self, new: &Import) -> Result<Import, StoreError> {
        self.transaction(None, |mut tx| async {
            if !new.is_dry_run {
                sqlx::query(with_states!(
                    "UPDATE imports SET state = {import.stopped}, ended_at_ms = $1 \
                     WHERE publisher = $2 AND is_dry = 1 AND state < {import.done}"
                ))
                .bind(sql(now_ms()))
                .bind(&new.publisher)
                .execute(&mut *tx)
                .await?;
            }
            let running: Option<Row> = sqlx::query_as(with_states!(select!(
                "WHERE publisher = $1 AND state < {import.done} LIMIT 1"
            )))
            .bind(&new.publisher)
            .fetch_optional(&mut *tx)
            .await?;
            if let Some(running) = running {
                let running = running.into_import(&mut tx).await?;
                return Ok(Commit(tx, running));
            }
            sqlx::query(with_states!(
                "INSERT INTO imports (id, publisher, prefix, is_dry, state, problem, begun_at_ms, \
                 ended_at_ms, key, begun_by, renews) \
                 VALUES ($1, $2, $3, $4, {import.reading}, '', $5, 0, $6, $7, $8)"
            ))
            .bind(new.id.as_str())
            .bind(&new.publisher)
            .bind(&new.prefix)
            .bind(i64::from(new.is_dry_run))
            .bind(sql(new.started_at_ms))
            .bind(&new.author.key_id)
            .bind(&new.author.name)
            .bind(i64::from(new.renews))
            .execute(&mut *tx)
            .await?;
            let entry = audit_entry(AuditAction::IMPORT_BEGIN, new, new.author.clone());
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, new.clone()))
        })
        .await
    }

    /// Returns the import with this ID.
    pub async fn find_import(&self, id: &ImportId) -> Result<Option<Import>, StoreError> {
        find_import_by_id(&mut *self.readers.acquire().await?, id).await
    }

    /// Lists the imports, newest first.
    pub async fn list_recent_imports(&self) -> Result<Vec<Import>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let rows: Vec<Row> = sqlx::query_as(select!("ORDER BY begun_at_ms DESC, id LIMIT $1"))
            .bind(MAX_LISTED_IMPORTS)
            .fetch_all(&mut *readers)
            .await?;
        let mut imports = Vec::with_capacity(rows.len());
        for row in rows {
            imports.push(row.into_import(&mut readers).await?);
        }
        Ok(imports)
    }

    /// Returns the oldest unfinished import, which is the next to run.
    pub async fn next_unfinished_import(&self) -> Result<Option<Import>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let row: Option<Row> = sqlx::query_as(with_states!(select!(
            "WHERE state < {import.done} ORDER BY begun_at_ms, id LIMIT 1"
        )))
        .fetch_optional(&mut *readers)
        .await?;
        match row {
            Some(row) => row.into_import(&mut readers).await.map(Some),
            None => Ok(None),
        }
    }

    /// Stops an import unless it has already ended, and returns its resulting state.
    pub async fn stop_import(
        &self,
        id: &ImportId,
        author: &Author,
    ) -> Result<Option<Import>, StoreError> {
        self.transaction(None, |mut tx| async {
            end_import(&mut tx, id, ImportState::Stopped, "", Some(author)).await?;
            let import = find_import_by_id(&mut tx, id).await?;
            Ok(Commit(tx, import))
        })
        .await
    }

    /// Updates the state of an import. Returns false if it has been stopped.
    pub async fn set_import_state(
        &self,
        fence: FencingToken,
        id: &ImportId,
        state: ImportState,
        problem: &str,
    ) -> Result<bool, StoreError> {
        self.transaction(fence, |mut tx| async {
            let updated = match state {
                ImportState::Reading | ImportState::Moving => {
                    let update = sqlx::query(with_states!(
                        "UPDATE imports SET state = $1, problem = $2 \
                         WHERE id = $3 AND state < {import.done}"
                    ));
                    let update =
                        update.bind(i64::from(state as i32)).bind(problem).bind(id.as_str());
                    update.execute(&mut *tx).await?.rows_affected() == 1
                }
                _ => end_import(&mut tx, id, state, problem, None).await?,
            };
            Ok(Commit(tx, updated))
        })
        .await
    }

    /// Deletes one batch of rows from earlier imports of the same account. Returns false if none were left.
    pub async fn prune_old_imports(
        &self,
        fence: FencingToken,
        current: &Import,
    ) -> Result<bool, StoreError> {
        self.transaction(fence, |mut tx| async {
            let previous: Option<String> = sqlx::query_scalar(with_states!(
                "SELECT id FROM imports \
                 WHERE publisher = $1 AND id <> $2 AND state >= {import.done} LIMIT 1"
            ))
            .bind(&current.publisher)
            .bind(current.id.as_str())
            .fetch_optional(&mut *tx)
            .await?;
            let Some(previous) = previous else { return Ok(Rollback(false)) };
            let deleted = sqlx::query(
                "DELETE FROM import_files WHERE import = $1 AND remote IN \
                 (SELECT remote FROM import_files WHERE import = $1 LIMIT $2)",
            )
            .bind(&previous)
            .bind(PRUNE_BATCH_SIZE)
            .execute(&mut *tx)
            .await?;
            if deleted.rows_affected() == 0 {
                sqlx::query("DELETE FROM imports WHERE id = $1")
                    .bind(&previous)
                    .execute(&mut *tx)
                    .await?;
            }
            Ok(Commit(tx, true))
        })
        .await
    }
}

#[cfg(test)]
mod tests;
