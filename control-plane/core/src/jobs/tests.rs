//! Schedules and status. The tests skip time with the runner's clock, and never wait for it.

use std::{future::pending, time::Duration};

use tokio::{
    sync::{Notify, mpsc},
    task::yield_now,
};

use super::*;
use crate::testing::{Backend, TestStore};

const HOUR: Duration = Duration::from_secs(3_600);
const MINUTE: Duration = Duration::from_secs(60);

type Outcome = Result<Next, &'static str>;

struct Runner {
    jobs: Jobs,
    _database: TestStore,
}

/// Controls a job whose passes return the outcomes that the test sends.
struct Script {
    outcomes: mpsc::Sender<Outcome>,
    starts: mpsc::Receiver<()>,
}

fn scripted(name: &'static str) -> (Job<impl Send + 'static>, Script) {
    let (outcomes, next_outcome) = mpsc::channel::<Outcome>(8);
    let (started, starts) = mpsc::channel(8);
    let job = Job::new(name, (started, next_outcome), |(started, next_outcome)| {
        started.try_send(()).unwrap();
        async { next_outcome.recv().await.unwrap_or(Ok(Next::Done)) }.boxed()
    });
    (job, Script { outcomes, starts })
}

/// Lets the other tasks of this single-threaded runtime run until they wait.
async fn settle() {
    for _ in 0..20 {
        yield_now().await;
    }
}

impl Script {
    async fn has_started(&mut self) -> bool {
        settle().await;
        self.starts.try_recv().is_ok()
    }

    /// Asserts that a pass is running, and ends it.
    async fn finish(&mut self, outcome: Outcome) {
        assert!(self.has_started().await, "no pass has started");
        self.outcomes.try_send(outcome).unwrap();
        settle().await;
    }
}

impl Runner {
    async fn start() -> Self {
        let (database, store) = Backend::Sqlite.store().await;
        Self { jobs: new_runner(store, "first"), _database: database }
    }

    async fn skip(&self, time: Duration) {
        self.jobs.clock().advance(time);
        settle().await;
    }

    fn status(&self, name: &str) -> JobStatus {
        self.jobs.local_status().into_iter().find(|job| job.name == name).unwrap()
    }
}

fn new_runner(store: Store, node: &str) -> Jobs {
    Jobs::new(store, &node.parse().unwrap(), TaskTracker::new(), CancellationToken::new())
}

#[tokio::test]
async fn a_job_waits_for_its_interval_unless_it_has_a_backlog() {
    let runner = Runner::start().await;
    let (job, mut script) = scripted("a");
    runner.jobs.add(job.every(HOUR).delayed());
    assert!(!script.has_started().await);
    runner.skip(HOUR).await;
    script.finish(Ok(Next::More)).await;
    runner.skip(MINUTE).await;
    assert!(runner.status("a").backlog_ms >= 60_000);
    script.finish(Ok(Next::Idle)).await;
    assert_eq!(runner.status("a").backlog_ms, 0);

    runner.skip(HOUR / 2).await;
    assert!(!script.has_started().await);
    runner.skip(HOUR / 2).await;
    script.finish(Ok(Next::After(MINUTE))).await;
    runner.skip(MINUTE).await;
    script.finish(Ok(Next::Done)).await;
    runner.skip(2 * HOUR).await;
    assert!(!script.has_started().await);
}

#[tokio::test]
async fn failures_back_off_and_show_until_a_pass_succeeds() {
    let runner = Runner::start().await;
    let (job, mut script) = scripted("a");
    runner.jobs.add(job.retry(wcdn_proto::Backoff::new(10 * MINUTE, HOUR)));
    script.finish(Err("disk\nfull")).await;
    let status = runner.status("a");
    assert_eq!(status.failure.as_ref().unwrap().error, "disk full");
    let mut hidden = status.clone();
    hidden.hide_errors();
    assert!(hidden.failure.is_some() && !format!("{hidden:?}").contains("disk"));
    assert!(!status.is_failing_persistently() && status.last_success_at_ms.is_none());

    runner.skip(10 * MINUTE).await;
    script.finish(Err("still full")).await;
    assert!(runner.status("a").is_failing_persistently());
    runner.skip(10 * MINUTE).await;
    assert!(!script.has_started().await, "the delay has doubled");
    runner.skip(10 * MINUTE).await;
    script.finish(Ok(Next::Idle)).await;
    let status = runner.status("a");
    assert!(status.failure.is_none() && status.last_success_at_ms.is_some());
    assert_eq!(status.last_error.unwrap().0, "still full");
}

#[tokio::test]
async fn a_wake_up_ends_a_wait_but_not_the_minimum_pause() {
    let runner = Runner::start().await;
    let (job, mut script) = scripted("a");
    let wake = Arc::new(Notify::new());
    let waker = Arc::clone(&wake);
    let job = job.woken_by(move |_| Arc::clone(&wake).notified_owned().boxed());
    runner.jobs.add(job.every(24 * HOUR).min_pause(HOUR));
    script.finish(Ok(Next::Idle)).await;
    waker.notify_one();
    assert!(!script.has_started().await);
    runner.skip(HOUR).await;
    assert!(script.has_started().await);
}

#[tokio::test]
async fn one_workers_success_does_not_hide_anothers_failure_or_a_stuck_pass() {
    let runner = Runner::start().await;
    let (first, mut failing) = scripted("a");
    let (second, mut working) = scripted("a");
    runner.jobs.add(first);
    runner.jobs.add(second);
    runner.jobs.add(Job::new("stuck", (), |()| pending::<()>().boxed()));
    runner.jobs.add(Job::new("waiting", (), |()| pending::<()>().boxed()).continuous());
    failing.finish(Err("broken")).await;
    working.finish(Ok(Next::Idle)).await;
    assert_eq!(runner.status("a").failure.unwrap().error, "broken");

    assert_eq!(runner.status("stuck").failure, None);
    runner.skip(HOUR).await;
    assert!(runner.status("stuck").is_failing_persistently());
    assert_eq!(runner.status("waiting").failure, None);
}

