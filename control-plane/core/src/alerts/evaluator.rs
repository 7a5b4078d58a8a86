//! Evaluates every rule against each of its subjects, and computes the state changes. Pure, except for generating alert
//! IDs.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    time::Duration,
};

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::alerts::model::{AlertChanges, AlertId, ResolvedAlert, RuleAndSubject};

use super::{
    baseline::Baseline,
    metrics::{AlertMetric, GroupBy},
    readings::MetricReadings,
    rule::{DetectionMethod, MetricCondition, Rule, RuleCondition},
    state::{AlertState, AlertTransition, ConditionStatus, NotifiedAmount, ResolveReason},
    summary,
    trend::Trend,
};

/// The state of each rule and subject. It mirrors the store, and is reloaded if the two may differ.
#[derive(Debug, Default)]
pub(crate) struct AlertEvaluator {
    states: BTreeMap<RuleAndSubject, AlertState>,
}

/// The inputs of one evaluation.
#[derive(Debug)]
pub(crate) struct EvaluationInput<'a> {
    pub(crate) rules: &'a [Rule],
    pub(crate) channels: &'a [ChannelFilter],
    pub(crate) silences: &'a [admin::Silence],
    pub(crate) readings: &'a MetricReadings,
    pub(crate) trends: &'a HashMap<(AlertMetric, GroupBy, String), Trend>,
    /// Anomaly baselines by metric and region. An empty region means the whole network.
    pub(crate) baselines: &'a HashMap<(AlertMetric, String), Baseline>,
    /// Matching audit log entries, by rule name.
    pub(crate) audit_matches: &'a HashMap<String, MatchingAuditEntries>,
    pub(crate) now_ms: u64,
}

/// The channel properties that decide which alerts it receives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ChannelFilter {
    pub(crate) name: String,
    /// Minimum severity of the alerts that the channel receives.
    pub(crate) min_severity: admin::Severity,
    pub(crate) enabled: bool,
}

/// The audit log entries that match a pattern rule.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct MatchingAuditEntries {
    pub(crate) count: f64,
    /// Target of the latest entry.
    pub(crate) latest: String,
}

/// The result of one evaluation.
#[derive(Debug)]
pub(crate) struct AlertEvaluationResult {
    /// Changes to store before calling [`AlertEvaluator::commit`].
    pub(crate) changes: AlertChanges,
    new_states: Vec<(RuleAndSubject, AlertState)>,
}

/// The result of checking one rule against one subject.
struct RuleCheckResult {
    status: ConditionStatus,
    value: f64,
    summary: String,
    /// The amount to add, if the summary states one.
    amount: Option<u64>,
}

/// The summary of a shortfall alert whose amount has been added.
const COVERED: &str = "The shortfall is covered, so nothing more needs to be added.";

/// Maximum number of alerts that one rule fires at once. More would only be noise.
const MAX_FIRING_PER_RULE: usize = 100;

/// Time for which a trend must hold before its alert fires or resolves.
const TREND_HOLD_TIME: Duration = Duration::from_secs(600);

impl AlertEvaluator {
    /// Loads the stored states, skipping any that this version cannot parse.
    pub(crate) fn from_stored(stored: Vec<(RuleAndSubject, String)>) -> Self {
        let state = |(key, text): (RuleAndSubject, String)| {
            Some((key, serde_json::from_str::<AlertState>(&text).ok()?))
        };
        Self { states: stored.into_iter().filter_map(state).collect() }
    }

    /// Evaluates all rules. The result takes effect only once it is stored.
    pub(crate) fn evaluate(&self, input: &EvaluationInput<'_>) -> AlertEvaluationResult {
        let mut evaluation =
            AlertEvaluationResult { changes: AlertChanges::default(), new_states: Vec::new() };
        let rules: Vec<&Rule> = input.rules.iter().filter(|rule| rule.enabled).collect();
        for rule in &rules {
            self.evaluate_rule(rule, input, &mut evaluation);
        }
        let names: BTreeSet<&str> = rules.iter().map(|rule| rule.name.as_str()).collect();
        for (key, state) in &self.states {
            if !names.contains(key.rule.as_str()) {
                let resolution =
                    state.alert.clone().map(|id| (id, "the alert rule was deleted or disabled"));
                evaluation.record_change(key.clone(), state, AlertState::default(), resolution);
            }
        }
        evaluation
    }

    /// Applies an evaluation after its changes have been stored.
    pub(super) fn commit(&mut self, evaluation: AlertEvaluationResult) {
        for (key, state) in evaluation.new_states {
            if state == AlertState::default() {
                self.states.remove(&key);
            } else {
                self.states.insert(key, state);
            }
        }
    }

