//! The alerting job: evaluates rules, sends notifications and prunes old alerts.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use tokio::time::{Interval, MissedTickBehavior, interval};
use wcdn_store::{Store, StoreError, alerts::StoredAlertChannel, jobs::FencingToken, now_ms};

use super::{
    Alerting, MetricSources,
    evaluator::{AlertEvaluator, ChannelFilter, EvaluationInput, MatchingAuditEntries},
    history::BaselineCache,
    metrics::{AlertMetric, GroupBy},
    readings::MetricReadings,
    rule::{DetectionMethod, Rule, RuleCondition},
    trend::Trend,
};

/// One run of the alerting job, while this control plane holds it.
#[derive(Debug)]
pub(super) struct AlertJob {
    alerting: Alerting,
    sources: Arc<MetricSources>,
    fence: FencingToken,
}

/// State kept between evaluations.
#[derive(Debug, Default)]
struct EvaluationState {
    /// Reloaded after a failure, because it is then unknown what was stored.
    evaluator: Option<AlertEvaluator>,
    trends: HashMap<(AlertMetric, GroupBy, String), Trend>,
    baseline_cache: BaselineCache,
}

/// Interval between checks for due notifications.
const NOTIFY_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between cleanups.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(3_600);

impl AlertJob {
    pub(super) fn new(
        alerting: Alerting,
        sources: Arc<MetricSources>,
        fence: FencingToken,
    ) -> Self {
        Self { alerting, sources, fence }
    }

    pub(super) async fn run(self) {
        tokio::join!(self.evaluate_loop(), self.notify_loop(), self.cleanup_loop());
    }

    fn store(&self) -> &Store {
        &self.alerting.0.records.store
    }

    async fn evaluate_loop(&self) {
        let (mut ticker, mut state) =
            (new_interval(self.alerting.0.interval), EvaluationState::default());
        loop {
            ticker.tick().await;
            if let Err(error) = self.evaluate(&mut state).await {
                state.evaluator = None;
                log_store_error("look", &error);
            }
        }
    }

    async fn evaluate(&self, state: &mut EvaluationState) -> Result<(), StoreError> {
        let (store, times) = (self.store(), self.alerting.alert_write_timestamps());
        let now_ms = times.now_ms;
        let rules = self.alerting.load_rules().await?;
        let rules: Vec<Rule> = rules.into_values().map(|(rule, _)| rule).collect();
        let channels = store.in_time(store.list_alert_channels()).await?;
        let silences = store.in_time(store.list_active_silences()).await?;
        let readings = self.sources.read_metrics(now_ms).await?;
        let entries = self.count_audit_matches(&rules, now_ms).await;
        let regions: BTreeSet<String> = readings
            .values(AlertMetric::Requests, GroupBy::Region)
            .map(|(region, _)| region.to_owned())
            .collect();
        if let Err(error) = state.baseline_cache.refresh(store, &rules, regions, now_ms).await {
            // The baselines of an earlier hour could fire false alerts.
            state.baseline_cache = BaselineCache::default();
            log_store_error("baselines", &error);
        }
        state.record_trends(&rules, &readings, now_ms);
        if state.evaluator.is_none() {
            state.evaluator =
                Some(AlertEvaluator::from_stored(store.in_time(store.alert_rule_states()).await?));
        }
        let evaluator = state.evaluator.as_mut().expect("it was read");
        let to_filter = |channel: &StoredAlertChannel| ChannelFilter {
            name: channel.name.clone(),
            min_severity: channel.min_severity,
            enabled: channel.enabled,
        };
        let evaluation = evaluator.evaluate(&EvaluationInput {
            rules: &rules,
            channels: &channels.iter().map(to_filter).collect::<Vec<_>>(),
            silences: &silences,
            readings: &readings,
            trends: &state.trends,
            baselines: &state.baseline_cache.baselines,
            audit_matches: &entries,
            now_ms,
        });
        if !evaluation.changes.is_empty() {
            for alert in &evaluation.changes.fired {
                tracing::warn!(
                    rule = alert.rule,
                    subject = alert.subject,
                    summary = alert.summary,
                    "alert"
                );
            }
            store.save_alert_changes(&evaluation.changes, times, self.fence).await?;
        }
        evaluator.commit(evaluation);
        Ok(())
    }

    /// Counts the matching audit log entries for each enabled pattern rule. A rule whose query fails has no data.
    async fn count_audit_matches(
        &self,
        rules: &[Rule],
        now_ms: u64,
    ) -> HashMap<String, MatchingAuditEntries> {
        let (store, mut matches) = (self.store(), HashMap::new());
        for rule in rules.iter().filter(|rule| rule.enabled) {
            let RuleCondition::AuditEntries { action, window, .. } = &rule.condition else {
                continue;
            };
            let counting = store.count_audit_entries(action, *window, now_ms);
            let counted = store.in_time(counting).await;
            let Ok((count, latest)) = counted.inspect_err(|error| log_store_error("audit", error))
            else {
                continue;
            };
            matches.insert(rule.name.clone(), MatchingAuditEntries { count: count as f64, latest });
        }
        matches
    }

    async fn notify_loop(&self) {
        let mut ticker = new_interval(NOTIFY_INTERVAL);
        loop {
            ticker.tick().await;
            if let Err(error) = self.alerting.send_notifications(self.fence).await {
                log_store_error("tell", &error);
            }
        }
    }

    async fn cleanup_loop(&self) {
        let mut ticker = new_interval(CLEANUP_INTERVAL);
        loop {
            ticker.tick().await;
            if let Err(error) = self.reseal_channel_settings().await {
                log_store_error("seal", &error);
            }
            let retention = u64::try_from(self.alerting.0.retention.as_millis());
            let before_ms = now_ms().saturating_sub(retention.unwrap_or(u64::MAX));
            if let Err(error) = self.store().prune_alerts(before_ms, self.fence).await {
                log_store_error("forget", &error);
            }
        }
    }

    /// Re-encrypts channel settings after a cluster key rotation.
    async fn reseal_channel_settings(&self) -> Result<(), StoreError> {
        let (store, sealer) = (self.store(), &self.alerting.0.sealer);
        for channel in store.in_time(store.list_alert_channels()).await? {
            let opened = sealer.open(&channel.name, &channel.settings);
            if let Some(opened) = opened.filter(|opened| opened.needs_reseal) {
                let sealed = sealer.seal(&channel.name, &opened.bytes);
                store.reseal_channel(&channel, &sealed).await?;
            }
        }
        Ok(())
    }
}

impl EvaluationState {
    fn record_trends(&mut self, rules: &[Rule], readings: &MetricReadings, now_ms: u64) {
        for rule in rules.iter().filter(|rule| rule.enabled) {
            let RuleCondition::Metric(condition) = &rule.condition else { continue };
            if condition.method == DetectionMethod::Trend {
                for (subject, value) in readings.values(condition.metric, condition.group_by) {
                    let trend = self.trends.entry((
                        condition.metric,
                        condition.group_by,
                        subject.to_owned(),
                    ));
                    trend.or_default().record(value, now_ms);
                }
            }
        }
        self.trends.retain(|_, trend| !trend.is_stale(now_ms));
    }
}

fn new_interval(period: Duration) -> Interval {
    let mut ticker = interval(period);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticker
}

pub(super) fn log_store_error(what: &'static str, error: &StoreError) {
    let error = error as &dyn std::error::Error;
    tracing::warn!(what, error, "database operation for alerts failed; retrying");
}
