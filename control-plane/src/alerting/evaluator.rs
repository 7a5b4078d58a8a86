//! Evaluates every rule against each of its subjects, and computes the state changes. Pure, except for generating alert
//! IDs.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    time::Duration,
};

use wcdn_proto::pb::admin::v1 as admin;

use super::{
    baseline::Baseline,
    metrics::{AlertMetric, GroupBy},
    readings::Readings,
    rule::{DetectionMethod, MetricCondition, Rule, RuleCondition},
    state::{AlertState, AlertTransition, ConditionStatus, ResolveReason},
    summary,
    trend::Trend,
};
use crate::model::alert::{AlertChanges, AlertId, EndedAlert, RuleSubject};

/// The state of each rule and subject. It mirrors the store, and is reloaded if the two may differ.
#[derive(Debug, Default)]
pub(crate) struct AlertEvaluator {
    standings: BTreeMap<RuleSubject, AlertState>,
}

/// The inputs of one evaluation.
#[derive(Debug)]
pub(crate) struct EvaluationInput<'a> {
    pub(crate) rules: &'a [Rule],
    pub(crate) channels: &'a [ChannelFilter],
    pub(crate) silences: &'a [admin::Silence],
    pub(crate) readings: &'a Readings,
    pub(crate) trends: &'a HashMap<(AlertMetric, GroupBy, String), Trend>,
    /// Anomaly baselines by metric and region. An empty region means the whole network.
    pub(crate) usual: &'a HashMap<(AlertMetric, String), Baseline>,
    /// Matching audit log entries, by rule name.
    pub(crate) entries: &'a HashMap<String, AuditMatches>,
    pub(crate) now_ms: u64,
}

/// The channel properties that decide which alerts it receives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ChannelFilter {
    pub(crate) name: String,
    /// Minimum severity of the alerts that the channel receives.
    pub(crate) least: admin::Severity,
    pub(crate) enabled: bool,
}

/// The audit log entries that match a pattern rule.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct AuditMatches {
    pub(crate) count: f64,
    /// Target of the latest entry.
    pub(crate) latest: String,
}

/// The result of one evaluation.
#[derive(Debug)]
pub(crate) struct Evaluation {
    /// Changes to store before calling [`AlertEvaluator::commit`].
    pub(crate) changes: AlertChanges,
    after: Vec<(RuleSubject, AlertState)>,
}

/// The result of checking one rule against one subject.
struct Observation {
    sight: ConditionStatus,
    value: f64,
    summary: String,
}

/// Maximum number of alerts that one rule fires at once. More would only be noise.
const MAX_FIRING_PER_RULE: usize = 100;

/// Time for which a trend must hold before its alert fires or resolves.
const TREND_HOLD_TIME: Duration = Duration::from_secs(600);

impl AlertEvaluator {
    /// Loads the stored states, skipping any that this version cannot parse.
    pub(crate) fn from_stored(stored: Vec<(RuleSubject, String)>) -> Self {
        let standing = |(watched, text): (RuleSubject, String)| {
            Some((watched, serde_json::from_str::<AlertState>(&text).ok()?))
        };
        Self { standings: stored.into_iter().filter_map(standing).collect() }
    }

    /// Evaluates all rules. The result takes effect only once it is stored.
    pub(crate) fn evaluate(&self, seen: &EvaluationInput<'_>) -> Evaluation {
        let mut look = Evaluation { changes: AlertChanges::default(), after: Vec::new() };
        let rules: Vec<&Rule> = seen.rules.iter().filter(|rule| rule.enabled).collect();
        for rule in &rules {
            self.evaluate_rule(rule, seen, &mut look);
        }
        let names: BTreeSet<&str> = rules.iter().map(|rule| rule.name.as_str()).collect();
        for (watched, standing) in &self.standings {
            if !names.contains(watched.rule.as_str()) {
                let over =
                    standing.alert.clone().map(|id| (id, "the alert rule was deleted or disabled"));
                look.record_change(watched.clone(), standing, AlertState::default(), over);
            }
        }
        look
    }

