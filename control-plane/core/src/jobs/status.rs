//! The status of this control plane's jobs.

use std::{
    collections::BTreeMap,
    fmt::Display,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use wcdn_daemon::with_causes;
use wcdn_proto::pb::admin::v1 as admin;

use super::{Clock, Next, clock::millis, counters::FailureCounters, job::PassResult};

/// Bounds of the time without a new failure after which an item no longer counts. It may have been deleted.
const MIN_ITEM_TTL_MS: u64 = 15 * 60_000;
const MAX_ITEM_TTL_MS: u64 = 2 * 3_600_000;

/// Time that an item's failures must span to be persistent. Unlike a pass, an item may never be retried, so a short outage
/// would otherwise fire an alert after it has ended.
const PERSISTENT_ITEM_MS: u64 = 5 * 60_000;

/// Maximum number of problems that are tracked for one job. Further ones are only counted and logged.
const MAX_PROBLEMS: usize = 1_000;

/// Maximum length of an error. A response from another server can be part of it.
const MAX_ERROR_CHARS: usize = 600;

/// Minimum interval between log lines about a job that keeps failing in the same way.
const LOG_INTERVAL_MS: u64 = 60_000;

/// The status of one job on one control plane. Control planes of different versions exchange it as JSON.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct JobStatus {
    pub name: String,
    pub control_plane: String,
    pub last_success_at_ms: Option<u64>,
    /// The most recent error and its time, even if the job has recovered.
    pub last_error: Option<(String, u64)>,
    pub failure: Option<JobFailure>,
    /// How long the job has been working without catching up.
    pub backlog_ms: u64,
    pub backlog_items: Option<u64>,
}

/// The reason why a job is failing now.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct JobFailure {
    pub error: String,
    pub duration_ms: u64,
    /// Whether a retry has failed too, or the job is stuck. A single failure needs no operator.
    pub is_persistent: bool,
}

/// The records of all jobs that this control plane runs.
#[derive(Debug)]
pub(super) struct StatusBoard {
    pub(super) clock: Clock,
    pub(super) counters: FailureCounters,
    control_plane: String,
    records: Mutex<BTreeMap<&'static str, Arc<Mutex<Record>>>>,
}

/// The access of one worker to its job's record.
#[derive(Debug, Clone)]
pub(super) struct StatusHandle {
    board: Arc<StatusBoard>,
    name: &'static str,
    worker: u64,
    record: Arc<Mutex<Record>>,
}

/// A guard that removes a job from the board.
pub(super) struct RemoveOnDrop(StatusHandle);

/// A guard for work that counts as stuck once it exceeds its time limit.
pub(super) struct TimeLimit {
    record: Arc<Mutex<Record>>,
    id: u64,
}

/// The part of a job that failed. Each part recovers by itself, so that a success cannot hide another part's failure.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    /// The passes of one worker.
    Pass(u64),
    /// An operation that is retried inside a pass.
    Operation(u64),
    Item(String),
}

#[derive(Debug, Default)]
struct Record {
    last_success_at_ms: Option<u64>,
    last_error: Option<(String, u64)>,
    problems: BTreeMap<Cause, Problem>,
    /// The running work that has a time limit.
    running: BTreeMap<u64, Running>,
    behind_since_ms: Option<u64>,
    backlog_items: Option<u64>,
    logged_at_ms: Option<u64>,
}

#[derive(Debug)]
struct Running {
    what: &'static str,
    started_ms: u64,
    limit: Duration,
}

#[derive(Debug)]
struct Problem {
    error: String,
    first_at_ms: u64,
    last_at_ms: u64,
    /// The time between the last two failures; `None` after the first.
    gap_ms: Option<u64>,
}

impl JobStatus {
    pub fn is_failing_persistently(&self) -> bool {
        self.failure.as_ref().is_some_and(|failure| failure.is_persistent)
    }

    /// Removes the text of errors, which can name tenants' domains, vaults and blocked content.
    pub fn hide_errors(&mut self) {
        let failure = self.failure.as_mut().map(|failure| &mut failure.error);
        let last_error = self.last_error.as_mut().map(|(error, _)| error);
        for error in failure.into_iter().chain(last_error) {
            "the error is visible only with the scope nodes:admin".clone_into(error);
        }
    }

