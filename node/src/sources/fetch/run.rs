//! Runs a plan for any kind of content.

use std::{
    future::pending,
    pin::Pin,
    task::{Context, Poll},
};

use futures_util::{FutureExt as _, future::BoxFuture};
use tokio::time::{Instant, sleep_until};
use wcdn_types::pb::edge::v1::FetchOutcome;

use super::{
    plan::{Source, Step},
    race::{Contest, race},
    trace::Trace,
};

/// One request for content, which can be read from each source.
pub(crate) trait Content: Sync {
    type Output: Send;
    type Error: Send;

    /// Reads the content from one source. The read is cancelled if another source has it first.
    fn read(&self, source: Source) -> BoxFuture<'_, Read<Self::Output, Self::Error>>;
}

/// The result of reading from one source.
#[derive(Debug)]
pub(crate) enum Read<T, E> {
    Found(T),
    /// The source does not have the content.
    Missing,
    /// The source failed, but another may have the content.
    Failed(E),
    /// No other source can change the result.
    Final(E),
}

impl<T, E> Read<T, E> {
    fn outcome(&self) -> FetchOutcome {
        match self {
            Self::Found(_) => FetchOutcome::Found,
            Self::Missing => FetchOutcome::Missing,
            Self::Failed(_) => FetchOutcome::Failed,
            Self::Final(_) => FetchOutcome::Decided,
        }
    }
}

impl<T, E> From<Option<T>> for Read<T, E> {
    fn from(found: Option<T>) -> Self {
        found.map_or(Self::Missing, Self::Found)
    }
}

/// Tries the steps of a plan. Returns `None` if no source has the content and none failed.
///
/// # Errors
/// A final error, or else the first failure.
pub(crate) async fn run<C: Content>(
    content: &C,
    plan: &[Step],
    trace: &Trace,
) -> Result<Option<C::Output>, C::Error> {
    let mut progress =
        Progress { content, plan, trace, started: 0, latest_since: None, failure: None };
    let result = race(&mut progress, &mut Vec::new()).await;
    trace.end_plan();
    result
}

struct Progress<'a, C: Content> {
    content: &'a C,
    plan: &'a [Step],
    trace: &'a Trace,
    /// Number of steps that have started.
    started: usize,
    /// The start of the latest step, while it is running.
    latest_since: Option<Instant>,
    failure: Option<C::Error>,
}

struct RunningStep<'a, C: Content> {
    index: usize,
    read: BoxFuture<'a, Read<C::Output, C::Error>>,
}

impl<C: Content> Future for RunningStep<'_, C> {
    type Output = Read<C::Output, C::Error>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.read.poll_unpin(context)
    }
}

impl<'a, C: Content> Contest for Progress<'a, C> {
    type Attempt = RunningStep<'a, C>;
    type Output = Result<Option<C::Output>, C::Error>;

    async fn next_attempt(&mut self, running: usize) -> Result<Self::Attempt, Self::Output> {
        let index = self.started;
        let Some(step) = self.plan.get(index) else {
            if running == 0 {
                return Err(self.failure.take().map_or(Ok(None), Err));
            }
            return pending().await;
        };
        match (self.latest_since, step.hedge_after) {
            (None, _) => {}
            // Even a sleep of zero would wait for the next tick of the timer.
            (Some(_), Some(delay)) if delay.is_zero() => {}
            (Some(since), Some(delay)) => sleep_until(since + delay).await,
            (Some(_), None) => pending().await,
        }
        self.started += 1;
        self.trace.start_step(step.source);
        self.latest_since = Some(Instant::now());
        Ok(RunningStep { index, read: self.content.read(step.source) })
    }

    fn judge(
        &mut self,
        step: Self::Attempt,
        result: Read<C::Output, C::Error>,
        _: &[Self::Attempt],
    ) -> Option<Self::Output> {
        if step.index + 1 == self.started {
            self.latest_since = None;
        }
        self.trace.end_step(step.index, result.outcome());
        match result {
            Read::Found(output) => return Some(Ok(Some(output))),
            Read::Final(error) => return Some(Err(error)),
            Read::Failed(error) => self.failure = self.failure.take().or(Some(error)),
            Read::Missing => {}
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::Arc, time::Duration};

    use tokio::time::sleep;
    use wcdn_types::{BlobId, ContentId};

    use super::{Source::*, *};
    use crate::fetch::trace::Traces;

    type Response = fn(Source) -> Read<Source, Source>;

    const FOUND: Response = Read::Found;
    const FAILED: Response = Read::Failed;
    const FINAL: Response = Read::Final;
    const MISSING: Response = |_| Read::Missing;

    const PLAN: [Step; 3] = [
        Step { source: Disk, hedge_after: None },
        Step { source: Network, hedge_after: None },
        Step { source: Neighbors, hedge_after: Some(Duration::from_secs(10)) },
    ];

    /// The seconds that each step of [`PLAN`] takes, and its response.
    struct Script([(u64, Response); 3]);

    impl Content for Script {
        type Output = Source;
        type Error = Source;

        fn read(&self, source: Source) -> BoxFuture<'_, Read<Source, Source>> {
            let index = PLAN.iter().position(|step| step.source == source).unwrap();
            let (seconds, response) = self.0[index];
            Box::pin(sleep(Duration::from_secs(seconds)).map(move |()| response(source)))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_step_starts_after_a_miss_a_failure_or_its_hedge_delay() {
        for (script, expected, seconds) in [
            ([(50, FOUND), (1, FOUND), (1, FOUND)], Ok(Some(Disk)), 50),
            ([(1, MISSING), (2, FOUND), (1, FOUND)], Ok(Some(Network)), 3),
            ([(1, MISSING), (50, FOUND), (1, FOUND)], Ok(Some(Neighbors)), 12),
            ([(1, MISSING), (50, FOUND), (1, FAILED)], Ok(Some(Network)), 51),
            ([(1, MISSING), (2, FAILED), (1, FOUND)], Ok(Some(Neighbors)), 4),
            ([(1, MISSING), (11, FAILED), (5, FOUND)], Ok(Some(Neighbors)), 16),
            ([(1, MISSING), (2, FAILED), (1, FAILED)], Err(Network), 4),
            ([(1, MISSING), (2, FINAL), (1, FOUND)], Err(Network), 3),
            ([(1, MISSING), (1, MISSING), (1, MISSING)], Ok(None), 3),
        ] {
            let start = Instant::now();
            let trace =
                Arc::new(Traces::default()).start(ContentId::Blob(BlobId::from_bytes([1; 32])));
            let result = run(&Script(script), &PLAN, &trace).await;
            assert_eq!((result, start.elapsed().as_secs()), (expected, seconds));
        }
    }
}