    /// Applies an evaluation after its changes have been stored.
    pub(crate) fn commit(&mut self, look: Evaluation) {
        for (watched, standing) in look.after {
            if standing == AlertState::default() {
                self.standings.remove(&watched);
            } else {
                self.standings.insert(watched, standing);
            }
        }
    }

    fn evaluate_rule(&self, rule: &Rule, seen: &EvaluationInput<'_>, look: &mut Evaluation) {
        let mut things = observe_subjects(rule, seen);
        let first = RuleSubject { rule: rule.name.clone(), subject: String::new() };
        let known = self.standings.range(first..).take_while(|(it, _)| it.rule == rule.name);
        let mut going = 0;
        for (watched, standing) in known {
            going += usize::from(standing.alert.is_some());
            // A subject without a current reading has no data.
            things.entry(watched.subject.clone()).or_insert_with(Observation::unknown);
        }
        for (subject, seeing) in things {
            let watched = RuleSubject { rule: rule.name.clone(), subject };
            let before = self.standings.get(&watched).cloned().unwrap_or_default();
            let mut after = before.clone();
            let mut over = None;
            match after.observe(seeing.sight, rule.hold_time(), seen.now_ms) {
                Some(AlertTransition::Begins { .. }) if going >= MAX_FIRING_PER_RULE => continue,
                Some(AlertTransition::Begins { comes_and_goes }) => {
                    going += 1;
                    let alert = rule.alert(&watched, seeing, comes_and_goes, seen.now_ms);
                    (after.alert, after.is_untold) = (Some(alert.id.clone()), true);
                    look.changes.begun.push(alert);
                }
                Some(AlertTransition::Ends(end)) => {
                    over = before.alert.clone().map(|id| (id, end.reason()))
                }
                None => {}
            }
            if let (Some(id), true) = (&after.alert, after.is_untold)
                && !seen.is_silenced(&watched)
            {
                after.is_untold = false;
                look.changes
                    .told
                    .push((id.clone(), seen.channels_to_notify(rule, &watched.subject)));
            }
            look.record_change(watched, &before, after, over);
        }
    }
}

impl Evaluation {
    fn record_change(
        &mut self,
        watched: RuleSubject,
        before: &AlertState,
        after: AlertState,
        over: Option<(String, &'static str)>,
    ) {
        if let Some((id, why)) = over {
            self.changes.ended.push(EndedAlert { id, watched: watched.clone(), why });
        }
        if after == *before {
            return;
        }
        let is_plain = after == AlertState::default();
        let text = (!is_plain).then(|| serde_json::to_string(&after).expect("it is plain data"));
        self.changes.standings.push((watched.clone(), text));
        self.after.push((watched, after));
    }
}

impl EvaluationInput<'_> {
    fn is_silenced(&self, watched: &RuleSubject) -> bool {
        self.silences.iter().any(|silence| silence_applies(silence, watched, self.now_ms))
    }

    /// Returns the channels to notify. An alert about a failing channel goes only to the other channels.
    fn channels_to_notify(&self, rule: &Rule, subject: &str) -> Vec<String> {
        let is_of_channels =
            matches!(&rule.on, RuleCondition::Figure(on) if on.by == GroupBy::Channel);
        let hears = |channel: &&ChannelFilter| {
            let is_named = rule.channels.is_empty() || rule.channels.contains(&channel.name);
            let is_itself = is_of_channels && channel.name == subject;
            channel.enabled && is_named && channel.least <= rule.severity && !is_itself
        };
        self.channels.iter().filter(hears).map(|channel| channel.name.clone()).collect()
    }
}

/// Returns whether a silence is active and matches this rule and subject.
pub(crate) fn silence_applies(
    silence: &admin::Silence,
    watched: &RuleSubject,
    now_ms: u64,
) -> bool {
    let is_of = |wanted: &str, it: &str| wanted.is_empty() || wanted == it;
    silence.until_ms > now_ms
        && is_of(&silence.rule, &watched.rule)
        && is_of(&silence.subject, &watched.subject)
}