    pub fn to_wire(&self) -> admin::JobStatus {
        let (last_error, last_error_at_ms) = self.last_error.clone().unwrap_or_default();
        let failure = self.failure.clone().unwrap_or_default();
        admin::JobStatus {
            name: self.name.clone(),
            control_plane: self.control_plane.clone(),
            problem: failure.error,
            failing_for_ms: failure.duration_ms,
            last_success_at_ms: self.last_success_at_ms.unwrap_or_default(),
            last_error,
            last_error_at_ms,
            backlog_ms: self.backlog_ms,
            backlog_items: self.backlog_items,
        }
    }
}

impl StatusBoard {
    pub(super) fn new(control_plane: String) -> Self {
        Self {
            clock: Clock::default(),
            counters: FailureCounters::default(),
            control_plane,
            records: Mutex::default(),
        }
    }

    /// Adds a worker to the job `name`.
    pub(super) fn register(self: &Arc<Self>, name: &'static str) -> StatusHandle {
        let record = Arc::clone(self.records.lock().entry(name).or_default());
        self.counters.declare(name);
        StatusHandle { board: Arc::clone(self), name, worker: unique_id(), record }
    }

    /// Returns the status of every job, sorted by name.
    pub(super) fn list(&self) -> Vec<JobStatus> {
        let now_ms = self.clock.now_ms();
        let status = |(name, record): (&&str, &Arc<Mutex<Record>>)| {
            let mut record = record.lock();
            record.forget_old_items(now_ms);
            JobStatus {
                name: (*name).to_owned(),
                control_plane: self.control_plane.clone(),
                last_success_at_ms: record.last_success_at_ms,
                last_error: record.last_error.clone(),
                failure: record.failure(now_ms),
                backlog_ms: record.behind_since_ms.map_or(0, |since| now_ms.saturating_sub(since)),
                backlog_items: record.backlog_items,
            }
        };
        self.records.lock().iter().map(status).collect()
    }
}

impl StatusHandle {
    pub(super) fn clock(&self) -> &Clock {
        &self.board.clock
    }

    pub(super) fn name(&self) -> &'static str {
        self.name
    }

    pub(super) fn remove_on_drop(&self) -> RemoveOnDrop {
        RemoveOnDrop(self.clone())
    }

    pub(super) fn limit_time(&self, what: &'static str, limit: Duration) -> TimeLimit {
        let id = unique_id();
        let running = Running { what, started_ms: self.clock().now_ms(), limit };
        self.record.lock().running.insert(id, running);
        TimeLimit { record: Arc::clone(&self.record), id }
    }

    pub(super) fn finish_pass(&self, result: &PassResult) {
        let cause = Cause::Pass(self.worker);
        let next = match result {
            Ok(next) => next,
            Err(error) => return self.fail(cause, &with_causes(&**error)),
        };
        self.clear(&cause);
        let now_ms = self.clock().now_ms();
        let mut record = self.record.lock();
        record.forget_old_items(now_ms);
        if record.problems.is_empty() {
            record.last_success_at_ms = Some(now_ms);
        }
        record.behind_since_ms = match next {
            Next::More => record.behind_since_ms.or(Some(now_ms)),
            Next::Idle | Next::After(_) | Next::Done => None,
        };
    }

    pub(super) fn fail(&self, cause: Cause, error: &str) {
        let error: String =
            error.replace(char::is_control, " ").chars().take(MAX_ERROR_CHARS).collect();
        let now_ms = self.clock().now_ms();
        self.board.counters.count(self.name);
        let mut record = self.record.lock();
        let is_log_due = record.is_log_due(&cause, &error, now_ms);
        record.add_problem(cause, &error, now_ms);
        if is_log_due {
            record.logged_at_ms = Some(now_ms);
            drop(record);
            tracing::warn!(job = self.name, error, "a background job failed; retrying");
        }
    }

    pub(super) fn clear(&self, cause: &Cause) {
        let mut record = self.record.lock();
        let has_recovered = record.problems.remove(cause).is_some() && record.problems.is_empty();
        drop(record);
        if has_recovered {
            tracing::info!(job = self.name, "a background job has recovered");
        }
    }

    pub(super) fn clear_item(&self, item: &dyn Display) {
        // A healthy job need not format its items.
        let has_problems = !self.record.lock().problems.is_empty();
        if has_problems {
            self.clear(&Cause::Item(item.to_string()));
        }
    }

    pub(super) fn set_backlog(&self, items: u64) {
        self.record.lock().backlog_items = Some(items);
    }
}

