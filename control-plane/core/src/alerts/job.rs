//! The alerting job: evaluates rules, sends notifications and prunes old alerts.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use futures_util::FutureExt as _;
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
use crate::jobs::{Job, Jobs, record_item};

/// The state that the alerting jobs share while this control plane holds their lease.
#[derive(Debug, Clone)]
struct AlertJob {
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

impl Alerting {
    /// Adds the alerting jobs, which run on one control plane at a time.
    pub fn add_jobs(&self, sources: MetricSources, jobs: &Jobs) {
        let alerting = self.clone();
        let sources = Arc::new(sources);
        jobs.add_singleton("alerts", move |fence, leased| {
            let job = AlertJob { alerting: alerting.clone(), sources: Arc::clone(&sources), fence };
            let state = (job.clone(), EvaluationState::default());
            let evaluate = Job::new("evaluate-alerts", state, |(job, state)| {
                async { job.evaluate(state).await.inspect_err(|_| state.evaluator = None) }.boxed()
            });
            leased.add(evaluate.every(alerting.0.interval));
            let notify = Job::new("send-alerts", job.clone(), |job| {
                job.alerting.send_notifications(job.fence).boxed()
            });
            leased.add(notify.every(NOTIFY_INTERVAL));
            let reseal = Job::new("reseal-alert-channels", job.clone(), |job| {
                job.reseal_channel_settings().boxed()
            });
            leased.add(reseal.every(CLEANUP_INTERVAL));
            let prune = Job::new("prune-alerts", job, |job| job.prune().boxed());
            leased.add(prune.every(CLEANUP_INTERVAL));
        });
    }
}

impl AlertJob {
    fn store(&self) -> &Store {
        &self.alerting.0.records.store
    }

    async fn evaluate(&self, state: &mut EvaluationState) -> Result<(), StoreError> {
        let (store, times) = (self.store(), self.alerting.alert_write_timestamps());
        let now_ms = times.now_ms;
        let rules = self.alerting.load_rules().await?;
        let rules: Vec<Rule> = rules.into_values().map(|(rule, _)| rule).collect();
        let readings = self.sources.read_metrics(now_ms).await?;
        let entries = self.count_audit_matches(&rules, now_ms).await;
        // Read after the metrics, so that a channel or silence that existed before a problem always applies to its alert.
        let channels = store.in_time(store.list_alert_channels()).await?;
        let silences = store.in_time(store.list_active_silences()).await?;
        let regions: BTreeSet<String> = readings
            .values(AlertMetric::Requests, GroupBy::Region)
            .map(|(region, _)| region.to_owned())
            .collect();
        let refreshed = state.baseline_cache.refresh(store, &rules, regions, now_ms).await;
        if record_item("baselines", refreshed).is_none() {
            // The baselines of an earlier hour could fire false alerts.
            state.baseline_cache = BaselineCache::default();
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
            let Some((count, latest)) = record_item(format!("rule {}", rule.name), counted) else {
                continue;
            };
            matches.insert(rule.name.clone(), MatchingAuditEntries { count: count as f64, latest });
        }
        matches
    }

    async fn prune(&self) -> Result<(), StoreError> {
        let retention = u64::try_from(self.alerting.0.retention.as_millis());
        let before_ms = now_ms().saturating_sub(retention.unwrap_or(u64::MAX));
        self.store().prune_alerts(before_ms, self.fence).await.map(drop)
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
