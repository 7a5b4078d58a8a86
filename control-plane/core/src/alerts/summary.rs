//! The sentence that describes an alert. It is stored with the alert, so the API and every channel show the same one.

use std::time::Duration;

use wcdn_proto::Span;
use wcdn_store::audit::model::AuditAction;

use super::{
    baseline::Baseline,
    metrics::MetricUnit,
    rule::{DetectionMethod, MetricCondition},
    statement::Reading,
};
use crate::sentence::sentence;

/// Suffix for the summary of a flapping alert.
pub(super) const FLAPPING_SUFFIX: &str =
    " The alert is flapping, and will keep firing until the condition has been clear for an hour.";

/// The facts about a breach besides the metric's value.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct BreachContext<'a> {
    /// The source's description of the problem, which says more than its count does.
    pub(super) problem: Option<&'a str>,
    pub(super) baseline: Option<&'a Baseline>,
    pub(super) time_to_breach: Option<Duration>,
}

/// Returns the summary of an alert on a metric.
pub(super) fn metric_summary(
    condition: &MetricCondition,
    subject: &str,
    value: f64,
    context: BreachContext<'_>,
) -> String {
    let MetricCondition { method, metric, group_by, below, threshold, duration } = *condition;
    let is_upper_limit = method == DetectionMethod::Threshold && !below;
    if let Some(problem) = context.problem.filter(|_| is_upper_limit) {
        return sentence(problem);
    }
    let show = |value| metric.unit().format_value(value);
    let direction = if below { "below" } else { "above" };
    // A rule that only tests whether a count is zero has no threshold worth stating.
    let tests_for_zero = metric.unit() == MetricUnit::Count
        && if below { threshold <= 1.0 } else { threshold < 1.0 };
    let comparison = match method {
        DetectionMethod::Threshold if tests_for_zero => String::new(),
        DetectionMethod::Threshold if duration.is_zero() => {
            format!(", {direction} the threshold of {}", show(threshold))
        }
        DetectionMethod::Threshold => {
            let duration = format_duration(duration);
            format!(", {direction} the threshold of {} for {duration}", show(threshold))
        }
        DetectionMethod::Anomaly => {
            let baseline = context.baseline.map_or(0.0, |baseline| baseline.median);
            format!(". The usual value at this hour of the week is {}", show(baseline))
        }
        DetectionMethod::Trend => {
            let time_to_breach = context.time_to_breach.map_or_else(
                || "soon".to_owned(),
                |time_to_breach| format!("in about {}", format_rough_duration(time_to_breach)),
            );
            format!(". It is projected to be {direction} {} {time_to_breach}", show(threshold))
        }
    };
    sentence(&(Reading { metric, group_by, subject, value }.statement() + &comparison))
}

/// Returns the summary of an alert on the number of audit events.
pub(super) fn audit_summary(action: &str, count: f64, window: Duration, latest: &str) -> String {
    if action == AuditAction::PUBLISHER_FAILING.as_str() && !latest.is_empty() {
        return format!(
            "Publisher {latest} repeatedly failed to store files. Its wallet may be empty."
        );
    }
    let events = if count < 2.0 { "event" } else { "events" };
    let window = format_duration(window);
    let latest =
        if latest.is_empty() { String::new() } else { format!(", most recently for {latest}") };
    format!("The audit log recorded {count:.0} {action} {events} in the last {window}{latest}.")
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
    use super::{
        super::{
            defaults::built_in_rules,
            metrics::{AlertMetric, GroupBy},
            rule::RuleCondition,
        },
        *,
    };

    fn built_in(name: &str) -> MetricCondition {
        let rule = built_in_rules().into_iter().find(|rule| rule.name == name).unwrap();
        let RuleCondition::Metric(condition) = rule.condition else { panic!("{name}") };
        condition
    }

    #[test]
    fn built_in_alerts_read_as_sentences() {
        #[rustfmt::skip]
        let cases = [
            ("traffic-cap-reached", "vault acme-media", 1.0, "Vault acme-media has reached its traffic cap."),
            ("traffic-cap-near", "site shop", 1.0, "Site shop has used at least 80% of its traffic cap."),
            ("region-dark", "eu", 0.0, "No edge in region eu is live and receiving traffic."),
            ("node-lost", "eu", 1.0, "1 edge in region eu has stopped responding."),
            ("node-lost", "eu", 2.0, "2 edges in region eu have stopped responding."),
            ("disk-cache-failing", "eu-1", 1.0, "Edge eu-1 has a failing disk cache."),
            ("audit-rewritten", "", 1.0, "Audit log entries have been changed or removed."),
            ("errors", "eu", 12.54, "The error rate in region eu is 12.5%, above the threshold of 5% for 2m."),
            ("uploads-waiting", "", 1_200.0, "1200 uploads are waiting to be stored on Walrus, above the threshold of 1000 for 15m."),
            ("certificate-ends", "", 9.0, "The control plane's TLS certificate expires in 9 days, below the threshold of 14 days."),
            ("disk-full-soon", "eu-1", 71.0, "The disk usage of edge eu-1 is 71%. It is projected to be above 95% in about 5 h."),
            ("traffic-gone", "", 2.0, "The request rate is 2/s. The usual value at this hour of the week is 0/s."),
        ];
        let time_to_breach = Some(Duration::from_secs(5 * 3_600));
        let context = BreachContext { time_to_breach, ..BreachContext::default() };
        for (rule, subject, value, expected) in cases {
            assert_eq!(metric_summary(&built_in(rule), subject, value, context), expected);
        }
        assert_eq!(
            audit_summary("key.refused", 120.0, Duration::from_secs(600), ""),
            "The audit log recorded 120 key.refused events in the last 10m."
        );
    }

    #[test]
    fn every_metric_and_grouping_gives_a_sentence_that_names_its_subject() {
        let template = built_in("errors");
        for &metric in AlertMetric::ALL {
            for &group_by in metric.by().iter().chain(&[GroupBy::Ungrouped]) {
                let subject = if group_by == GroupBy::Ungrouped { "" } else { "vault x1" };
                let condition = MetricCondition { metric, group_by, ..template };
                for value in [0.0, 1.0, 7.0] {
                    let text = metric_summary(&condition, subject, value, BreachContext::default());
                    assert!(text.starts_with(|it: char| it.is_uppercase() || it.is_ascii_digit()));
                    assert!(text.ends_with('.') && !text.contains("  "), "{text}");
                    assert!(text.contains(subject.trim_start_matches("vault")), "{text}");
                }
            }
        }
    }
}
