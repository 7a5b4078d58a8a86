//! The `[analytics]` configuration section.

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_proto::Span;

/// Retention of traffic metrics. Monthly usage per vault is kept indefinitely.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Analytics {
    /// Retention of per-minute metrics, and of hourly metrics per vault, key and content.
    pub minutes: Span,
    /// Retention of hourly metrics, and of each vault's daily top lists.
    pub hours: Span,
    /// Retention of daily metrics.
    pub days: Span,
}

impl Default for Analytics {
    fn default() -> Self {
        let days = |count: u64| Span::secs(count * 86_400);
        Self { minutes: days(2), hours: days(90), days: days(730) }
    }
}

impl Analytics {
    pub(crate) fn check(&self, problems: &mut Problems) {
        let day = Span::secs(86_400);
        for (key, span, min, min_source) in [
            ("analytics.minutes", self.minutes, day, "one day"),
            ("analytics.hours", self.hours, self.minutes, "analytics.minutes"),
            ("analytics.days", self.days, self.hours, "analytics.hours"),
        ] {
            if span < min {
                problems.push(key, format!("is {span}; the minimum is {min} ({min_source})"));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn coarser_analytics_need_longer_retention() {
        let told = |spans: [u64; 3]| {
            let ([minutes, hours, days], mut problems) =
                (spans.map(Span::secs), Problems::default());
            Analytics { minutes, hours, days }.check(&mut problems);
            problems.into_result().map_err(|problems| problems.to_string())
        };
        assert_eq!(told([86_400, 86_400, 86_400]), Ok(()));
        let problems = told([60, 30, 10]).unwrap_err();
        for problem in [
            "analytics.minutes is 1m; the minimum is 1d (one day)",
            "analytics.hours is 30s; the minimum is 1m (analytics.minutes)",
            "analytics.days is 10s; the minimum is 30s (analytics.hours)",
        ] {
            assert!(problems.contains(problem), "{problems}");
        }
    }
}
