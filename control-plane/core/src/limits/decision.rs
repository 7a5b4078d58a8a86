//! What a caller is told of its budget.

use std::time::Duration;

use http::{HeaderMap, HeaderName, HeaderValue, header::RETRY_AFTER};
use wcdn_daemon::gcra::Rate;

/// What became of a request, and what is left.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decision {
    /// "key" or "anonymous".
    policy: &'static str,
    /// Requests a minute.
    pub(crate) quota: u32,
    /// Requests that are left now.
    pub left: u64,
    /// Until all of them are there again.
    reset: Duration,
    /// How long to wait, if this one was too many.
    pub wait: Option<Duration>,
}

/// As `draft-ietf-httpapi-ratelimit-headers` has them.
const RATE_LIMIT: HeaderName = HeaderName::from_static("ratelimit");
const RATE_LIMIT_POLICY: HeaderName = HeaderName::from_static("ratelimit-policy");

impl Decision {
    /// By how far what is spent lies ahead of now, in nanoseconds.
    pub(super) fn new(
        policy: &'static str,
        quota: u32,
        rate: Rate,
        ahead: u64,
        wait: Option<Duration>,
    ) -> Self {
        let left = if wait.is_some() { 0 } else { rate.left(ahead) };
        Self { policy, quota, left, reset: Duration::from_nanos(ahead), wait }
    }

    /// Tells it in headers.
    pub fn tell(&self, headers: &mut HeaderMap) {
        let Self { policy, quota, left, .. } = self;
        // Where one was too many: until the next may come, which is what Retry-After says.
        let reset = self.wait.map_or(whole_seconds(self.reset), |wait| whole_seconds(wait).max(1));
        let texts = [
            (RATE_LIMIT_POLICY, format!("\"{policy}\";q={quota};w=60")),
            (RATE_LIMIT, format!("\"{policy}\";r={left};t={reset}")),
        ];
        for (name, text) in texts {
            headers.insert(name, HeaderValue::try_from(text).expect("it is visible ASCII"));
        }
        if let Some(wait) = self.wait {
            headers.insert(RETRY_AFTER, whole_seconds(wait).max(1).into());
        }
    }
}

/// Rounded up: whoever waits so long has waited long enough.
pub fn whole_seconds(time: Duration) -> u64 {
    time.as_secs() + u64::from(time.subsec_nanos() > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratelimit_and_retry_after_headers_agree() {
        let rate = Rate::per_minute(60).unwrap();
        let told = |wait| {
            let mut headers = HeaderMap::new();
            Decision::new("key", 60, rate, 30_000_000_000, wait).tell(&mut headers);
            let text =
                |name: HeaderName| headers.get(name).map(|it| it.to_str().unwrap().to_owned());
            (text(RATE_LIMIT), text(RETRY_AFTER))
        };
        assert_eq!(told(None).1, None);
        let (budget, retry) = told(Some(Duration::from_millis(1_200)));
        assert_eq!((budget.as_deref(), retry.as_deref()), (Some("\"key\";r=0;t=2"), Some("2")));
    }
}
