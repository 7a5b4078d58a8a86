//! Failover and request hedging across origins for one part of a quilt.

use std::{sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use tokio::time::{Instant, sleep, sleep_until};
use wcdn_types::Span;

use crate::{
    cache::{
        Cache,
        fill::{
            error::{FillError, Tried},
            failover::Failover,
        },
    },
    config::Fetch,
    entry::quilt_index::QuiltLayout,
    origin::{Origin, Permit, Pool, attempt::AttemptError, quorum::Quorum, speed::Speed},
};

/// The origins to try for one part of a quilt.
///
/// As with blobs, a hedged request goes to a second origin when the first is slower than usual, within the hedging
/// budget.
#[derive(Debug)]
pub(super) struct OriginFailover {
    pool: Pool,
    origins: Failover,
    quilt_length: u64,
    /// Digests of unverifiable responses, and the origins that returned each.
    unverified: Vec<(blake3::Hash, Quorum)>,
}

impl OriginFailover {
    /// Starts failover for a part of a quilt.
    pub(super) fn new(pool: &Pool, cache: &Cache, layout: &QuiltLayout) -> Self {
        let origins = Failover::for_blob(pool, cache, &layout.id, None);
        Self { pool: pool.clone(), origins, quilt_length: layout.length, unverified: Vec::new() }
    }

    /// Returns the timeouts for one request.
    ///
    /// If a column's storage node is silent, an aggregator waits as long as the default `fetch.head_timeout`, and then
    /// decodes the whole quilt. The request must outlast both steps.
    pub(super) fn timeouts(&self) -> Fetch {
        let fetch = self.pool.fetch();
        let usual = fetch.head_timeout.duration();
        let with_fallback = usual * 2 + Speed::ASSUMED.transfer_time(self.quilt_length);
        let limit = fetch.first_byte_timeout.duration().mul_f64(0.9).max(usual);
        let millis = u64::try_from(with_fallback.min(limit).as_millis()).unwrap_or(u64::MAX);
        Fetch { head_timeout: Span::millis(millis), ..fetch.clone() }
    }

    /// Returns the first successful response, and records each failure.
    ///
    /// # Errors
    /// [`FillError::NotFound`] or [`FillError::Blocked`] if enough origins agree; otherwise [`FillError::Exhausted`].
    pub(super) async fn next_response<T, F>(
        &mut self,
        send: impl Fn(Permit) -> F,
    ) -> Result<T, FillError>
    where
        F: Future<Output = Result<T, AttemptError>>,
    {
        let send = &send;
        let begin = |permit: Permit| {
            let (origin, started_at) = (Arc::clone(permit.origin()), Instant::now());
            async move { (origin, started_at, send(permit).await) }
        };
        let head_timeout = self.pool.fetch().head_timeout.duration();
        let hedge_delay = self.pool.patience().unwrap_or(head_timeout).min(head_timeout);
        let (mut requests, mut in_flight, mut may_hedge) =
            (FuturesUnordered::new(), Vec::new(), true);
        let mut failover_at = Instant::now() + head_timeout;
        loop {
            if requests.is_empty() {
                let permit = self.origins.next()?;
                in_flight.push((Arc::clone(permit.origin()), Instant::now()));
                requests.push(begin(permit));
            }
            let is_only_request = requests.len() == 1 && self.origins.may_hedge();
            tokio::select! {
                biased;
                Some((origin, started_at, response)) = requests.next() => {
                    in_flight.retain(|(other, _)| !Arc::ptr_eq(other, &origin));
                    match response {
                        Ok(response) => {
                            self.origins.heard_of(&origin);
                            self.release_hedged_origins(in_flight, started_at);
                            return Ok(response);
                        }
                        Err(error) => self.origins.failed(&origin, &error),
                    }
                }
                () = sleep(hedge_delay), if may_hedge && is_only_request => {
                    may_hedge = false;
                    if self.pool.may_hedge() && let Some(permit) = self.origins.spare() {
                        in_flight.push((Arc::clone(permit.origin()), Instant::now()));
                        requests.push(begin(permit));
                    }
                }
                // The longer timeout must not delay failover from a hung origin, so this needs no hedging budget.
                () = sleep_until(failover_at), if self.origins.may_hedge() => {
                    failover_at = Instant::now() + head_timeout;
                    if let Some(permit) = self.origins.spare() {
                        in_flight.push((Arc::clone(permit.origin()), Instant::now()));
                        requests.push(begin(permit));
                    }
                }
            }
        }
    }

    /// Records the hedge result for abandoned requests, and makes their origins available again.
    fn release_hedged_origins(
        &mut self,
        in_flight: Vec<(Arc<Origin>, Instant)>,
        winner_started_at: Instant,
    ) {
        for (origin, started_at) in in_flight {
            let is_overtaken = started_at < winner_started_at;
            self.pool.metrics().hedge(if is_overtaken { "won" } else { "lost" });
            if is_overtaken {
                origin.overtaken(started_at.elapsed());
            } else {
                origin.kept_waiting(started_at.elapsed());
            }
            self.origins.put_back(origin);
        }
    }

    /// Records that an origin failed partway through its response.
    pub(super) fn record_failure(&mut self, origin: &Arc<Origin>, error: &AttemptError) {
        self.origins.failed(origin, error);
    }

    /// Skips an origin whose response was unusable, which may not be its fault.
    pub(super) fn skip_origin(&mut self, origin: &Origin, error: &AttemptError) {
        self.origins.passed(origin, error);
    }

    /// Makes an origin that has not failed the first choice for the next request.
    pub(super) fn put_back(&mut self, origin: &Arc<Origin>) {
        self.origins.put_back(Arc::clone(origin));
    }

    /// Records a complete response, which shows that earlier failures were the other origins' fault.
    pub(super) fn record_success(&mut self, origin: &Origin) {
        origin.served();
        self.origins.is_served();
    }

    /// Records an unverifiable response, and returns whether a quorum of independent origins agrees on it.
    pub(super) fn reaches_quorum(&mut self, origin: &Origin, digest: blake3::Hash) -> bool {
        let index = self.unverified.iter().position(|(other, _)| *other == digest);
        let n = index.unwrap_or_else(|| {
            self.unverified.push((digest, Quorum::default()));
            self.unverified.len() - 1
        });
        let quorum = &mut self.unverified[n].1;
        quorum.add(origin);
        quorum.suffice(self.origins.witnesses())
    }
}

/// Returns the timeout error for a viewer who waited for `waited`.
pub(super) fn timeout_error(waited: Duration) -> FillError {
    FillError::Slow { waited, tried: Tried::default() }
}
