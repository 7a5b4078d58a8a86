//! Hedged requests to aggregators: a second one is queried when the first takes longer than usual.

use std::{future::pending, sync::Arc};

use tokio::time::{Instant, sleep_until};

use super::{
    failover::Failover, in_place::pin_in_place, origin_request::OriginRequest, task::Task,
};
use crate::{
    fetch::{
        Latch,
        race::{Contest, race},
    },
    origin::{
        Origin, Permit, Pool,
        attempt::{AttemptError, ByteRange, Download},
    },
    storage_nodes::PendingHashes,
};

/// A response, or the last origin that failed. The caller records that failure.
pub(crate) type Answer<T> = Result<T, (Arc<Origin>, AttemptError)>;

/// The rules for hedging one request.
pub(crate) struct OriginRace<'r, F> {
    pool: &'r Pool,
    failover: &'r mut Failover,
    send: F,
    /// The rule for a hedge within the budget. It is used at most once.
    hedge: Option<HedgeTimer<'r>>,
    /// Maximum concurrent requests.
    max_running: usize,
    /// When the origins count as silent, and another is queried regardless of the budget. They keep running, because
    /// they may be reading a large blob.
    failover_at: Instant,
}

/// Decides when a response is later than usual for its length.
#[derive(Clone, Copy)]
struct HedgeTimer<'r> {
    started_at: Instant,
    length: Option<u64>,
    /// The blob's hashes, which provide the length if the request is for the whole blob.
    hashes: Option<&'r PendingHashes>,
    /// Set once a viewer waits. Without one, a usual delay is not worth a second request.
    viewer_joined: Option<&'r Latch>,
}

/// Maximum concurrent requests for one blob. Each makes an aggregator reconstruct all of it.
const MAX_BLOB_REQUESTS: usize = 2;

impl<'r, 'a, T, F: FnMut(Permit) -> OriginRequest<'a, T>> OriginRace<'r, F> {
    /// Creates the rules for a response of `length` bytes, if that is known. `send` repeats the request at another origin.
    pub(crate) fn new(
        pool: &'r Pool,
        failover: &'r mut Failover,
        length: Option<u64>,
        send: F,
    ) -> Self {
        let now = Instant::now();
        let hedge = HedgeTimer { started_at: now, length, hashes: None, viewer_joined: None };
        let failover_at = now + pool.fetch().head_timeout.duration();
        Self { pool, failover, send, hedge: Some(hedge), max_running: usize::MAX, failover_at }
    }

    /// Waits for the first response to the request in `running`, which afterwards holds the requests that it overtook.
    ///
    /// # Cancel safety
    /// Cancel safe: unfinished requests stay in `running`.
    pub(crate) async fn run(mut self, running: &mut Vec<OriginRequest<'a, T>>) -> Answer<T> {
        let (answer, sent_at) = race(&mut self, running).await;
        // An origin that lost did nothing wrong, so it may be queried again.
        running.retain(|loser| {
            let is_overtaken = loser.sent_at < sent_at;
            if is_overtaken {
                loser.origin.overtaken(loser.sent_at.elapsed());
                self.failover.record_overtaken(&loser.origin);
            } else {
                loser.origin.kept_waiting(loser.sent_at.elapsed());
            }
            self.failover.put_back(Arc::clone(&loser.origin));
            is_overtaken
        });
        answer
    }
}

impl<'a, T, F: FnMut(Permit) -> OriginRequest<'a, T>> Contest for OriginRace<'_, F> {
    type Attempt = OriginRequest<'a, T>;
    /// The answer, and when its request was sent.
    type Output = (Answer<T>, Instant);

    async fn next_attempt(&mut self, running: usize) -> Result<Self::Attempt, Self::Output> {
        while running < self.max_running && self.failover.may_hedge() {
            let is_allowed = tokio::select! {
                biased;
                () = sleep_until(self.failover_at) => {
                    self.failover_at = Instant::now() + self.pool.fetch().head_timeout.duration();
                    true
                }
                () = hedge_is_due(self.hedge, self.pool) => self.pool.may_hedge(),
            };
            self.hedge = None;
            if is_allowed && let Some(permit) = self.failover.spare() {
                return Ok((self.send)(permit));
            }
        }
        pending().await
    }

    fn judge(
        &mut self,
        request: Self::Attempt,
        result: Result<T, AttemptError>,
        others: &[Self::Attempt],
    ) -> Option<Self::Output> {
        let OriginRequest { origin, sent_at, .. } = request;
        if let Some(oldest) = others.first() {
            let is_hedge = oldest.sent_at < sent_at;
            self.pool.metrics().hedge(if is_hedge == result.is_ok() { "won" } else { "lost" });
        }
        match result {
            Ok(response) => {
                self.failover.heard_of(&origin);
                Some((Ok(response), sent_at))
            }
            Err(error) if others.is_empty() => Some((Err((origin, error)), sent_at)),
            Err(error) => {
                self.failover.failed(&origin, &error);
                None
            }
        }
    }
}

