//! Backoff for unresponsive Tusky endpoints. All uploads to such an endpoint are postponed together.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_proto::{Backoff, Breaker, BreakerPolicy, OriginName};
use wcdn_store::{
    now_ms,
    publishing::{blob_key::BlobKey, pending::PendingBlob},
};

use crate::{
    jobs::RetryForever as _,
    publishing::{
        PublishingLeader,
        classify::ClassifiedFailure,
        plan::PublishJob,
        publish::{PublishFailure, RetrySchedule},
        worker::MIN_PUBLISH_ATTEMPTS,
    },
};

/// The breaker and the failure cause, by name, of the endpoints that have failed since their last success.
#[derive(Debug, Default)]
pub(super) struct EndpointBackoffs(Mutex<HashMap<String, (Breaker<Instant>, String)>>);

#[derive(Debug)]
struct EndpointBackoff {
    until: Instant,
    /// Human-readable cause.
    reason: String,
}

const POLICY: BreakerPolicy =
    BreakerPolicy::new(Backoff::new(Duration::from_secs(10), Duration::from_secs(300)));

/// Failure reasons that affect a whole endpoint rather than one file.
const ENDPOINT_FAILURE_REASONS: [&str; 4] = ["silent", "unreachable", "broken", "failing"];

impl EndpointBackoffs {
    pub(super) fn record_success(&self, name: &OriginName) {
        self.0.lock().remove(name.as_str());
    }

    pub(super) fn record_failure(
        &self,
        name: &OriginName,
        failure: &ClassifiedFailure,
        now: Instant,
    ) {
        if !ENDPOINT_FAILURE_REASONS.contains(&failure.reason) {
            return;
        }
        let mut backoffs = self.0.lock();
        let (breaker, reason) = backoffs.entry(name.to_string()).or_default();
        if breaker.record_failure(&POLICY, now) {
            *reason = format!("{name} {}", failure.description);
        }
    }

    fn active_backoff(&self, backend: &str, now: Instant) -> Option<EndpointBackoff> {
        let backoffs = self.0.lock();
        let (breaker, reason) = backoffs.get(backend)?;
        Some(EndpointBackoff { until: breaker.open_until(now)?, reason: reason.clone() })
    }
}

impl PublishingLeader {
    /// Returns whether the job's endpoint is in backoff.
    pub(in crate::publishing) fn is_backing_off(&self, job: &PublishJob) -> bool {
        let PublishJob::Tusky(blob) = job else { return false };
        self.tusky_state.backoffs.active_backoff(&blob.backend, Instant::now()).is_some()
    }

    /// Returns the due blobs whose endpoints are not in backoff. The others are postponed until the backoff ends, or
    /// given up if they are too old.
    pub(in crate::publishing) async fn postpone_backed_off(
        &self,
        due: Vec<PendingBlob>,
        in_flight: &BTreeSet<BlobKey>,
    ) -> Vec<PendingBlob> {
        let (now, mut others) = (Instant::now(), Vec::new());
        let mut waiting: BTreeMap<String, (EndpointBackoff, Vec<PendingBlob>)> = BTreeMap::new();
        for blob in due {
            match self.tusky_state.backoffs.active_backoff(&blob.backend, now) {
                Some(backoff) if !in_flight.contains(&blob.id) => {
                    let backend = blob.backend.clone();
                    waiting.entry(backend).or_insert_with(|| (backoff, Vec::new())).1.push(blob);
                }
                _ => others.push(blob),
            }
        }
        let (now_ms, give_up_after) = (now_ms(), self.shared.config.give_up_after.duration());
        let is_old = |blob: &PendingBlob| {
            Duration::from_millis(now_ms.saturating_sub(blob.received_at_ms)) >= give_up_after
        };
        for (EndpointBackoff { until, reason }, blobs) in waiting.into_values() {
            let (old, young): (Vec<_>, Vec<_>) = blobs.into_iter().partition(is_old);
            for blob in old {
                // Count this as if the attempts had been made.
                let (problem, retry, attempts_made) =
                    (reason.clone(), RetrySchedule::LongBackoff, MIN_PUBLISH_ATTEMPTS);
                let failure =
                    PublishFailure { problem, retry, needs_operator: false, attempts_made };
                self.retry_or_give_up(&blob.id.blob(), &[&blob], &failure).await;
            }
            let ids: Vec<BlobKey> = young.iter().map(|blob| blob.id).collect();
            if ids.is_empty() {
                continue;
            }
            let delay_ms = u64::try_from((until - now).as_millis()).unwrap_or(u64::MAX);
            let next_at_ms = now_ms.saturating_add(delay_ms);
            let postponing =
                || self.store().postpone_blobs(self.fence, &ids, &reason, false, next_at_ms);
            self.store().retry_forever("postpone", postponing).await;
        }
        others
    }
}

#[cfg(test)]
mod tests {
    use wcdn_tusky::TuskyError;

    use super::*;

    #[test]
    fn unresponsive_endpoint_backs_off_exponentially_until_a_success() {
        let (rests, name) = (EndpointBackoffs::default(), "tusky".parse::<OriginName>().unwrap());
        let silent = ClassifiedFailure::from_tusky_error(&TuskyError::Silent {
            waited: Duration::from_secs(10),
        });
        let mut now = Instant::now();
        for seconds in [10, 20, 40, 80, 160, 300, 300] {
            for _ in 0..4 {
                rests.record_failure(&name, &silent, now);
            }
            let rest = rests.active_backoff("tusky", now).unwrap();
            assert_eq!(rest.until - now, Duration::from_secs(seconds));
            assert_eq!(rest.reason, "tusky did not respond within 10 s");
            now = rest.until;
            assert!(rests.active_backoff("tusky", now).is_none());
        }
        rests.record_success(&name);
        rests.record_failure(&name, &silent, now);
        assert_eq!(
            rests.active_backoff("tusky", now).unwrap().until - now,
            Duration::from_secs(10)
        );
    }

    #[test]
    fn file_or_account_errors_do_not_trigger_backoff() {
        let (rests, name) = (EndpointBackoffs::default(), "tusky".parse::<OriginName>().unwrap());
        for error in [TuskyError::TooLarge, TuskyError::Quota { message: String::new() }] {
            rests.record_failure(
                &name,
                &ClassifiedFailure::from_tusky_error(&error),
                Instant::now(),
            );
            assert!(rests.active_backoff("tusky", Instant::now()).is_none(), "{error:?}");
        }
    }
}
