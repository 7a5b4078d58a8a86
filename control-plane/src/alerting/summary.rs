//! One-line summaries of alerts, as shown in notifications.

use std::time::Duration;

use wcdn_proto::Span;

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
    on: &MetricCondition,
    subject: &str,
    value: f64,
    usual: Option<&Baseline>,
    soon: Option<Duration>,
) -> String {
    let MetricCondition { how, figure, below, bound, time, .. } = *on;
    let show = |value| figure.unit().format_value(value);
    let what = format!("{}: {}", metric_label(figure, subject), show(value));
    let side = if below { "below" } else { "above" };
    match how {
        DetectionMethod::Threshold if time.is_zero() => {
            format!("{what}, {side} the threshold of {}", show(bound))
        }
        DetectionMethod::Threshold => {
            format!("{what}, {side} the threshold of {} for {}", show(bound), format_duration(time))
        }
        DetectionMethod::Anomaly => {
            let usual = usual.map_or(0.0, |usual| usual.median);
            format!("{what}; the usual value at this hour of the week is {}", show(usual))
        }
        DetectionMethod::Trend => {
            let soon = soon.map_or_else(
                || "soon".to_owned(),
                |soon| format!("in about {}", format_rough_duration(soon)),
            );
            format!("{what}, projected to be {side} {} {soon}", show(bound))
        }
    }
}

/// Returns the summary of an alert on the number of audit events.
pub(super) fn audit_summary(action: &str, count: f64, within: Duration, latest: &str) -> String {
    let latest = if latest.is_empty() { String::new() } else { format!("; most recent: {latest}") };
    format!("{action} audit events in the last {}: {count:.0}{latest}", format_duration(within))
}

fn metric_label(figure: AlertMetric, subject: &str) -> String {
    let called = figure.display_name();
    if subject.is_empty() { called.to_owned() } else { format!("{called} ({subject})") }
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
    fn an_alert_says_what_is_wrong_and_by_how_much() {
        let on = MetricCondition {
            how: DetectionMethod::Threshold,
            figure: AlertMetric::ErrorRate,
            by: GroupBy::Region,
            below: false,
            bound: 5.0,
            time: Duration::from_secs(120),
        };
        let told = metric_summary(&on, "eu-west", 12.54, None, None);
        assert_eq!(told, "error rate (eu-west): 12.5%, above the threshold of 5% for 2m");
        let on = MetricCondition {
            how: DetectionMethod::Trend,
            figure: AlertMetric::Disk,
            bound: 95.0,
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