async fn hedge_is_due(timer: Option<HedgeTimer<'_>>, pool: &Pool) {
    let Some(timer) = timer else { return pending().await };
    // The length may become known during the first wait, and large responses take longer.
    for _ in 0..2 {
        let length = timer.length.or_else(|| Some(timer.hashes?.now()?.length()));
        let Some(delay) = pool.patience_for(length) else { return pending().await };
        sleep_until(timer.started_at + delay).await;
    }
    if let Some(viewer_joined) = timer.viewer_joined {
        viewer_joined.wait().await;
    }
}

impl Task {
    /// Opens a download at the origin of `permit`, or at another one whose head arrives sooner.
    ///
    /// # Cancel safety
    /// Cancel safe: `failover` returns the origins that were queried again.
    pub(super) async fn open(
        &self,
        permit: Permit,
        failover: &mut Failover,
        wanted: Option<ByteRange>,
    ) -> Answer<Download> {
        self.await_head(&mut vec![self.send(permit, wanted.clone())], failover, wanted).await
    }

    /// Creates a request for `wanted`, or for the whole blob.
    pub(super) fn send(
        &self,
        permit: Permit,
        wanted: Option<ByteRange>,
    ) -> OriginRequest<'static, Download> {
        let pool = self.shared.pool.clone();
        let id = self.fill.key.id;
        let hashes = self.proof.get().cloned().flatten();
        OriginRequest::new(permit, |permit| {
            pin_in_place(move || async move {
                Download::open_part(permit, &id, wanted, pool.fetch(), hashes).await
            })
        })
    }

    /// Like [`Self::open`] for a request that exists already.
    ///
    /// # Cancel safety
    /// Cancel safe: unfinished requests stay in `running`.
    pub(super) async fn await_head(
        &self,
        running: &mut Vec<OriginRequest<'static, Download>>,
        failover: &mut Failover,
        wanted: Option<ByteRange>,
    ) -> Answer<Download> {
        let length = wanted.as_ref().map(|it| it.range.end() - it.range.start() + 1);
        let send = |permit: Permit| self.send(permit, wanted.clone());
        let mut race = OriginRace::new(&self.shared.pool, failover, length, send);
        race.max_running = MAX_BLOB_REQUESTS;
        race.hedge = race.hedge.map(|timer| HedgeTimer {
            hashes: self.proof.get().and_then(Option::as_ref),
            viewer_joined: Some(&self.fill.viewer_joined),
            ..timer
        });
        let answer = race.run(running).await;
        running.drain(..).for_each(|overtaken| self.see_out(overtaken));
        answer
    }

    /// Waits in the background for a request that was overtaken, under its own deadline. Otherwise the edge would never
    /// learn that its origin has become silent.
    fn see_out(&self, OriginRequest { origin, response, .. }: OriginRequest<'static, Download>) {
        let shutdown = self.shared.shutdown.clone();
        self.shared.tasks.spawn(async move {
            if let Some(Err(error)) = shutdown.run_until_cancelled(response).await {
                origin.failed(&error);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::FutureExt as _;
    use tokio::time::sleep;
    use wcdn_types::BlobId;

    use super::*;
    use crate::origin::pool::tests::pool;

    #[tokio::test(start_paused = true)]
    async fn silent_origins_are_hedged_up_to_the_limit_and_reported_as_slow() {
        for (max_running, expected_requests) in [(MAX_BLOB_REQUESTS, 2), (usize::MAX, 4)] {
            let pool = pool(&["a", "b", "c", "d"]);
            let ranked = pool.ranked(&BlobId::from_bytes([1; 32]), None);
            let mut failover = Failover::new(pool.clone(), ranked.clone());
            let mut requests = 0;
            // Only the second request gets a response, long after every hedge was due.
            let mut send = |permit| {
                requests += 1;
                let delay = Duration::from_secs(if requests == 2 { 600 } else { 3_600 });
                OriginRequest::new(permit, |_| sleep(delay).map(Ok).boxed())
            };
            let mut running = vec![send(failover.next().unwrap())];
            let mut race = OriginRace::new(&pool, &mut failover, None, send);
            race.max_running = max_running;
            assert!(race.run(&mut running).await.is_ok());
            assert_eq!(requests, expected_requests);
            assert_eq!(failover.tried().to_string(), format!("{}: too slow", ranked[0].name()));
        }
    }
}
