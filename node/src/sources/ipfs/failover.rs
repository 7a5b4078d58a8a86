//! Failover between gateways for one block, and the combined result of their responses.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_types::BlobId;

use super::{
    error::{GatewayFailures, IpfsError},
    gateway::record_failure,
};
use crate::origin::{
    Need, Origin, Permit,
    attempt::AttemptError,
    outlier_detection::Verdict,
    quorum::{self, Quorum},
};

/// The gateways that failed, were too slow or sent the blocks of one body, for its trace. Clones share the log.
#[derive(Debug, Clone, Default)]
pub(super) struct GatewayLog(Arc<Mutex<Vec<String>>>);

/// Maximum entries of a [`GatewayLog`].
const MAX_LOG_ENTRIES: usize = 8;

impl GatewayLog {
    /// Adds an entry, unless an earlier block had the same one.
    pub(super) fn add(&self, entry: String) {
        let mut entries = self.0.lock();
        if entries.len() < MAX_LOG_ENTRIES && !entries.contains(&entry) {
            entries.push(entry);
        }
    }

    pub(super) fn describe(&self) -> String {
        self.0.lock().join("; ")
    }
}

/// Failover state for one block: the gateways from best to worst, and their responses.
///
/// "Not found" and "blocked" need two gateways to agree, if there are two, because one may simply have failed to find
/// the block.
pub(super) struct GatewayFailover {
    id: BlobId,
    untried: Vec<Arc<Origin>>,
    /// Gateways with a request in flight, and its start time.
    in_flight: Vec<(Arc<Origin>, Instant)>,
    quorum_size: usize,
    absent: Quorum,
    blocked: Quorum,
    is_not_found: bool,
    /// Failures that count against a gateway only if another one serves the block.
    suspected_faults: Vec<(Arc<Origin>, Verdict)>,
    failures: GatewayFailures,
}

impl GatewayFailover {
    /// Starts failover for the block with cache ID `id`.
    pub(super) fn new(id: BlobId, ranked: Vec<Arc<Origin>>) -> Self {
        Self {
            id,
            quorum_size: quorum::needed(&ranked),
            untried: ranked,
            in_flight: Vec::new(),
            absent: Quorum::default(),
            blocked: Quorum::default(),
            is_not_found: false,
            suspected_faults: Vec::new(),
            failures: GatewayFailures::default(),
        }
    }

    /// Returns a permit for the next gateway with spare capacity. Gateways that failed recently are still tried last,
    /// because there may be only two or three.
    pub(super) fn next_gateway(&mut self) -> Option<Permit> {
        let mut candidates = self.untried.iter().enumerate();
        let next = candidates.find_map(|(n, origin)| Some((n, origin.acquire(Need::Hedge).ok()?)));
        if let Some((n, permit)) = next {
            self.in_flight.push((self.untried.remove(n), Instant::now()));
            return Some(permit);
        }
        while !self.untried.is_empty() {
            let origin = self.untried.remove(0);
            match origin.acquire(Need::LastResort) {
                Ok(permit) => {
                    self.in_flight.push((origin, Instant::now()));
                    return Some(permit);
                }
                Err(reason) => self.failures.add_skipped(&origin, reason),
            }
        }
        None
    }

    /// Records the gateway that served the block. Gateways still in flight count as slow, and earlier failures now
    /// count as faults.
    pub(super) fn record_success(&mut self, winner: &Arc<Origin>, log: &GatewayLog) {
        for (gateway, error) in &self.failures.tried {
            log.add(format!("{gateway}: {error}"));
        }
        for (earlier, _) in
            self.in_flight.iter().take_while(|(other, _)| !Arc::ptr_eq(other, winner))
        {
            log.add(format!("{}: too slow", earlier.name()));
        }
        log.add(format!("read from {}", winner.name()));
        winner.served();
        for (other, started_at) in
            self.in_flight.drain(..).filter(|(other, _)| !Arc::ptr_eq(other, winner))
        {
            other.overtaken(started_at.elapsed());
        }
        self.suspected_faults.drain(..).for_each(|(origin, verdict)| origin.was_at_fault(verdict));
    }

