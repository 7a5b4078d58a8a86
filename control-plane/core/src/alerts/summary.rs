//! One-line summaries of alerts, as shown in notifications.

use std::time::Duration;

use wcdn_proto::Span;
use wcdn_store::audit::model::AuditAction;

use super::{
    baseline::Baseline,
    metrics::AlertMetric,
    rule::{DetectionMethod, MetricCondition},
};

/// Suffix for the summary of a flapping alert.
pub(super) const FLAPPING_SUFFIX: &str =
    "; the alert is flapping and will keep firing until the condition has been clear for an hour";

/// Returns the summary of an alert on a metric.
pub(super) fn metric_summary(
    condition: &MetricCondition,
    subject: &str,
    value: f64,
    baseline: Option<&Baseline>,
    time_to_breach: Option<Duration>,
) -> String {
    let MetricCondition { method, metric, below, threshold, duration, .. } = *condition;
    let show = |value| metric.unit().format_value(value);
    let reading = format!("{}: {}", metric_label(metric, subject), show(value));
    let direction = if below { "below" } else { "above" };
    match method {
        DetectionMethod::Threshold if duration.is_zero() => {
            format!("{reading}, {direction} the threshold of {}", show(threshold))
        }
        DetectionMethod::Threshold => {
            format!(
                "{reading}, {direction} the threshold of {} for {}",
                show(threshold),
                format_duration(duration)
            )
        }
        DetectionMethod::Anomaly => {
            let baseline = baseline.map_or(0.0, |baseline| baseline.median);
            format!("{reading}; the usual value at this hour of the week is {}", show(baseline))
        }
        DetectionMethod::Trend => {
            let time_to_breach = time_to_breach.map_or_else(
                || "soon".to_owned(),
                |time_to_breach| format!("in about {}", format_rough_duration(time_to_breach)),
            );
            format!("{reading}, projected to be {direction} {} {time_to_breach}", show(threshold))
        }
    }
}

/// Returns the summary of an alert on the number of audit events.
pub(super) fn audit_summary(action: &str, count: f64, window: Duration, latest: &str) -> String {
    if action == AuditAction::PUBLISHER_FAILING.as_str() && !latest.is_empty() {
        return format!(
            "publisher {latest} repeatedly failed to store files; its wallet may be empty"
        );
    }
    let latest = if latest.is_empty() { String::new() } else { format!("; most recent: {latest}") };
    format!("{action} audit events in the last {}: {count:.0}{latest}", format_duration(window))
}

fn metric_label(metric: AlertMetric, subject: &str) -> String {
    let name = metric.display_name();
    if subject.is_empty() { name.to_owned() } else { format!("{name} ({subject})") }
}

fn format_duration(time: Duration) -> String {
    Span::millis(u64::try_from(time.as_millis()).unwrap_or(u64::MAX)).to_string()
}

fn format_rough_duration(time: Duration) -> String {
    match time.as_secs() / 60 {
        minutes @ ..120 => format!("{minutes} min"),
        minutes @ 120..2_880 => format!("{} h", minutes / 60),
        minutes => format!("{} days", minutes / 1_440),
    }
}

#[cfg(test)]
mod tests {
    use super::{super::metrics::GroupBy, *};

    #[test]
    fn summary_states_the_condition_and_the_value() {
        let on = MetricCondition {
            method: DetectionMethod::Threshold,
            metric: AlertMetric::ErrorRate,
            group_by: GroupBy::Region,
            below: false,
            threshold: 5.0,
            duration: Duration::from_secs(120),
        };
        let told = metric_summary(&on, "eu-west", 12.54, None, None);
        assert_eq!(told, "error rate (eu-west): 12.5%, above the threshold of 5% for 2m");
        let on = MetricCondition {
            method: DetectionMethod::Trend,
            metric: AlertMetric::Disk,
            threshold: 95.0,
            ..on
        };
        let told =
            metric_summary(&on, "eu-west-1", 71.0, None, Some(Duration::from_secs(5 * 3_600)));
        let expected = "disk usage (eu-west-1): 71%, projected to be above 95% in about 5 h";
        assert_eq!(told, expected);
        let told = audit_summary("key.refused", 120.0, Duration::from_secs(600), "");
        assert_eq!(told, "key.refused audit events in the last 10m: 120");
    }
}
