//! Transactions: lock order, retries after a deadlock, and snapshots for paged reads.
//!
//! Transactions lock rows in this order: the log head or the traffic head, a job, the Walrus Sites lock or the alert settings lock, vaults by ascending ID, blobs, released
//! content, the webhook subscriptions, the audit head.
//! The log writer commits several requests at once and can break that order, so transactions are also retried.

mod write;

use futures_util::future::BoxFuture;
use sqlx::{AnyConnection, Connection as _};

pub(crate) use self::write::Outcome;
use super::statement::Statement;
use crate::{Store, StoreError, Tx, vaults::model::VaultId};

/// Maximum number of attempts of one transaction.
const MAX_TRANSACTION_ATTEMPTS: u32 = 5;

/// Planner settings under which PostgreSQL follows indexes, and joins tables in the written order. Estimates are poor for a vault or
/// an epoch that is much larger than the others, and a wrong guess would read a whole table for each page.
const BEGIN_INDEX_SCAN_SNAPSHOT_SQL: &str = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; \
    SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off; \
    SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off; \
    SET LOCAL join_collapse_limit = 1; SET LOCAL plan_cache_mode = force_custom_plan; \
    SET LOCAL max_parallel_workers_per_gather = 0; SET LOCAL jit = off";

impl Store {
    /// Begins a read-only snapshot for queries that read one page of a large table. On SQLite, `CROSS JOIN` fixes the join order.
    pub(crate) fn begin_index_scan_snapshot(&self) -> BoxFuture<'_, Result<Tx, sqlx::Error>> {
        Box::pin(self.readers.begin_with(if self.is_shared() {
            BEGIN_INDEX_SCAN_SNAPSHOT_SQL
        } else {
            "BEGIN"
        }))
    }
}

/// Runs a transaction, and runs it again if it was aborted by a deadlock. An aborted transaction has written nothing.
pub fn retry_deadlocks<'a, T, F>(
    transaction: impl Fn() -> F + Send + 'a,
) -> BoxFuture<'a, Result<T, StoreError>>
where
    T: Send,
    F: Future<Output = Result<T, StoreError>> + Send,
{
    Box::pin(async move {
        for attempt in 1..MAX_TRANSACTION_ATTEMPTS {
            match transaction().await {
                Err(error) if error.is_deadlock() => {
                    tracing::warn!(attempt, "transaction aborted by a deadlock; retrying");
                }
                result => return result,
            }
        }
        transaction().await
    })
}

/// Locks the vaults that contain `files`, and `destination`, in ID order. On return none of the files can change or move
/// until the transaction ends.
pub(crate) async fn lock_vaults_of_files(
    tx: &mut Tx,
    files: &[String],
    destination: Option<&VaultId>,
) -> Result<(), StoreError> {
    // SQLite has a single writer.
    if files.is_empty() || tx.backend_name() == "SQLite" {
        return Ok(());
    }
    loop {
        let mut savepoint = tx.begin().await?;
        let select = |tx: &AnyConnection, suffix| {
            let mut select = Statement::new(tx, "SELECT id FROM vaults WHERE id IN ");
            select.push("(SELECT vault FROM files WHERE id IN ").list(files.iter().cloned());
            select.push(" UNION SELECT ");
            select.bind(destination.map(ToString::to_string).unwrap_or_default()).push(suffix);
            select.build_scalar::<String>()
        };
        let lock = select(&savepoint, ") ORDER BY id FOR UPDATE");
        let recheck = select(&savepoint, ")");
        let locked = lock.fetch_all(&mut *savepoint).await?;
        let needed = recheck.fetch_all(&mut *savepoint).await?;
        if needed.iter().all(|vault| locked.contains(vault)) {
            return Ok(savepoint.commit().await?);
        }
        // A file moved during the wait. Release the locks, because its new vault may come earlier in the order.
        savepoint.rollback().await?;
    }
}

#[cfg(test)]
mod tests;
