//! Alert rules: a firing condition, and the channels to notify.

use std::time::Duration;

use wcdn_proto::{
    Span,
    pb::admin::v1::{self as admin, RuleKind, Severity},
};
use wcdn_store::audit::model::AuditAction;

use super::metrics::{AlertMetric, GroupBy};
use crate::refusal::Violation;

/// A validated alert rule.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Rule {
    pub(crate) name: String,
    pub(crate) condition: RuleCondition,
    pub(crate) severity: Severity,
    /// Channel names; empty means all channels.
    pub(crate) channels: Vec<String>,
    pub(crate) enabled: bool,
    /// Advice on how to respond to the alert.
    pub(crate) note: String,
}

/// The condition under which a rule fires.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum RuleCondition {
    Metric(MetricCondition),
    /// At least `count` audit log entries with this action within the window.
    AuditEntries {
        action: String,
        count: f64,
        window: Duration,
    },
}

/// A condition on a metric.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct MetricCondition {
    pub(crate) method: DetectionMethod,
    pub(crate) metric: AlertMetric,
    pub(crate) group_by: GroupBy,
    /// Whether the rule fires below the threshold instead of above it.
    pub(crate) below: bool,
    pub(crate) threshold: f64,
    /// Time for which the condition must hold; for a trend, the forecast horizon.
    pub(crate) duration: Duration,
}

/// The way a metric is compared with the threshold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DetectionMethod {
    /// The current value.
    Threshold,
    /// The number of deviations from the baseline for this hour of the week.
    Anomaly,
    /// The value forecast from the current trend.
    Trend,
}

/// Maximum characters in a name and in a note.
const MAX_NAME: usize = 60;
const MAX_NOTE: usize = 500;

/// Maximum channels per rule.
const MAX_CHANNELS_PER_RULE: usize = 50;

/// The maximum duration, and the minimum for a pattern's window or a trend's horizon.
const MAX_CONDITION_DURATION: Duration = Duration::from_secs(30 * 86_400);
const MIN_WINDOW_OR_HORIZON: Duration = Duration::from_secs(60);

/// Returns whether `text` is a valid rule or channel name.
pub(crate) fn is_valid_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=MAX_NAME).contains(&text.len()) && text.bytes().all(is_allowed)
}

impl Rule {
    /// Validates a rule from the API or the store.
    ///
    /// # Errors
    /// All validation failures.
    pub(crate) fn parse(rule: admin::AlertRule) -> Result<Self, Vec<Violation>> {
        let mut problems = RuleViolations::default();
        if !is_valid_name(&rule.name) {
            let shown: String = rule.name.chars().take(MAX_NAME).collect();
            let problem =
                format!("is {shown:?}; use 1 to {MAX_NAME} lowercase letters, digits or hyphens");
            problems.push("name", problem);
        }
        let condition = parse_condition(&rule, &mut problems);
        let invalid_index = rule.channels.iter().position(|name| !is_valid_name(name));
        if let Some(n) = invalid_index
            .or((rule.channels.len() > MAX_CHANNELS_PER_RULE).then_some(MAX_CHANNELS_PER_RULE))
        {
            let problem =
                "is not a valid channel; run `wcdn alerts channels list` to list the channels";
            problems.push(&format!("channels[{n}]"), problem);
        }
        if rule.note.chars().count() > MAX_NOTE || rule.note.contains(char::is_control) {
            problems.push("note", format!("must be one line of at most {MAX_NOTE} characters"));
        }
        let severity = match rule.severity() {
            Severity::Unspecified => Severity::Warning,
            severity => severity,
        };
        let admin::AlertRule { name, channels, enabled, note, .. } = rule;
        match condition.filter(|_| problems.0.is_empty()) {
            Some(condition) => Ok(Self { name, condition, severity, channels, enabled, note }),
            None => Err(problems.0),
        }
    }

    pub(crate) fn to_wire(&self, built_in: bool) -> admin::AlertRule {
        let mut rule = admin::AlertRule {
            name: self.name.clone(),
            severity: self.severity.into(),
            channels: self.channels.clone(),
            enabled: self.enabled,
            note: self.note.clone(),
            built_in,
            ..admin::AlertRule::default()
        };
        match &self.condition {
            RuleCondition::Metric(condition) => {
                let MetricCondition { method, metric, group_by, below, threshold, duration } =
                    condition;
                rule.kind = method.to_wire().into();
                (rule.figure, rule.by) = (metric.name().to_owned(), group_by.as_str().to_owned());
                (rule.below, rule.bound, rule.for_ms) =
                    (*below, *threshold, duration_to_ms(*duration));
            }
            RuleCondition::AuditEntries { action, count, window } => {
                rule.kind = RuleKind::Pattern.into();
                rule.figure.clone_from(action);
                (rule.bound, rule.for_ms) = (*count, duration_to_ms(*window));
            }
        }
        rule
    }
}

impl DetectionMethod {
    fn to_wire(self) -> RuleKind {
        match self {
            Self::Threshold => RuleKind::Threshold,
            Self::Anomaly => RuleKind::Anomaly,
            Self::Trend => RuleKind::Trend,
        }
    }
}

#[derive(Default)]
struct RuleViolations(Vec<Violation>);

impl RuleViolations {
    fn push(&mut self, field: &str, problem: impl Into<String>) {
        self.0.push(Violation { field: format!("rule.{field}"), problem: problem.into() });
    }
}