impl Rule {
    /// Returns how long the condition must hold before the alert fires or resolves.
    fn hold_time(&self) -> Duration {
        match &self.on {
            RuleCondition::Figure(MetricCondition { how: DetectionMethod::Trend, .. }) => {
                TREND_HOLD_TIME
            }
            RuleCondition::Figure(on) => on.time,
            RuleCondition::Entries { .. } => Duration::ZERO,
        }
    }

    fn alert(
        &self,
        watched: &RuleSubject,
        seeing: Observation,
        comes_and_goes: bool,
        now_ms: u64,
    ) -> admin::Alert {
        let more = if comes_and_goes { summary::FLAPPING_SUFFIX } else { "" };
        admin::Alert {
            id: AlertId::new(now_ms).as_str().to_owned(),
            rule: self.name.clone(),
            subject: watched.subject.clone(),
            severity: self.severity.into(),
            summary: seeing.summary + more,
            value: seeing.value,
            began_at_ms: now_ms,
            ..admin::Alert::default()
        }
    }
}

impl Observation {
    fn unknown() -> Self {
        Self { sight: ConditionStatus::Unknown, value: 0.0, summary: String::new() }
    }
}

impl ResolveReason {
    fn reason(self) -> &'static str {
        match self {
            Self::Well => "the alert condition is no longer met",
            Self::Forgotten => "the metric had no data for an hour",
        }
    }
}

/// Checks a rule against each of its subjects.
fn observe_subjects(rule: &Rule, seen: &EvaluationInput<'_>) -> BTreeMap<String, Observation> {
    let on = match &rule.on {
        RuleCondition::Figure(on) => on,
        RuleCondition::Entries { action, count, within } => {
            let Some(entries) = seen.entries.get(&rule.name) else { return BTreeMap::new() };
            let sight = if entries.count >= *count {
                ConditionStatus::Wrong
            } else {
                ConditionStatus::Well
            };
            let summary = summary::audit_summary(action, entries.count, *within, &entries.latest);
            let seeing = Observation { sight, value: entries.count, summary };
            return BTreeMap::from([(String::new(), seeing)]);
        }
    };
    let each = seen.readings.values(on.figure, on.by);
    each.map(|(subject, value)| (subject.to_owned(), observe_metric(on, subject, value, seen)))
        .collect()
}

fn observe_metric(
    on: &MetricCondition,
    subject: &str,
    value: f64,
    seen: &EvaluationInput<'_>,
) -> Observation {
    let (mut usual, mut soon) = (None, None);
    let sight = match on.how {
        DetectionMethod::Threshold => {
            compare_to_threshold(value, on.below, on.bound, on.figure.margin(on.bound))
        }
        DetectionMethod::Anomaly => {
            usual = seen.usual.get(&(on.figure, subject.to_owned()));
            let off = usual
                .map(|usual| usual.deviations_above(value) * if on.below { -1.0 } else { 1.0 });
            off.map_or(ConditionStatus::Unknown, |off| {
                compare_to_threshold(off, false, on.bound, on.bound * 0.25)
            })
        }
        DetectionMethod::Trend => {
            let trend = seen.trends.get(&(on.figure, on.by, subject.to_owned()));
            let reaches = trend.and_then(|trend| trend.time_to_threshold(on.bound, on.below));
            soon = reaches.flatten();
            match reaches {
                None => ConditionStatus::Unknown,
                Some(Some(soon)) if soon <= on.time => ConditionStatus::Wrong,
                Some(Some(soon)) if soon <= on.time * 3 / 2 => ConditionStatus::Between,
                Some(_) => ConditionStatus::Well,
            }
        }
    };
    let summary = match sight {
        ConditionStatus::Wrong => summary::metric_summary(on, subject, value, usual, soon),
        _ => String::new(),
    };
    Observation { sight, value, summary }
}

/// Compares a value with a threshold. It counts as healthy only once it clears the threshold by `margin`.
fn compare_to_threshold(value: f64, below: bool, bound: f64, margin: f64) -> ConditionStatus {
    let over = if below { bound - value } else { value - bound };
    match over {
        _ if over > 0.0 => ConditionStatus::Wrong,
        _ if over > -margin => ConditionStatus::Between,
        _ => ConditionStatus::Well,
    }
}

#[cfg(test)]
mod tests;