    /// Records a failed or invalid response.
    ///
    /// # Errors
    /// [`IpfsError::NotFound`] or [`IpfsError::Blocked`], once enough gateways agree.
    pub(super) fn record_failure(
        &mut self,
        origin: &Arc<Origin>,
        error: &AttemptError,
    ) -> Result<(), IpfsError> {
        self.in_flight.retain(|(gateway, _)| !Arc::ptr_eq(gateway, origin));
        self.failures.add_failure(origin, error);
        if record_failure(origin, &self.id, error) {
            self.suspected_faults.push((Arc::clone(origin), error.verdict()));
        }
        if let AttemptError::Refused(refusal) = error {
            self.is_not_found |= refusal.is_not_found();
            if refusal.is_not_found() || refusal.is_blocked() {
                self.absent.add(origin);
            }
            if refusal.is_blocked() {
                self.blocked.add(origin);
            }
        }
        if self.blocked.suffice(self.quorum_size) {
            return Err(IpfsError::Blocked);
        }
        match self.is_not_found && self.absent.suffice(self.quorum_size) {
            true => Err(IpfsError::NotFound),
            false => Ok(()),
        }
    }

    /// Returns the error for when no gateway is left to try.
    pub(super) fn exhausted_error(&mut self) -> IpfsError {
        IpfsError::Exhausted(std::mem::take(&mut self.failures))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use wcdn_walrus::AggregatorError;

    use super::*;
    use crate::origin::pool::tests::origins;

    const ID: BlobId = BlobId::from_bytes([1; 32]);

    fn course(urls: &[&str]) -> (GatewayFailover, Vec<Arc<Origin>>) {
        let origins = origins(urls);
        (GatewayFailover::new(ID, origins.clone()), origins)
    }

    fn says(error: AggregatorError) -> AttemptError {
        AttemptError::Refused(error)
    }

    #[tokio::test]
    async fn not_found_needs_two_gateways_unless_only_one_is_configured() {
        let (mut course, origins) = course(&["http://a.test", "http://b.test", "http://c.test"]);
        let absent = says(AggregatorError::BlobNotFound);
        assert!(course.record_failure(&origins[0], &absent).is_ok());
        assert!(course.record_failure(&origins[1], &AttemptError::Silent(Duration::ZERO)).is_ok());
        let withheld = says(AggregatorError::Blocked);
        assert!(matches!(course.record_failure(&origins[2], &withheld), Err(IpfsError::NotFound)));
        let (mut course, origins) = self::course(&["http://a.test"]);
        assert!(matches!(course.record_failure(&origins[0], &withheld), Err(IpfsError::Blocked)));
    }

    #[tokio::test]
    async fn gateways_are_tried_in_order_and_reported_at_the_end() {
        let (mut course, _) = course(&["http://a.test", "http://b.test"]);
        for _ in 0..2 {
            let permit = course.next_gateway().unwrap();
            let busy = says(AggregatorError::TooManyRequests { retry_after: None });
            assert!(course.record_failure(permit.origin(), &busy).is_ok());
        }
        assert!(course.next_gateway().is_none());
        let IpfsError::Exhausted(refusals) = course.exhausted_error() else {
            panic!("both are busy")
        };
        assert_eq!(
            (refusals.tried.len(), refusals.is_busy, refusals.has_timeout),
            (2, true, false)
        );
    }

    #[tokio::test]
    async fn miss_is_a_fault_only_if_another_gateway_has_the_content() {
        let (mut course, origins) = course(&["http://a.test", "http://b.test"]);
        let is_passing = |origin: &Arc<Origin>| origin.acquire(Need::Hedge).is_ok();
        let late = AttemptError::Silent(Duration::from_secs(1));
        assert!(course.record_failure(&origins[0], &late).is_ok());
        assert!(is_passing(&origins[0]));
        course.record_success(&origins[1], &GatewayLog::default());
        assert!(!is_passing(&origins[0]));
    }

    #[tokio::test]
    async fn the_log_names_each_slow_or_failed_gateway_once() {
        let log = GatewayLog::default();
        let error = AttemptError::Silent(Duration::from_secs(1));
        for _ in 0..2 {
            let (mut course, origins) =
                course(&["http://a.test", "http://b.test", "http://c.test", "http://d.test"]);
            let _permits: Vec<_> = origins.iter().map(|_| course.next_gateway().unwrap()).collect();
            course.record_failure(&origins[0], &error).unwrap();
            course.record_success(&origins[2], &log);
        }
        assert_eq!(log.describe(), format!("o-0: {error}; o-1: too slow; read from o-2"));
    }
}
