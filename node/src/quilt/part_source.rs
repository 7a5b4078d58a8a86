//! Failover and request hedging across origins for one part of a quilt.

use std::{sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use tokio::time::{Instant, sleep};
use wcdn_proto::BlobId;

use crate::{
    cache::{
        Cache,
        fill::{
            error::{FillError, Tried},
            failover::Failover,
        },
    },
    origin::{Origin, Permit, Pool, attempt::AttemptError, quorum::Quorum},
};

/// The origins to try for one part of a quilt.
///
/// As with blobs, a hedged request goes to a second origin when the first is slower than usual, within the hedging
/// budget.
#[derive(Debug)]
pub(super) struct PartSource {
    pool: Pool,
    origins: Failover,
    /// Digests of unverifiable responses, and the origins that returned each.
    doubtful: Vec<(blake3::Hash, Quorum)>,
}

impl PartSource {
    /// Starts failover for a part of the blob `id`.
    pub(super) fn new(pool: &Pool, cache: &Cache, id: &BlobId) -> Self {
        let origins = Failover::for_blob(pool, cache, id, None);
        Self { pool: pool.clone(), origins, doubtful: Vec::new() }
    }

    /// Returns the first successful response, and records each failure.
    ///
    /// # Errors
    /// [`FillError::NotFound`] or [`FillError::Blocked`] if enough origins agree; otherwise [`FillError::Exhausted`].
    pub(super) async fn next<T, F>(&mut self, ask: impl Fn(Permit) -> F) -> Result<T, FillError>
    where
        F: Future<Output = Result<T, AttemptError>>,
    {
        let ask = &ask;
        let begin = |permit: Permit| {
            let (origin, begun) = (Arc::clone(permit.origin()), Instant::now());
            async move { (origin, begun, ask(permit).await) }
        };
        let late = self.pool.fetch().head_timeout.duration();
        let patience = self.pool.patience().unwrap_or(late).min(late);
        let (mut asked, mut under_way, mut may_hedge) = (FuturesUnordered::new(), Vec::new(), true);
        loop {
            if asked.is_empty() {
                let permit = self.origins.next()?;
                under_way.push((Arc::clone(permit.origin()), Instant::now()));
                asked.push(begin(permit));
            }
            let is_alone = asked.len() == 1 && self.origins.may_hedge();
            tokio::select! {
                biased;
                Some((origin, begun, answer)) = asked.next() => {
                    under_way.retain(|(other, _)| !Arc::ptr_eq(other, &origin));
                    match answer {
                        Ok(answer) => {
                            self.origins.heard_of(&origin);
                            self.release_hedged(under_way, begun);
                            return Ok(answer);
                        }
                        Err(error) => self.origins.failed(&origin, &error),
                    }
                }
                () = sleep(patience), if may_hedge && is_alone => {
                    may_hedge = false;
                    if self.pool.may_hedge() && let Some(permit) = self.origins.spare() {
                        under_way.push((Arc::clone(permit.origin()), Instant::now()));
                        asked.push(begin(permit));
                    }
                }
            }
        }
    }

    /// Records the hedge result for abandoned requests, and makes their origins available again.
    fn release_hedged(&mut self, under_way: Vec<(Arc<Origin>, Instant)>, won: Instant) {
        for (origin, since) in under_way {
            let is_overtaken = since < won;
            self.pool.metrics().hedge(if is_overtaken { "won" } else { "lost" });
            if is_overtaken {
                origin.overtaken(since.elapsed());
            } else {
                origin.kept_waiting(since.elapsed());
            }
            self.origins.put_back(origin);
        }
    }

    /// Records that an origin failed partway through its response.
    pub(super) fn record_failure(&mut self, origin: &Arc<Origin>, error: &AttemptError) {
        self.origins.failed(origin, error);
    }

    /// Skips an origin whose response was unusable, which may not be its fault.
    pub(super) fn skip(&mut self, origin: &Origin, why: &AttemptError) {
        self.origins.passed(origin, why);
    }

    /// Records a complete response, which shows that earlier failures were the other origins' fault.
    pub(super) fn record_success(&mut self, origin: &Origin) {
        origin.served();
        self.origins.is_served();
    }

    /// Records an unverifiable response, and returns whether a quorum of independent origins agrees on it.
    pub(super) fn reaches_quorum(&mut self, origin: &Origin, digest: blake3::Hash) -> bool {
        let known = self.doubtful.iter().position(|(other, _)| *other == digest);
        let n = known.unwrap_or_else(|| {
            self.doubtful.push((digest, Quorum::default()));
            self.doubtful.len() - 1
        });
        let by = &mut self.doubtful[n].1;
        by.add(origin);
        by.suffice(self.origins.witnesses())
    }
}

/// Returns the timeout error for a viewer who waited for `waited`.
pub(super) fn timeout_error(waited: Duration) -> FillError {
    FillError::Slow { waited, tried: Tried::default() }
}
