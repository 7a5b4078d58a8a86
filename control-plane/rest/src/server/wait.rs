//! The limit on the `?wait` parameter.

use std::time::Duration;

use wcdn_proto::Span;

/// The longest that a request may wait.
const MAX_WAIT: Duration = Duration::from_secs(25);

/// The part of `limits.call_timeout` that is reserved for sending the response.
const RESPONSE_TIME_RESERVE: Duration = Duration::from_secs(1);

/// Limits the requested wait, so that the response is sent before the call times out.
pub(crate) fn capped_wait(requested: Option<Span>, call_timeout: Span) -> Duration {
    let max = call_timeout.duration().saturating_sub(RESPONSE_TIME_RESERVE).min(MAX_WAIT);
    requested.map_or(Duration::ZERO, Span::duration).min(max)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_ends_before_the_call_times_out() {
        let of = |wait, call_timeout| capped_wait(Some(Span::secs(wait)), Span::secs(call_timeout));
        assert_eq!(of(2, 30), Duration::from_secs(2));
        assert_eq!(of(60, 30), Duration::from_secs(25));
        assert_eq!(of(60, 10), Duration::from_secs(9));
        assert_eq!(of(60, 1), Duration::ZERO);
        assert_eq!(capped_wait(None, Span::secs(30)), Duration::ZERO);
    }
}
