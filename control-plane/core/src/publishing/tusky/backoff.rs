//! Backoff for unresponsive Tusky endpoints. All uploads to such an endpoint are postponed together.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_proto::OriginName;
use wcdn_store::{
    now_ms,
    publishing::{blob_key::BlobKey, pending::PendingBlob},
};

use crate::publishing::{
    PublishingLeader,
    classify::ClassifiedFailure,
    plan::PublishJob,
    publish::{PublishFailure, RetrySchedule},
    worker::MIN_PUBLISH_ATTEMPTS,
};

/// Backoff state, by name, of the endpoints that have failed since their last success.
#[derive(Debug, Default)]
pub(super) struct EndpointBackoffs(Mutex<HashMap<String, EndpointBackoff>>);

#[derive(Debug, Clone)]
struct EndpointBackoff {
    until: Instant,
    delay: Duration,
    /// Human-readable cause.
    reason: String,
}

/// Initial backoff. It doubles after each failure, up to `MAX_BACKOFF`.
const INITIAL_BACKOFF: Duration = Duration::from_secs(10);
const MAX_BACKOFF: Duration = Duration::from_secs(300);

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
        let mut backoffs = self.0.lock();
        let before = backoffs.get(name.as_str());
        // Concurrent requests fail together; count them as one failure.
        let is_active = before.is_some_and(|backoff| now < backoff.until);
        if is_active || !ENDPOINT_FAILURE_REASONS.contains(&failure.reason) {
            return;
        }
        let delay = before.map_or(INITIAL_BACKOFF, |backoff| (backoff.delay * 2).min(MAX_BACKOFF));
        let reason = format!("{name} {}", failure.description);
        backoffs.insert(name.to_string(), EndpointBackoff { until: now + delay, delay, reason });
    }

    fn active_backoff(&self, backend: &str, now: Instant) -> Option<EndpointBackoff> {
        self.0.lock().get(backend).filter(|backoff| now < backoff.until).cloned()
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
        for (EndpointBackoff { until, reason, .. }, blobs) in waiting.into_values() {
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
            self.retry_forever("postpone", postponing).await;
        }
        others
    }
}

#[cfg(test)]
mod tests {
    use wcdn_tusky::TuskyError;

    use super::*;

    #[test]
    fn an_endpoint_that_is_silent_rests_ever_longer_until_it_answers() {
        let (rests, name) = (EndpointBackoffs::default(), "tusky".parse::<OriginName>().unwrap());
        let silent =
            ClassifiedFailure::from_tusky_error(&TuskyError::Silent { waited: INITIAL_BACKOFF });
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
        assert_eq!(rests.active_backoff("tusky", now).unwrap().delay, INITIAL_BACKOFF);
    }

    #[test]
    fn what_is_wrong_with_one_file_or_the_account_is_no_reason_to_rest() {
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
