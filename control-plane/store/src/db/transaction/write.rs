//! Write transactions: fencing, commit, the timeout and retries after a deadlock.
//!
//! Each entry point only boxes its body. The rest is compiled once, and callers see a boxed future.

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use sqlx::{Any, any::AnyArguments, query::Query};

use super::retry_deadlocks;
use crate::{End, Store, StoreError, Tx, jobs::FencingToken};

/// How the body of a transaction ends, and the value that it returns.
pub(crate) enum Outcome<T> {
    Commit(Tx, T),
    Rollback(T),
}

/// The future of a transaction's body.
pub(crate) trait BodyFuture<T>:
    Future<Output = Result<Outcome<T>, StoreError>> + Send
{
}

impl<T, F: Future<Output = Result<Outcome<T>, StoreError>> + Send> BodyFuture<T> for F {}

type StoreFuture<'a, T> = BoxFuture<'a, Result<T, StoreError>>;

/// A body. It receives the end of the log if the log is locked.
type Body<'a, T> = Box<dyn Fn(Tx, Option<End>) -> StoreFuture<'a, T> + Send + Sync + 'a>;

#[derive(Clone, Copy)]
struct Options {
    fence: Option<FencingToken>,
    locks_log: bool,
    has_timeout: bool,
    is_retried: bool,
}

impl Options {
    fn new(fence: Option<FencingToken>) -> Self {
        Self { fence, locks_log: false, has_timeout: true, is_retried: true }
    }
}

impl Store {
    /// Runs `body` in a write transaction, which first holds `fence` if there is one.
    ///
    /// After a deadlock, `body` runs again in a new transaction, so it must have no effects outside the database. An error rolls the
    /// transaction back.
    ///
    /// # Errors
    /// [`StoreError::Superseded`] if another control plane has taken over the job of `fence`. [`StoreError::Overdue`] if all attempts
    /// together exceed the timeout of [`Store::in_time`].
    ///
    /// # Cancel safety
    /// Dropping the future rolls the transaction back, unless the commit has been sent. After cancellation or a timeout, the caller
    /// therefore cannot know whether the transaction committed.
    pub(crate) fn transaction<'a, T: Send + 'a, F: BodyFuture<T> + 'a>(
        &'a self,
        fence: impl Into<Option<FencingToken>>,
        body: impl Fn(Tx) -> F + Send + Sync + 'a,
    ) -> StoreFuture<'a, T> {
        self.run_body(Options::new(fence.into()), Box::new(move |tx, _| Box::pin(body(tx))))
    }

    /// Runs a [transaction](Self::transaction) that locks the log head before the job. `body` also receives the end of the log.
    ///
    /// # Errors
    /// Also [`StoreError::Replaced`], if the database was restored or failed over.
    pub(crate) fn log_transaction<'a, T: Send + 'a, F: BodyFuture<T> + 'a>(
        &'a self,
        fence: impl Into<Option<FencingToken>>,
        body: impl Fn(Tx, End) -> F + Send + Sync + 'a,
    ) -> StoreFuture<'a, T> {
        self.run_body(
            Options { locks_log: true, ..Options::new(fence.into()) },
            Box::new(move |tx, end| Box::pin(body(tx, end.expect("the log is locked")))),
        )
    }

    /// Runs a [transaction](Self::transaction) without a timeout, for a batch job that no request waits for.
    pub(crate) fn unbounded_transaction<'a, T: Send + 'a, F: BodyFuture<T> + 'a>(
        &'a self,
        fence: impl Into<Option<FencingToken>>,
        body: impl Fn(Tx) -> F + Send + Sync + 'a,
    ) -> StoreFuture<'a, T> {
        let options = Options { has_timeout: false, ..Options::new(fence.into()) };
        self.run_body(options, Box::new(move |tx, _| Box::pin(body(tx))))
    }

    /// Runs a [transaction](Self::transaction) without retries, for a body that cannot run twice.
    pub(crate) fn transaction_once<'a, T: Send + 'a, F: BodyFuture<T> + 'a>(
        &'a self,
        fence: impl Into<Option<FencingToken>>,
        body: impl FnOnce(Tx) -> F + Send + 'a,
    ) -> StoreFuture<'a, T> {
        let body = Mutex::new(Some(body));
        self.run_body(
            Options { is_retried: false, ..Options::new(fence.into()) },
            Box::new(move |tx, _| Box::pin(body.lock().take().expect("there is no retry")(tx))),
        )
    }

    /// Runs one statement as a [transaction](Self::transaction), and returns the number of affected rows.
    pub(crate) fn execute<'a>(
        &'a self,
        fence: impl Into<Option<FencingToken>>,
        statement: impl Fn() -> Query<'static, Any, AnyArguments> + Send + Sync + 'a,
    ) -> StoreFuture<'a, u64> {
        let body: Body<'a, _> = Box::new(move |tx, _| execute_statement(tx, statement()));
        self.run_body(Options::new(fence.into()), body)
    }

    /// Keeps the value of `body` aside, so that [`Self::run_attempts`] does not depend on its type.
    fn run_body<'a, T: Send + 'a>(
        &'a self,
        options: Options,
        body: Body<'a, Outcome<T>>,
    ) -> StoreFuture<'a, T> {
        Box::pin(async move {
            let result = Mutex::new(None);
            let attempt: Body<'_, _> = Box::new(|tx, end| {
                let (outcome, result) = (body(tx, end), &result);
                Box::pin(async move {
                    let (tx, value) = match outcome.await? {
                        Outcome::Commit(tx, value) => (Some(tx), value),
                        Outcome::Rollback(value) => (None, value),
                    };
                    *result.lock() = Some(value);
                    Ok(tx)
                })
            });
            self.run_attempts(options, attempt).await?;
            Ok(result.into_inner().expect("a successful attempt has stored its value"))
        })
    }

    /// Begins a transaction and runs `body`, and commits the transaction if `body` returns it.
    fn run_attempts<'a>(
        &'a self,
        options: Options,
        body: Body<'a, Option<Tx>>,
    ) -> StoreFuture<'a, ()> {
        let attempts = async move {
            let attempt = || async {
                let (mut tx, end) = if options.locks_log {
                    self.write_log().await.map(|(tx, end)| (tx, Some(end)))?
                } else {
                    (self.write().await?, None)
                };
                if let Some(fence) = options.fence {
                    fence.hold(&mut tx).await?;
                }
                if let Some(tx) = body(tx, end).await? {
                    tx.commit().await?;
                }
                Ok(())
            };
            if options.is_retried { retry_deadlocks(attempt).await } else { attempt().await }
        };
        if options.has_timeout { self.in_time(attempts) } else { Box::pin(attempts) }
    }
}

fn execute_statement(
    mut tx: Tx,
    statement: Query<'static, Any, AnyArguments>,
) -> StoreFuture<'static, Outcome<u64>> {
    Box::pin(async move {
        let rows = statement.execute(&mut *tx).await?.rows_affected();
        Ok(Outcome::Commit(tx, rows))
    })
}

#[cfg(test)]
mod tests;
