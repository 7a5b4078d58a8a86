//! Who gives a part of a quilt: one origin after the other, and two at once where the first lets us wait.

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

/// The origins that are asked for one part, until one gives it.
///
/// As for blobs: another is asked as well where the first lets us wait longer than is usual, within the budget for
/// that.
#[derive(Debug)]
pub(super) struct PartSource {
    pool: Pool,
    origins: Failover,
    /// What was given that nothing proves, and by whom.
    doubtful: Vec<(blake3::Hash, Quorum)>,
}

impl PartSource {
    /// Nobody was asked yet for a part of the blob `id`.
    pub(super) fn new(pool: &Pool, cache: &Cache, id: &BlobId) -> Self {
        let origins = Failover::for_blob(pool, cache, id, None);
        Self { pool: pool.clone(), origins, doubtful: Vec::new() }
    }

    /// What the next origin gives that does not fail; who fails is noted.
    ///
    /// # Errors
    /// [`FillError::NotFound`] and [`FillError::Blocked`] where enough origins say so, else
    /// [`FillError::Exhausted`].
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
                            self.let_off(under_way, begun);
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

    /// Whoever was asked and is not waited for any more may be asked again.
    fn let_off(&mut self, under_way: Vec<(Arc<Origin>, Instant)>, won: Instant) {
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

    /// Notes that an origin failed in the middle of its answer.
    pub(super) fn failed(&mut self, origin: &Arc<Origin>, error: &AttemptError) {
        self.origins.failed(origin, error);
    }

    /// Notes that what an origin gave is of no use, which may not be its fault.
    pub(super) fn passed(&mut self, origin: &Origin, why: &AttemptError) {
        self.origins.passed(origin, why);
    }

    /// Notes that an origin gave all that was wanted: so whoever failed did so by its own fault.
    pub(super) fn served(&mut self, origin: &Origin) {
        origin.served();
        self.origins.is_served();
    }

    /// Notes what an origin gives that nothing proves; whether as many independent ones give the same as must.
    pub(super) fn agree(&mut self, origin: &Origin, digest: blake3::Hash) -> bool {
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

/// What a viewer is told who has waited so long.
pub(super) fn slow(waited: Duration) -> FillError {
    FillError::Slow { waited, tried: Tried::default() }
}
