//! Failover and request hedging across origins for one part of a quilt.

use std::{sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use wcdn_types::{OriginName, Span};

use crate::{
    cache::{
        Cache,
        fill::{
            error::{FillError, Tried},
            failover::Failover,
            hedge::OriginRace,
            origin_request::OriginRequest,
        },
    },
    config::Fetch,
    entry::quilt_index::QuiltLayout,
    origin::{Origin, Permit, Pool, attempt::AttemptError, speed::Speed},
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
    /// The origin whose response was accepted.
    served_by: Option<OriginName>,
}

impl OriginFailover {
    /// Starts failover for a part of a quilt.
    pub(super) fn new(pool: &Pool, cache: &Cache, layout: &QuiltLayout) -> Self {
        let origins = Failover::for_blob(pool, cache, &layout.id, None);
        Self { pool: pool.clone(), origins, quilt_length: layout.length, served_by: None }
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
    pub(super) async fn next_response<'a, T, F>(
        &mut self,
        send: impl Fn(Permit) -> F,
    ) -> Result<T, FillError>
    where
        F: Future<Output = Result<T, AttemptError>> + Send + 'a,
    {
        let send = |permit: Permit| OriginRequest::new(permit, |permit| send(permit).boxed());
        loop {
            let mut running = vec![send(self.origins.next()?)];
            let race = OriginRace::new(&self.pool, &mut self.origins, None, &send);
            match race.run(&mut running).await {
                Ok(response) => return Ok(response),
                Err((origin, error)) => self.origins.failed(&origin, &error),
            }
        }
    }

    /// Records that an origin failed partway through its response.
    pub(super) fn record_failure(&mut self, origin: &Arc<Origin>, error: &AttemptError) {
        self.origins.failed(origin, error);
    }

    /// Skips an origin whose bytes failed verification, which may be due to the quilt's layout. This uses up no try, so that
    /// one honest origin is enough.
    pub(super) fn skip_origin(&mut self, origin: &Arc<Origin>) {
        self.origins.heard_of(origin);
        self.origins.lied(origin);
    }

    /// Makes an origin that has not failed the first choice for the next request.
    pub(super) fn put_back(&mut self, origin: &Arc<Origin>) {
        self.origins.put_back(Arc::clone(origin));
    }

    /// Records a complete response, which shows that earlier failures were the other origins' fault.
    pub(super) fn record_success(&mut self, origin: &Origin) {
        origin.served();
        self.origins.is_served();
        self.served_by = Some(origin.name().clone());
    }

    /// Lists the origins that failed or were too slow, and the one that sent the part.
    pub(super) fn describe(&self) -> String {
        let tried = self.origins.tried();
        self.served_by
            .as_ref()
            .map_or_else(|| tried.to_string(), |origin| tried.then_read_from(origin))
    }
}

/// Returns the timeout error for a viewer who waited for `waited`.
pub(super) fn timeout_error(waited: Duration) -> FillError {
    FillError::Slow { waited, tried: Tried::default() }
}
