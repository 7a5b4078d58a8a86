//! Classification of webhook responses, and the retry policy.

use std::time::Duration;

use http::StatusCode;
use wcdn_proto::Jitter;
use wcdn_store::webhooks::{
    deliveries::DeliveryOutcome,
    model::{AttemptRecord, Webhook},
};

use super::{OutboundResponse, SendError};

/// Backoff after each failed attempt: about three days in total.
const BACKOFF_SCHEDULE: [Duration; 9] = [
    Duration::from_secs(5),
    Duration::from_secs(5 * 60),
    Duration::from_secs(30 * 60),
    Duration::from_secs(2 * HOUR_S),
    Duration::from_secs(5 * HOUR_S),
    Duration::from_secs(10 * HOUR_S),
    Duration::from_secs(14 * HOUR_S),
    Duration::from_secs(20 * HOUR_S),
    Duration::from_secs(20 * HOUR_S),
];

const HOUR_S: u64 = 3_600;

/// Upper limit on a receiver's `Retry-After`.
const MAX_RETRY_AFTER: Duration = Duration::from_secs(24 * HOUR_S);

/// A webhook that has failed continuously for this long is disabled.
const DISABLE_AFTER_FAILING_MS: u64 = 3 * 24 * HOUR_S * 1_000;

/// Builds the record of a delivery attempt.
pub(super) fn build_attempt_record(
    at_ms: u64,
    result: &Result<OutboundResponse, SendError>,
) -> AttemptRecord {
    let response = match result {
        Ok(response) => response,
        Err(error) => {
            return AttemptRecord { at_ms, problem: error.to_string(), ..AttemptRecord::default() };
        }
    };
    let status = response.status;
    let problem = match &response.location {
        _ if status.is_success() => String::new(),
        Some(location) if status.is_redirection() => {
            format!(
                "the endpoint returned {status} with a redirect to {location}; redirects are not followed"
            )
        }
        _ => format!("the endpoint returned {status}; expected a 2xx status"),
    };
    AttemptRecord {
        at_ms,
        duration_ms: u32::try_from(response.latency.as_millis()).unwrap_or(u32::MAX),
        status: status.as_u16(),
        response_body: response.body.clone(),
        problem,
    }
}

/// Decides the next step for a delivery after `prior_attempts` attempts. `jitter` is a random value from 0 to 1 that
/// varies the backoff, so that deliveries that failed together are not retried together.
pub(super) fn retry_decision(
    attempt: &AttemptRecord,
    prior_attempts: u32,
    response: Option<&OutboundResponse>,
    jitter: f64,
) -> DeliveryOutcome {
    if attempt.problem.is_empty() {
        return DeliveryOutcome::Delivered;
    }
    let backoff = usize::try_from(prior_attempts)
        .ok()
        .and_then(|prior_attempts| BACKOFF_SCHEDULE.get(prior_attempts));
    match backoff {
        Some(backoff) if attempt.status != StatusCode::GONE.as_u16() => {
            let backoff = Jitter::Tenth
                .scale(*backoff, jitter)
                .max(requested_delay(response).unwrap_or_default());
            DeliveryOutcome::Retry { at_ms: attempt.at_ms.saturating_add(millis(backoff)) }
        }
        _ => DeliveryOutcome::Failed,
    }
}

/// Returns the capped `Retry-After` delay of a 429 or 503 response.
pub(super) fn requested_delay(response: Option<&OutboundResponse>) -> Option<Duration> {
    let busy = [StatusCode::TOO_MANY_REQUESTS, StatusCode::SERVICE_UNAVAILABLE];
    let response = response.filter(|response| busy.contains(&response.status))?;
    response.retry_after.map(|wait| wait.min(MAX_RETRY_AFTER))
}

/// Returns the reason to disable the webhook after these attempts, if there is one.
pub(super) fn disable_reason(
    webhook: &Webhook,
    attempts: &[AttemptRecord],
    now_ms: u64,
) -> Option<String> {
    if attempts.iter().any(|attempt| attempt.status == StatusCode::GONE.as_u16()) {
        return Some("the endpoint returned 410 Gone".to_owned());
    }
    let last = attempts.last()?;
    let all_failed = attempts.iter().all(|attempt| !attempt.problem.is_empty());
    let since = Some(webhook.failing_since_ms).filter(|since| *since > 0)?;
    let should_disable = all_failed && now_ms.saturating_sub(since) >= DISABLE_AFTER_FAILING_MS;
    should_disable
        .then(|| format!("every delivery failed for three days; last error: {}", last.problem))
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(status: u16, retry_after: Option<u64>) -> OutboundResponse {
        OutboundResponse {
            status: StatusCode::from_u16(status).unwrap(),
            body: "nonsense".to_owned(),
            latency: Duration::from_millis(7),
            retry_after: retry_after.map(Duration::from_secs),
            location: None,
        }
    }

    fn judged(status: u16, before: u32, retry_after: Option<u64>) -> DeliveryOutcome {
        let answer = answer(status, retry_after);
        let tried = build_attempt_record(1_000, &Ok(answer.clone()));
        retry_decision(&tried, before, Some(&answer), 0.5)
    }

    #[test]
    fn only_a_status_of_success_counts_whatever_the_body_says() {
        for status in [200, 201, 204, 299] {
            assert_eq!(judged(status, 0, None), DeliveryOutcome::Delivered, "{status}");
        }
        for status in [301, 302, 400, 404, 500, 503] {
            assert_eq!(
                judged(status, 0, None),
                DeliveryOutcome::Retry { at_ms: 6_000 },
                "{status}"
            );
        }
        assert_eq!(judged(410, 0, None), DeliveryOutcome::Failed);
    }

    #[test]
    fn a_message_is_tried_for_three_days() {
        let (mut waited_ms, mut tries) = (0, 0);
        while let DeliveryOutcome::Retry { at_ms } = judged(500, tries, None) {
            waited_ms += at_ms - 1_000;
            tries += 1;
        }
        let hours = waited_ms / 1_000 / HOUR_S;
        assert_eq!((tries, hours), (9, 71));
    }

    #[test]
    fn retry_after_is_respected() {
        assert_eq!(judged(429, 0, Some(60)), DeliveryOutcome::Retry { at_ms: 61_000 });
        assert_eq!(judged(503, 0, Some(1)), DeliveryOutcome::Retry { at_ms: 6_000 });
        assert_eq!(
            judged(500, 0, Some(60)),
            DeliveryOutcome::Retry { at_ms: 6_000 },
            "it does not say so"
        );
        let long = answer(429, Some(u64::MAX));
        assert_eq!(requested_delay(Some(&long)), Some(MAX_RETRY_AFTER));
        assert_eq!(requested_delay(Some(&answer(200, Some(5)))), None);
    }
}