fn parse_condition(
    rule: &admin::AlertRule,
    problems: &mut RuleViolations,
) -> Option<RuleCondition> {
    let duration = Duration::from_millis(rule.for_ms);
    if duration > MAX_CONDITION_DURATION {
        problems.push("for_ms", format!("is {}; the maximum is 30d", Span::millis(rule.for_ms)));
    }
    if !rule.bound.is_finite() {
        problems.push("bound", "must be a finite number");
    }
    let method = match rule.kind() {
        RuleKind::Threshold => DetectionMethod::Threshold,
        RuleKind::Anomaly => DetectionMethod::Anomaly,
        RuleKind::Trend => DetectionMethod::Trend,
        RuleKind::Pattern => return parse_audit_pattern_condition(rule, duration, problems),
        RuleKind::Unspecified => {
            problems.push("kind", "is required; use threshold, anomaly, trend or pattern");
            return None;
        }
    };
    let Some(metric) = AlertMetric::from_name(&rule.figure) else {
        let shown: String = rule.figure.chars().take(MAX_NAME).collect();
        let problem = format!(
            "is {shown:?}, which is not a known metric; run `wcdn alerts metrics` to list the metrics"
        );
        problems.push("figure", problem);
        return None;
    };
    let group_by = [GroupBy::Ungrouped]
        .iter()
        .chain(metric.by())
        .find(|group_by| group_by.as_str() == rule.by)
        .copied();
    if group_by.is_none() {
        let groupings: Vec<&str> = metric.by().iter().map(|group_by| group_by.as_str()).collect();
        let groupings = if groupings.is_empty() {
            "omit it".to_owned()
        } else {
            format!("use {}", groupings.join(" or "))
        };
        problems.push(
            "by",
            format!("is not a supported grouping for the metric {}; {groupings}", metric.name()),
        );
    }
    if method == DetectionMethod::Anomaly
        && !(metric.has_history() && group_by.is_none_or(|group_by| group_by <= GroupBy::Region))
    {
        problems.push(
            "figure",
            "has no weekly history for an anomaly rule; use a traffic metric, either ungrouped or grouped by \
             region",
        );
    }
    if method == DetectionMethod::Anomaly && rule.bound <= 0.0 {
        problems.push("bound", "must be greater than 0; in an anomaly rule it is the number of deviations from the usual value");
    }
    if method == DetectionMethod::Trend && duration < MIN_WINDOW_OR_HORIZON {
        problems
            .push("for_ms", "must be at least 1m; in a trend rule it is how far ahead to forecast");
    }
    let (below, threshold) = (rule.below, rule.bound);
    Some(RuleCondition::Metric(MetricCondition {
        method,
        metric,
        group_by: group_by?,
        below,
        threshold,
        duration,
    }))
}

fn parse_audit_pattern_condition(
    rule: &admin::AlertRule,
    window: Duration,
    problems: &mut RuleViolations,
) -> Option<RuleCondition> {
    if !AuditAction::ALL.iter().any(|action| action.as_str() == rule.figure) {
        let shown: String = rule.figure.chars().take(MAX_NAME).collect();
        let problem = format!("is {shown:?}, which is not an audit log action such as key.refused");
        problems.push("figure", problem);
    }
    if !rule.by.is_empty() || rule.below {
        problems.push("by", "and \"below\" cannot be used in a pattern rule; omit them");
    }
    if rule.bound < 1.0 {
        problems.push("bound", "must be at least 1; in a pattern rule it is the number of audit log entries that fires the alert");
    }
    if window < MIN_WINDOW_OR_HORIZON {
        problems.push("for_ms", "must be at least 1m; in a pattern rule it is the window in which audit log entries are counted");
    }
    Some(RuleCondition::AuditEntries { action: rule.figure.clone(), count: rule.bound, window })
}

fn duration_to_ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule() -> admin::AlertRule {
        admin::AlertRule {
            name: "errors".to_owned(),
            kind: RuleKind::Threshold.into(),
            figure: "error_rate".to_owned(),
            by: "region".to_owned(),
            bound: 5.0,
            for_ms: 120_000,
            severity: Severity::Critical.into(),
            enabled: true,
            ..admin::AlertRule::default()
        }
    }

    fn fields(rule: admin::AlertRule) -> Vec<String> {
        let problems = Rule::parse(rule).expect_err("it makes no sense");
        problems.into_iter().map(|problem| problem.field).collect()
    }

    #[test]
    fn rule_round_trips() {
        let pattern = admin::AlertRule {
            kind: RuleKind::Pattern.into(),
            figure: "key.refused".to_owned(),
            by: String::new(),
            ..rule()
        };
        for rule in [rule(), pattern] {
            assert_eq!(Rule::parse(rule.clone()).unwrap().to_wire(false), rule);
        }
    }

    #[test]
    fn every_invalid_field_is_reported() {
        let wrong = |change: fn(&mut admin::AlertRule)| {
            let mut rule = rule();
            change(&mut rule);
            fields(rule)
        };
        assert_eq!(wrong(|rule| rule.name = "Errors!".to_owned()), ["rule.name"]);
        assert_eq!(wrong(|rule| rule.kind = 0), ["rule.kind"]);
        assert_eq!(wrong(|rule| rule.figure = "luck".to_owned()), ["rule.figure"]);
        assert_eq!(wrong(|rule| rule.by = "origin".to_owned()), ["rule.by"]);
        assert_eq!(wrong(|rule| rule.bound = f64::NAN), ["rule.bound"]);
        assert_eq!(wrong(|rule| rule.for_ms = u64::MAX), ["rule.for_ms"]);
        assert_eq!(wrong(|rule| rule.note = "two\nlines".to_owned()), ["rule.note"]);
        assert_eq!(wrong(|rule| rule.channels = vec!["?".to_owned()]), ["rule.channels[0]"]);
        let anomaly = admin::AlertRule { kind: RuleKind::Anomaly.into(), ..rule() };
        assert!(Rule::parse(anomaly).is_ok());
        assert_eq!(wrong(|rule| (rule.kind, rule.by) = (2, "node".to_owned())), ["rule.figure"]);
    }
}
