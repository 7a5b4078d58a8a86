//! The loop that runs one job.

use std::{future::pending, time::Duration};

use futures_util::{FutureExt as _, future::BoxFuture};
use tokio::{task::yield_now, time::Instant};
use tokio_util::sync::CancellationToken;
use wcdn_proto::Backoff;

use super::{
    Clock, current,
    job::{Job, Next, PassResult, Schedule},
    status::StatusHandle,
};

const DEFAULT_RETRY: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

const NO_DELAY: Option<Duration> = Some(Duration::ZERO);

/// A job without the type of its state.
pub(super) trait Runnable: Send {
    fn name(&self) -> &'static str;

    /// Runs passes until the job is done or `shutdown` is cancelled.
    fn run(
        self: Box<Self>,
        status: StatusHandle,
        shutdown: CancellationToken,
    ) -> BoxFuture<'static, ()>;
}

/// The operations on a job's state. The loop uses them through a trait object, so that it is compiled only once.
trait Work: Send {
    fn pass(&mut self) -> BoxFuture<'_, PassResult>;
    fn last_pass(&mut self) -> Option<BoxFuture<'_, PassResult>>;
    fn wake(&mut self) -> Option<BoxFuture<'_, ()>>;
    fn is_due(&mut self) -> bool;
}

struct JobLoop {
    work: Box<dyn Work>,
    schedule: Schedule,
    is_wakeable: bool,
    has_last_pass: bool,
    status: StatusHandle,
    shutdown: CancellationToken,
}

/// The wait between two passes.
#[derive(Debug, Clone, Copy)]
struct Wait {
    since: Instant,
    since_ms: u64,
    min_pause: Duration,
    /// `None` waits only for a wake-up.
    delay: Option<Duration>,
}

impl<S: Send + 'static> Runnable for Job<S> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn run(
        self: Box<Self>,
        status: StatusHandle,
        shutdown: CancellationToken,
    ) -> BoxFuture<'static, ()> {
        let schedule = self.schedule;
        let is_wakeable = self.wake.is_some() || self.is_due.is_some();
        let has_last_pass = self.last_pass.is_some();
        JobLoop { work: self, schedule, is_wakeable, has_last_pass, status, shutdown }.start()
    }
}

impl<S: Send + 'static> Work for Job<S> {
    fn pass(&mut self) -> BoxFuture<'_, PassResult> {
        (self.pass)(&mut self.state)
    }

    fn last_pass(&mut self) -> Option<BoxFuture<'_, PassResult>> {
        Some(self.last_pass.as_ref()?(&mut self.state))
    }

    fn wake(&mut self) -> Option<BoxFuture<'_, ()>> {
        Some(self.wake.as_ref()?(&mut self.state))
    }

    fn is_due(&mut self) -> bool {
        self.is_due.as_ref().is_some_and(|is_due| is_due(&mut self.state))
    }
}

impl JobLoop {
    fn start(self) -> BoxFuture<'static, ()> {
        // The first wait begins now, not when the task is first polled, so that it sees every later skip of the clock.
        let delay = if self.schedule.is_delayed { self.schedule.interval } else { NO_DELAY };
        let first_wait = Wait::from_now(self.status.clock(), Duration::ZERO, delay);
        current::scope(self.status.clone(), self.run(first_wait)).boxed()
    }

    async fn run(mut self, mut wait: Wait) {
        let shutdown = self.shutdown.clone();
        let mut failed_passes = 0;
        while shutdown.run_until_cancelled(self.wait(wait)).await.is_some() {
            // Skipped time is not load, so it must not lengthen the pause.
            let started = Instant::now();
            let time_limit =
                self.schedule.time_limit.map(|it| self.status.limit_time("a pass", it));
            let pass = self.work.pass();
            let result = match self.has_last_pass {
                true => Some(pass.await),
                false => shutdown.run_until_cancelled(pass).await,
            };
            drop(time_limit);
            let Some(result) = result else { return };
            let delay = match &result {
                Err(_) => Some(self.retry_delay(failed_passes)),
                Ok(Next::More) => NO_DELAY,
                Ok(Next::After(delay)) => Some(*delay),
                Ok(Next::Idle | Next::Done) => self.schedule.interval,
            };
            failed_passes = if result.is_err() { failed_passes.saturating_add(1) } else { 0 };
            let clock = self.status.clock();
            let min_pause = match result {
                Ok(Next::More) => Duration::ZERO,
                _ => self.schedule.pause_after(started.elapsed()),
            };
            wait = Wait::from_now(clock, min_pause, delay);
            self.status.finish_pass(&result);
            if matches!(result, Ok(Next::Done)) || delay.is_none() && !self.is_wakeable {
                return;
            }
            // A pass that never waits must not keep other tasks from running.
            yield_now().await;
        }
        if let Some(last_pass) = self.work.last_pass()
            && let Err(error) = last_pass.await
        {
            tracing::error!(job = self.status.name(), error, "a background job failed at shutdown");
        }
    }

    fn retry_delay(&self, failed_passes: u32) -> Duration {
        if let Some(backoff) = self.schedule.retry {
            return backoff.delay(failed_passes);
        }
        let delay = DEFAULT_RETRY.delay(failed_passes);
        // A continuous job has an interval of zero, and must not spin.
        let interval = self.schedule.interval.filter(|interval| !interval.is_zero());
        interval.map_or(delay, |interval| delay.min(interval))
    }

    async fn wait(&mut self, wait: Wait) {
        let clock = self.status.clock().clone();
        clock.sleep_since(wait.since, wait.min_pause).await;
        if wait.delay == NO_DELAY {
            return;
        }
        let Some(tick) = self.schedule.tick else {
            self.sleep_or_wake(&clock, wait.since, wait.delay).await;
            return;
        };
        loop {
            let now = clock.now();
            // The wall clock may have been set back.
            let waited = Duration::from_millis(clock.now_ms().abs_diff(wait.since_ms));
            if self.work.is_due()
                || wait.delay.is_some_and(|delay| waited >= delay)
                || self.sleep_or_wake(&clock, now, Some(tick)).await
            {
                return;
            }
        }
    }

    /// Returns whether the job was woken before the delay ended.
    async fn sleep_or_wake(
        &mut self,
        clock: &Clock,
        since: Instant,
        delay: Option<Duration>,
    ) -> bool {
        let wake = self.work.wake().unwrap_or_else(|| pending().boxed());
        tokio::select! {
            () = clock.sleep_since(since, delay.unwrap_or_default()), if delay.is_some() => false,
            () = wake => true,
        }
    }
}

impl Wait {
    fn from_now(clock: &Clock, min_pause: Duration, delay: Option<Duration>) -> Self {
        Self { since: clock.now(), since_ms: clock.now_ms(), min_pause, delay }
    }
}
