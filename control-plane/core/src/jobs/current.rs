//! Functions by which code inside a pass reports to its job, without a handle being passed down to it.

use std::{fmt::Display, future::pending, time::Duration};

use futures_util::future::Either;
use wcdn_daemon::with_causes;
use wcdn_store::{Store, StoreError};

use super::{
    Clock, JobError,
    status::{Cause, StatusHandle},
};

const RETRY_DELAY: Duration = Duration::from_secs(1);

tokio::task_local! {
    static CURRENT: StatusHandle;
}

/// Retries for a pass that cannot be abandoned halfway, for example after it has paid for storage.
pub trait RetryForever: Sync {
    /// Retries a database operation until it succeeds. Meanwhile, the current job is failing, and its error names `what`.
    ///
    /// If another control plane has taken over the lease, this waits to be cancelled instead.
    fn retry_forever<T: Send, W>(
        &self,
        what: &'static str,
        work: impl Fn() -> W + Send,
    ) -> impl Future<Output = T> + Send
    where
        W: Future<Output = Result<T, StoreError>> + Send;
}

/// The failures of one operation that is being retried. Dropping it ends the job's problem.
pub(crate) struct Retries {
    what: &'static str,
    cause: Cause,
    job: Option<StatusHandle>,
}

impl RetryForever for Store {
    async fn retry_forever<T: Send, W>(&self, what: &'static str, work: impl Fn() -> W + Send) -> T
    where
        W: Future<Output = Result<T, StoreError>> + Send,
    {
        let mut retries = Retries::new(what);
        loop {
            let error = match self.in_time(work()).await {
                Ok(value) => return value,
                Err(error) => error,
            };
            if let StoreError::Superseded { .. } = error {
                return pending().await;
            }
            retries.wait_after(error.into()).await;
        }
    }
}

impl Retries {
    pub(crate) fn new(what: &'static str) -> Self {
        Self { what, cause: Cause::unique_operation(), job: None }
    }

    /// Records a failure, and waits until the next attempt is due.
    pub(crate) async fn wait_after(&mut self, error: JobError) {
        self.job = current();
        record_failure(self.cause.clone(), format!("{}: {}", self.what, with_causes(&*error)));
        let clock = self.job.as_ref().map_or_else(Clock::default, |job| job.clock().clone());
        clock.sleep_since(clock.now(), RETRY_DELAY).await;
    }
}

impl Drop for Retries {
    fn drop(&mut self) {
        if let Some(job) = &self.job {
            job.clear(&self.cause);
        }
    }
}

/// Records the result of one item, so that the pass can continue with the others. Returns the value of a success.
///
/// The job is failing until that item succeeds, or seems gone because it has not failed for at least 15 minutes.
pub fn record_item<T>(item: impl Display, result: Result<T, impl Into<JobError>>) -> Option<T> {
    match result {
        Ok(value) => {
            current().inspect(|job| job.clear_item(&item));
            Some(value)
        }
        Err(error) => {
            let message = format!("{item}: {}", with_causes(&*error.into()));
            record_failure(Cause::Item(item.to_string()), message);
            None
        }
    }
}

/// Runs `work`, and reports the current job as stuck while that takes longer than `limit`. The work is not cancelled.
///
/// Use it for each item of a job whose passes have no time limit.
pub(crate) async fn expect_within<F: Future>(
    limit: Duration,
    what: &'static str,
    work: F,
) -> F::Output {
    let _time_limit = current().map(|job| job.limit_time(what, limit));
    work.await
}

/// Reports how many items wait for the current job. This is optional: the runner knows how long a job has been behind.
pub fn report_backlog(items: u64) {
    current().inspect(|job| job.set_backlog(items));
}

/// Makes `job` the current job of `work`.
pub(super) fn scope<F: Future>(job: StatusHandle, work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(job, work)
}

/// Makes the caller's job the current job of `work`, which will run in another task.
pub(super) fn inherit<F: Future>(work: F) -> impl Future<Output = F::Output> {
    match current() {
        Some(job) => Either::Left(scope(job, work)),
        None => Either::Right(work),
    }
}

fn current() -> Option<StatusHandle> {
    CURRENT.try_with(StatusHandle::clone).ok()
}

fn record_failure(cause: Cause, message: String) {
    match current() {
        Some(job) => job.fail(cause, &message),
        // Requests share some code with jobs.
        None => tracing::warn!(error = message, "an operation failed"),
    }
}