#[tokio::test]
async fn a_job_without_a_time_limit_is_stuck_while_one_item_exceeds_its_own() {
    let runner = Runner::start().await;
    let finish = Arc::new(Notify::new());
    let job = Job::new("a", Arc::clone(&finish), |finish| {
        expect_within(2 * HOUR, "an upload", finish.notified()).boxed()
    });
    runner.jobs.add(job.continuous());
    settle().await;
    runner.skip(HOUR).await;
    assert_eq!(runner.status("a").failure, None);

    runner.skip(2 * HOUR).await;
    let failure = runner.status("a").failure.unwrap();
    assert_eq!(failure.error, "an upload has not finished after 180 minutes");
    assert!(failure.is_persistent);

    finish.notify_one();
    settle().await;
    assert_eq!(runner.status("a").failure, None);
}

#[tokio::test]
async fn a_failing_item_shows_until_it_succeeds_or_is_gone() {
    let runner = Runner::start().await;
    let passes =
        vec![("gone", Err("lost")), ("bad", Ok(())), ("good", Ok(())), ("bad", Err("torn"))];
    let job = Job::new("a", passes, |passes| {
        let item = passes.pop();
        async move {
            if let Some((name, result)) = item {
                record_item(name, result);
            }
        }
        .boxed()
    });
    runner.jobs.add(job.every(5 * MINUTE).delayed());
    let (torn, lost) = (Some("bad: torn"), Some("gone: lost"));
    for expected in [torn, torn, None, lost, lost, lost, None] {
        runner.skip(5 * MINUTE).await;
        assert_eq!(runner.status("a").failure.map(|it| it.error).as_deref(), expected);
    }
}

#[tokio::test]
async fn an_item_is_persistent_after_five_minutes_and_through_a_long_backoff() {
    let runner = Runner::start().await;
    let status = runner.jobs.board.register("a");
    for (minutes, is_persistent) in
        [(0, false), (1, false), (2, false), (10, true), (20, true), (30, true)]
    {
        runner.skip(minutes * MINUTE).await;
        current::scope(status.clone(), async { record_item("file", Err::<(), _>("torn")) }).await;
        assert_eq!(runner.status("a").is_failing_persistently(), is_persistent, "{minutes}");
    }
}

#[tokio::test]
async fn retries_inside_a_pass_show_as_a_failure() {
    let runner = Runner::start().await;
    let state = (runner.jobs.store.clone(), std::sync::atomic::AtomicU8::new(0));
    runner.jobs.add(Job::new("a", state, |(store, attempts)| {
        let attempts = &*attempts;
        let save = move || async move {
            match attempts.fetch_add(1, std::sync::atomic::Ordering::Relaxed) {
                0 => Err(wcdn_store::StoreError::Overdue),
                _ => Ok(()),
            }
        };
        store.retry_forever("save", save).boxed()
    }));
    settle().await;
    assert!(runner.status("a").last_error.unwrap().0.starts_with("save: "));
    runner.skip(MINUTE).await;
    let status = runner.status("a");
    assert!(status.failure.is_none() && status.last_success_at_ms.is_some());
}

#[tokio::test]
async fn a_shutdown_waits_only_for_jobs_with_a_last_pass() {
    let runner = Runner::start().await;
    let (job, mut script) = scripted("a");
    let (last_pass, mut last_passes) = mpsc::channel(8);
    runner.jobs.add(job.every(HOUR).at_shutdown(move |_| {
        last_pass.try_send(()).unwrap();
        async {}.boxed()
    }));
    runner.jobs.add(Job::new("dropped", (), |()| pending::<()>().boxed()));
    settle().await;
    runner.jobs.shutdown.cancel();
    settle().await;
    assert_eq!(runner.jobs.tasks.len(), 1);
    script.finish(Ok(Next::Idle)).await;
    assert!(last_passes.try_recv().is_ok());
    assert!(runner.jobs.tasks.is_empty());
}

#[tokio::test]
async fn leased_jobs_start_after_their_prerequisite() {
    let runner = Runner::start().await;
    let (scripts, mut next_term) = mpsc::channel(8);
    runner.jobs.add_singleton("lease", move |_, leased| {
        let (prerequisite, first) = scripted("prepare");
        let (job, second) = scripted("work");
        leased.add(job);
        leased.add_prerequisite(prerequisite);
        scripts.try_send((first, second)).unwrap();
    });
    let (mut prepare, mut work) = next_term.recv().await.unwrap();
    prepare.finish(Err("not yet")).await;
    runner.skip(MINUTE).await;
    assert!(!work.has_started().await);
    prepare.finish(Ok(Next::Idle)).await;
    assert!(work.has_started().await);

    runner.jobs.shutdown.cancel();
    settle().await;
    let names = Vec::from_iter(runner.jobs.local_status().into_iter().map(|job| job.name));
    assert_eq!(names, ["hold-leases"]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_control_plane_sees_the_failing_job_of_another() {
    let (database, store) = Backend::Postgres.store().await;
    let first = new_runner(store, "first");
    let second = new_runner(database.open().await, "second");
    let (job, mut script) = scripted("a");
    first.add(job);
    script.finish(Err("broken")).await;
    first.save_report(&first.local_status()).await.unwrap();
    let [job] = &second.status().await.unwrap()[..] else { panic!("one job") };
    assert_eq!((&*job.control_plane, &*job.failure.as_ref().unwrap().error), ("first", "broken"));
}