impl Drop for RemoveOnDrop {
    fn drop(&mut self) {
        self.0.board.records.lock().remove(self.0.name);
    }
}

impl Drop for TimeLimit {
    fn drop(&mut self) {
        self.record.lock().running.remove(&self.id);
    }
}

impl Cause {
    pub(super) fn unique_operation() -> Self {
        Self::Operation(unique_id())
    }
}

impl Record {
    /// Returns whether to log a failure. A new kind of failure of a pass is logged at once; items can be too many for that.
    fn is_log_due(&self, cause: &Cause, error: &str, now_ms: u64) -> bool {
        // The causes after the first colon can differ on every attempt.
        let is_same =
            |earlier: &Problem| earlier.error.split(':').next() == error.split(':').next();
        let is_new =
            matches!(cause, Cause::Pass(_)) && !self.problems.get(cause).is_some_and(is_same);
        is_new || self.logged_at_ms.is_none_or(|at_ms| now_ms.abs_diff(at_ms) >= LOG_INTERVAL_MS)
    }

    fn add_problem(&mut self, cause: Cause, error: &str, now_ms: u64) {
        self.last_error = Some((error.to_owned(), now_ms));
        self.forget_old_items(now_ms);
        let earlier = self.problems.remove(&cause);
        let problem = Problem {
            error: error.to_owned(),
            first_at_ms: earlier.as_ref().map_or(now_ms, |earlier| earlier.first_at_ms),
            last_at_ms: now_ms,
            gap_ms: earlier.map(|earlier| now_ms.abs_diff(earlier.last_at_ms)),
        };
        if self.problems.len() < MAX_PROBLEMS {
            self.problems.insert(cause, problem);
        }
    }

    fn forget_old_items(&mut self, now_ms: u64) {
        self.problems.retain(|cause, problem| {
            // The TTL outgrows an item's own exponential backoff.
            let ttl_ms = (3 * problem.gap_ms.unwrap_or(0)).clamp(MIN_ITEM_TTL_MS, MAX_ITEM_TTL_MS);
            !matches!(cause, Cause::Item(_)) || now_ms.abs_diff(problem.last_at_ms) < ttl_ms
        });
    }

    /// Returns the most serious current failure. An error says more than the stuck pass that it may have caused.
    fn failure(&self, now_ms: u64) -> Option<JobFailure> {
        let errors = self.problems.iter().map(|(cause, problem)| JobFailure {
            error: problem.error.clone(),
            duration_ms: now_ms.saturating_sub(problem.first_at_ms),
            is_persistent: match cause {
                Cause::Item(_) => {
                    problem.last_at_ms.abs_diff(problem.first_at_ms) >= PERSISTENT_ITEM_MS
                }
                Cause::Pass(_) | Cause::Operation(_) => problem.gap_ms.is_some(),
            },
        });
        let worst = errors.max_by_key(|failure| (failure.is_persistent, failure.duration_ms));
        match worst {
            Some(failure) if failure.is_persistent => Some(failure),
            single_failure => self.stuck_work(now_ms).or(single_failure),
        }
    }

    fn stuck_work(&self, now_ms: u64) -> Option<JobFailure> {
        self.running.values().find_map(|Running { what, started_ms, limit }| {
            let running_ms = now_ms.saturating_sub(*started_ms);
            let overdue_ms = running_ms.checked_sub(millis(*limit))?;
            let error = format!("{what} has not finished after {} minutes", running_ms / 60_000);
            Some(JobFailure { error, duration_ms: overdue_ms, is_persistent: true })
        })
    }
}

fn unique_id() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    NEXT.fetch_add(1, Relaxed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_earlier_failure_does_not_keep_a_new_one_out_of_the_log() {
        let mut record = Record { logged_at_ms: Some(0), ..Record::default() };
        let pass = Cause::Pass(1);
        assert!(record.is_log_due(&pass, "cannot list: attempt 1", 1));
        record.add_problem(pass.clone(), "cannot list: attempt 1", 1);
        assert!(!record.is_log_due(&pass, "cannot list: attempt 2", 2));
        assert!(record.is_log_due(&pass, "cannot list: attempt 2", LOG_INTERVAL_MS));
        assert!(record.is_log_due(&pass, "the backup is incomplete: a file is missing", 2));
        assert!(!record.is_log_due(&Cause::Item("a".to_owned()), "a: lost", 2));
    }
}