    fn evaluate_rule(
        &self,
        rule: &Rule,
        input: &EvaluationInput<'_>,
        evaluation: &mut AlertEvaluationResult,
    ) {
        let mut observations = check_rule_for_each_subject(rule, input);
        let first = RuleAndSubject { rule: rule.name.clone(), subject: String::new() };
        let tracked = self.states.range(first..).take_while(|(it, _)| it.rule == rule.name);
        let mut firing = 0;
        for (key, state) in tracked {
            firing += usize::from(state.alert.is_some());
            let missing = || RuleCheckResult::without_reading(rule, input.readings);
            observations.entry(key.subject.clone()).or_insert_with(missing);
        }
        for (subject, observation) in observations {
            let key = RuleAndSubject { rule: rule.name.clone(), subject };
            let before = self.states.get(&key).cloned().unwrap_or_default();
            let mut after = before.clone();
            let mut resolution = None;
            let amount = observation.amount;
            let stated = match observation.status {
                // The alert takes time to resolve, during which its old amount would invite a second transfer.
                ConditionStatus::Healthy => before.stated.as_ref().map(|_| COVERED.to_owned()),
                _ => amount.map(|_| observation.summary.clone()),
            };
            match after.observe(observation.status, rule.hold_time(), input.now_ms) {
                Some(AlertTransition::Fires { .. }) if firing >= MAX_FIRING_PER_RULE => continue,
                Some(AlertTransition::Fires { is_flapping }) => {
                    firing += 1;
                    let alert = rule.build_alert(&key, observation, is_flapping, input.now_ms);
                    (after.alert, after.is_untold) = (Some(alert.id.clone()), true);
                    evaluation.changes.fired.push(alert);
                }
                Some(AlertTransition::Resolves(cause)) => {
                    resolution = before.alert.clone().map(|id| (id, cause.description()))
                }
                None => {}
            }
            // An operator may act days after the alert has fired, when prices have changed.
            if let (Some(id), Some(summary)) = (&before.alert, &stated)
                && stated != before.stated
            {
                evaluation.changes.restated.push((id.clone(), summary.clone()));
            }
            after.stated = stated.or(after.stated).filter(|_| after.alert.is_some());
            if let (Some(_), Some(amount)) = (&after.alert, amount) {
                let is_outdated = |it: NotifiedAmount| it.is_outdated(amount, input.now_ms);
                after.is_untold |= after.notified.is_none_or(is_outdated);
            }
            if let (Some(id), true) = (&after.alert, after.is_untold)
                && !input.is_silenced(&key)
            {
                after.is_untold = false;
                after.notified =
                    amount.map(|amount| NotifiedAmount { amount, at_ms: input.now_ms });
                evaluation
                    .changes
                    .channels
                    .push((id.clone(), input.channels_to_notify(rule, &key.subject)));
            }
            evaluation.record_change(key, &before, after, resolution);
        }
    }
}

impl AlertEvaluationResult {
    fn record_change(
        &mut self,
        key: RuleAndSubject,
        before: &AlertState,
        after: AlertState,
        resolution: Option<(String, &'static str)>,
    ) {
        if let Some((id, reason)) = resolution {
            self.changes.resolved.push(ResolvedAlert { id, rule_subject: key.clone(), reason });
        }
        if after == *before {
            return;
        }
        let is_default = after == AlertState::default();
        let text = (!is_default).then(|| serde_json::to_string(&after).expect("it is plain data"));
        self.changes.states.push((key.clone(), text));
        self.new_states.push((key, after));
    }
}

impl EvaluationInput<'_> {
    fn is_silenced(&self, key: &RuleAndSubject) -> bool {
        self.silences.iter().any(|silence| silence_applies(silence, key, self.now_ms))
    }

    /// Returns the channels to notify. An alert about a failing channel goes only to the other channels.
    fn channels_to_notify(&self, rule: &Rule, subject: &str) -> Vec<String> {
        let is_channel_rule = matches!(&rule.condition, RuleCondition::Metric(condition) if condition.group_by == GroupBy::Channel);
        let is_notified = |channel: &&ChannelFilter| {
            let is_named = rule.channels.is_empty() || rule.channels.contains(&channel.name);
            let is_itself = is_channel_rule && channel.name == subject;
            channel.enabled && is_named && channel.min_severity <= rule.severity && !is_itself
        };
        self.channels.iter().filter(is_notified).map(|channel| channel.name.clone()).collect()
    }
}

/// Returns whether a silence is active and matches this rule and subject.
pub(crate) fn silence_applies(silence: &admin::Silence, key: &RuleAndSubject, now_ms: u64) -> bool {
    let matches_filter = |wanted: &str, it: &str| wanted.is_empty() || wanted == it;
    silence.until_ms > now_ms
        && matches_filter(&silence.rule, &key.rule)
        && matches_filter(&silence.subject, &key.subject)
}

impl Rule {
    /// Returns how long the condition must hold before the alert fires or resolves.
    fn hold_time(&self) -> Duration {
        match &self.condition {
            RuleCondition::Metric(MetricCondition { method: DetectionMethod::Trend, .. }) => {
                TREND_HOLD_TIME
            }
            RuleCondition::Metric(condition) => condition.duration,
            RuleCondition::AuditEntries { .. } => Duration::ZERO,
        }
    }

