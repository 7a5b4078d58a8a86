//! The definition of a job: its work and its schedule.

use std::{error::Error, future::pending, time::Duration};

use futures_util::{FutureExt as _, future::BoxFuture};
use tokio::sync::watch;
use wcdn_proto::Backoff;

/// The reason why a pass failed. Operators see its text.
pub type JobError = Box<dyn Error + Send + Sync>;

/// When a job wants its next pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// Nothing is left to do. The job runs after its interval, or when it is woken.
    Idle,
    /// The job has a backlog, and runs again at once.
    More,
    /// Like [`Next::Idle`], with this delay instead of the interval.
    After(Duration),
    /// The job has finished for good.
    Done,
}

/// A background job with its state `S`.
///
/// Without [`every`](Self::every), [`woken_by`](Self::woken_by) or [`continuous`](Self::continuous), it runs until it has
/// succeeded once. Jobs with the same name are workers of one job, and share a status.
#[must_use = "a job runs only after it is added to the runner"]
pub struct Job<S> {
    pub(super) name: &'static str,
    pub(super) state: S,
    pub(super) pass: Step<S, PassResult>,
    pub(super) wake: Option<Step<S, ()>>,
    pub(super) is_due: Option<Condition<S>>,
    pub(super) last_pass: Option<Step<S, PassResult>>,
    pub(super) schedule: Schedule,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Schedule {
    pub(super) interval: Option<Duration>,
    pub(super) is_delayed: bool,
    /// Interval between checks of the wall clock and of [`Job::is_due`].
    pub(super) tick: Option<Duration>,
    pub(super) retry: Option<Backoff>,
    pub(super) min_pause: Duration,
    /// A further minimum pause: this multiple of a pass's duration, up to this limit.
    pub(super) pause_factor: (u32, Duration),
    /// Duration after which a pass is reported as stuck. It is not cancelled.
    pub(super) time_limit: Option<Duration>,
}

/// A value that a pass can return: `()`, [`Next`], or a `Result` of either.
pub trait Outcome: 'static {
    fn into_result(self) -> PassResult;
}

pub(super) type PassResult = Result<Next, JobError>;
type Step<S, T> = Box<dyn for<'a> Fn(&'a mut S) -> BoxFuture<'a, T> + Send>;
type Condition<S> = Box<dyn Fn(&mut S) -> bool + Send>;

const TIME_LIMIT: Duration = Duration::from_secs(30 * 60);

impl Next {
    /// Returns [`Next::More`] if work remains, and otherwise [`Next::Idle`].
    pub fn more_if(has_more: bool) -> Self {
        if has_more { Self::More } else { Self::Idle }
    }
}

impl<S: Send + 'static> Job<S> {
    /// Defines a job whose first pass starts at once. Operators see `name`, so list it in `docs/reference/jobs.md`.
    pub fn new<O: Outcome>(
        name: &'static str,
        state: S,
        pass: impl for<'a> Fn(&'a mut S) -> BoxFuture<'a, O> + Send + 'static,
    ) -> Self {
        let schedule = Schedule {
            interval: None,
            is_delayed: false,
            tick: None,
            retry: None,
            min_pause: Duration::ZERO,
            pause_factor: (0, Duration::ZERO),
            time_limit: Some(TIME_LIMIT),
        };
        let pass = into_step(pass);
        Self { name, state, pass, wake: None, is_due: None, last_pass: None, schedule }
    }

    /// Sets the pause between the end of one pass and the start of the next.
    pub fn every(mut self, interval: Duration) -> Self {
        self.schedule.interval = Some(interval);
        self
    }

    /// Repeats the pass without a pause. The pass itself waits for its work, so it has no time limit.
    pub fn continuous(self) -> Self {
        self.every(Duration::ZERO).without_time_limit()
    }

    /// Waits before the first pass too.
    pub fn delayed(mut self) -> Self {
        self.schedule.is_delayed = true;
        self
    }

    /// Ends a wait, including a backoff, when the future from `wake` completes. That future must be cancel safe.
    pub fn woken_by(
        mut self,
        wake: impl for<'a> Fn(&'a mut S) -> BoxFuture<'a, ()> + Send + 'static,
    ) -> Self {
        self.wake = Some(Box::new(wake));
        self
    }

    /// Ends a wait when `is_due` returns true, which is checked every `tick`.
    ///
    /// Waits then follow the wall clock, as expiry does. A monotonic timer stands still while the host is suspended.
    pub fn due_when(
        mut self,
        tick: Duration,
        is_due: impl Fn(&mut S) -> bool + Send + 'static,
    ) -> Self {
        self.schedule.tick = Some(tick);
        self.is_due = Some(Box::new(is_due));
        self
    }

    /// Sets the delays after failed passes. By default, they double from a second to the interval, or at most a minute.
    pub fn retry(mut self, backoff: Backoff) -> Self {
        self.schedule.retry = Some(backoff);
        self
    }

    /// Sets a pause after each pass that a wake-up cannot shorten. It does not apply to a backlog.
    pub fn min_pause(mut self, pause: Duration) -> Self {
        self.schedule.min_pause = pause;
        self
    }

    /// Limits the load of an expensive job: the minimum pause grows to `factor` times the duration of the pass, up to `max`.
    pub fn pause_factor(mut self, factor: u32, max: Duration) -> Self {
        self.schedule.pause_factor = (factor, max);
        self
    }

    /// Never reports a pass as stuck, because its duration depends on the amount of data. The default limit is 30 minutes.
    pub fn without_time_limit(mut self) -> Self {
        self.schedule.time_limit = None;
        self
    }

    /// Lets the current pass finish at shutdown, and then runs `last_pass`. A job under a lease cannot use this.
    pub fn at_shutdown<O: Outcome>(
        mut self,
        last_pass: impl for<'a> Fn(&'a mut S) -> BoxFuture<'a, O> + Send + 'static,
    ) -> Self {
        self.last_pass = Some(into_step(last_pass));
        self
    }
}

/// Waits for a new value, for use with [`Job::woken_by`]. A closed channel wakes nothing.
pub(crate) fn on_change<T: Send + Sync>(values: &mut watch::Receiver<T>) -> BoxFuture<'_, ()> {
    Box::pin(async {
        if values.changed().await.is_err() {
            pending::<()>().await;
        }
    })
}

impl Schedule {
    /// Returns the minimum pause after a pass that lasted `duration`.
    pub(super) fn pause_after(&self, duration: Duration) -> Duration {
        let (factor, max) = self.pause_factor;
        self.min_pause.max(duration.saturating_mul(factor).min(max))
    }
}

fn into_step<S, O: Outcome>(
    pass: impl for<'a> Fn(&'a mut S) -> BoxFuture<'a, O> + Send + 'static,
) -> Step<S, PassResult> {
    Box::new(move |state| pass(state).map(O::into_result).boxed())
}

impl Outcome for () {
    fn into_result(self) -> PassResult {
        Ok(Next::Idle)
    }
}

impl Outcome for Next {
    fn into_result(self) -> PassResult {
        Ok(self)
    }
}

impl<T: Outcome, E: Into<JobError> + 'static> Outcome for Result<T, E> {
    fn into_result(self) -> PassResult {
        self.map_err(Into::into)?.into_result()
    }
}