    fn build_alert(
        &self,
        key: &RuleAndSubject,
        observation: RuleCheckResult,
        is_flapping: bool,
        now_ms: u64,
    ) -> admin::Alert {
        let suffix = if is_flapping { summary::FLAPPING_SUFFIX } else { "" };
        admin::Alert {
            id: AlertId::new(now_ms).as_str().to_owned(),
            rule: self.name.clone(),
            subject: key.subject.clone(),
            severity: self.severity.into(),
            summary: observation.summary + suffix,
            value: observation.value,
            began_at_ms: now_ms,
            ..admin::Alert::default()
        }
    }
}

impl RuleCheckResult {
    /// Returns the result for a subject that has no current reading.
    fn without_reading(rule: &Rule, readings: &MetricReadings) -> Self {
        let status = match &rule.condition {
            RuleCondition::Metric(condition) if readings.lists_all_problems(condition.metric) => {
                ConditionStatus::Healthy
            }
            // Unlike `Unknown`, this never resolves the alert.
            RuleCondition::Metric(condition)
                if condition.metric.guards_data()
                    || condition.metric == AlertMetric::JobsFailing =>
            {
                ConditionStatus::WithinMargin
            }
            _ => ConditionStatus::Unknown,
        };
        Self { status, value: 0.0, summary: String::new(), amount: None }
    }
}

impl ResolveReason {
    fn description(self) -> &'static str {
        match self {
            Self::Recovered => "the alert condition is no longer met",
            Self::NoData => "the metric had no data for an hour",
        }
    }
}

/// Checks a rule against each of its subjects.
fn check_rule_for_each_subject(
    rule: &Rule,
    input: &EvaluationInput<'_>,
) -> BTreeMap<String, RuleCheckResult> {
    let condition = match &rule.condition {
        RuleCondition::Metric(condition) => condition,
        RuleCondition::AuditEntries { action, count, window: within } => {
            let Some(entries) = input.audit_matches.get(&rule.name) else { return BTreeMap::new() };
            let status = if entries.count >= *count {
                ConditionStatus::Breached
            } else {
                ConditionStatus::Healthy
            };
            let summary = summary::audit_summary(action, entries.count, *within, &entries.latest);
            let observation =
                RuleCheckResult { status, value: entries.count, summary, amount: None };
            return BTreeMap::from([(String::new(), observation)]);
        }
    };
    let values = input.readings.values(condition.metric, condition.group_by);
    values
        .map(|(subject, value)| {
            (subject.to_owned(), check_metric_condition(condition, subject, value, input))
        })
        .collect()
}

fn check_metric_condition(
    condition: &MetricCondition,
    subject: &str,
    value: f64,
    input: &EvaluationInput<'_>,
) -> RuleCheckResult {
    let (mut baseline, mut time_to_breach) = (None, None);
    let status = match condition.method {
        DetectionMethod::Threshold => compare_to_threshold(
            value,
            condition.below,
            condition.threshold,
            condition.metric.hysteresis_margin(condition.threshold),
        ),
        DetectionMethod::Anomaly => {
            baseline = input.baselines.get(&(condition.metric, subject.to_owned()));
            let deviations = baseline.map(|baseline| {
                baseline.deviations_above(value) * if condition.below { -1.0 } else { 1.0 }
            });
            deviations.map_or(ConditionStatus::Unknown, |deviations| {
                compare_to_threshold(
                    deviations,
                    false,
                    condition.threshold,
                    condition.threshold * 0.25,
                )
            })
        }
        DetectionMethod::Trend => {
            let trend =
                input.trends.get(&(condition.metric, condition.group_by, subject.to_owned()));
            let forecast = trend
                .and_then(|trend| trend.time_to_threshold(condition.threshold, condition.below));
            time_to_breach = forecast.flatten();
            match forecast {
                None => ConditionStatus::Unknown,
                Some(Some(time_to_breach)) if time_to_breach <= condition.duration => {
                    ConditionStatus::Breached
                }
                Some(Some(time_to_breach)) if time_to_breach <= condition.duration * 3 / 2 => {
                    ConditionStatus::WithinMargin
                }
                Some(_) => ConditionStatus::Healthy,
            }
        }
    };
    let summary = if status == ConditionStatus::Breached {
        let problem = input.readings.summary(condition.metric, condition.group_by, subject);
        let context = summary::BreachContext { problem, baseline, time_to_breach };
        summary::metric_summary(condition, subject, value, context)
    } else {
        String::new()
    };
    let amount = input.readings.amount(condition.metric, condition.group_by, subject);
    let amount = amount.filter(|_| status == ConditionStatus::Breached);
    RuleCheckResult { status, value, summary, amount }
}

/// Compares a value with a threshold. It counts as healthy only once it clears the threshold by `margin`.
fn compare_to_threshold(value: f64, below: bool, threshold: f64, margin: f64) -> ConditionStatus {
    let excess = if below { threshold - value } else { value - threshold };
    match excess {
        _ if excess > 0.0 => ConditionStatus::Breached,
        _ if excess > -margin => ConditionStatus::WithinMargin,
        _ => ConditionStatus::Healthy,
    }
}

#[cfg(test)]
mod tests;
