//! The alerting job: evaluates rules, sends notifications and prunes old alerts.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use tokio::time::{Interval, MissedTickBehavior, interval};

use super::{
    Alerting, Sources,
    evaluator::{AlertEvaluator, AuditMatches, ChannelFilter, EvaluationInput},
    history::BaselineCache,
    metrics::{AlertMetric, GroupBy},
    readings::Readings,
    rule::{DetectionMethod, Rule, RuleCondition},
    trend::Trend,
};
use crate::store::{Store, StoreError, alerts::Channel, jobs::Fence, now_ms};

/// One run of the alerting job, while this control plane holds it.
#[derive(Debug)]
pub(super) struct AlertJob {
    alerting: Alerting,
    sources: Arc<Sources>,
    fence: Fence,
}

/// State kept between evaluations.
#[derive(Debug, Default)]
struct EvaluationState {
    /// Reloaded after a failure, because it is then unknown what was stored.
    book: Option<AlertEvaluator>,
    trends: HashMap<(AlertMetric, GroupBy, String), Trend>,
    history: BaselineCache,
}

/// Interval between checks for due notifications.
const NOTIFY_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between cleanups.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(3_600);

impl AlertJob {
    pub(super) fn new(alerting: Alerting, sources: Arc<Sources>, fence: Fence) -> Self {
        Self { alerting, sources, fence }
    }

    pub(super) async fn run(self) {
        tokio::join!(self.evaluate_loop(), self.notify_loop(), self.cleanup_loop());
    }

    fn store(&self) -> &Store {
        &self.alerting.0.records.store
    }

    async fn evaluate_loop(&self) {
        let (mut round, mut memory) = (every(self.alerting.0.interval), EvaluationState::default());
        loop {
            round.tick().await;
            if let Err(error) = self.evaluate(&mut memory).await {
                memory.book = None;
                report("look", &error);
            }
        }
    }

    async fn evaluate(&self, memory: &mut EvaluationState) -> Result<(), StoreError> {
        let (store, at) = (self.store(), self.alerting.timestamps());
        let now_ms = at.now_ms;
        let rules = self.alerting.rules().await?;
        let rules: Vec<Rule> = rules.into_values().map(|(rule, _)| rule).collect();
        let channels = store.in_time(store.channels()).await?;
        let silences = store.in_time(store.silences()).await?;
        let readings = self.sources.read(now_ms).await?;
        let entries = self.count_audit_matches(&rules, now_ms).await?;
        let regions: BTreeSet<String> = readings
            .values(AlertMetric::Requests, GroupBy::Region)
            .map(|(region, _)| region.to_owned())
            .collect();
        memory.history.refresh(store, &rules, regions, now_ms).await?;
        memory.record_trends(&rules, &readings, now_ms);
        if memory.book.is_none() {
            memory.book =
                Some(AlertEvaluator::from_stored(store.in_time(store.alert_rule_states()).await?));
        }
        let book = memory.book.as_mut().expect("it was read");
        let listener = |channel: &Channel| ChannelFilter {
            name: channel.name.clone(),
            least: channel.least,
            enabled: channel.enabled,
        };
        let look = book.evaluate(&EvaluationInput {
            rules: &rules,
            channels: &channels.iter().map(listener).collect::<Vec<_>>(),
            silences: &silences,
            readings: &readings,
            trends: &memory.trends,
            usual: &memory.history.usual,
            entries: &entries,
            now_ms,
        });
        if !look.changes.is_empty() {
            for alert in &look.changes.begun {
                tracing::warn!(
                    rule = alert.rule,
                    subject = alert.subject,
                    summary = alert.summary,
                    "alert"
                );
            }
            store.in_time(store.save_alert_changes(&look.changes, at, self.fence)).await?;
        }
        book.commit(look);
        Ok(())
    }

    /// Counts the matching audit log entries for each enabled pattern rule.
    async fn count_audit_matches(
        &self,
        rules: &[Rule],
        now_ms: u64,
    ) -> Result<HashMap<String, AuditMatches>, StoreError> {
        let (store, mut found) = (self.store(), HashMap::new());
        for rule in rules.iter().filter(|rule| rule.enabled) {
            let RuleCondition::Entries { action, within, .. } = &rule.on else { continue };
            let counting = store.count_audit_entries(action, *within, now_ms);
            let (count, latest) = store.in_time(counting).await?;
            found.insert(rule.name.clone(), AuditMatches { count: count as f64, latest });
        }
        Ok(found)
    }

    async fn notify_loop(&self) {
        let mut round = every(NOTIFY_INTERVAL);
        loop {
            round.tick().await;
            if let Err(error) = self.alerting.send_notifications(self.fence).await {
                report("tell", &error);
            }
        }
    }

    async fn cleanup_loop(&self) {
        let mut round = every(CLEANUP_INTERVAL);
        loop {
            round.tick().await;
            if let Err(error) = self.reseal().await {
                report("seal", &error);
            }
            let retention = u64::try_from(self.alerting.0.retention.as_millis());
            let before_ms = now_ms().saturating_sub(retention.unwrap_or(u64::MAX));
            let pruning = self.store().prune_alerts(before_ms, self.fence);
            if let Err(error) = self.store().in_time(pruning).await {
                report("forget", &error);
            }
        }
    }

    /// Re-encrypts channel settings after a cluster key rotation.
    async fn reseal(&self) -> Result<(), StoreError> {
        let (store, sealer) = (self.store(), &self.alerting.0.sealer);
        for channel in store.in_time(store.channels()).await? {
            let opened = sealer.open(&channel.name, &channel.settings);
            if let Some(opened) = opened.filter(|opened| opened.is_old) {
                let sealed = sealer.seal(&channel.name, &opened.bytes);
                store.in_time(store.reseal_channel(&channel, &sealed)).await?;
            }
        }
        Ok(())
    }
}

impl EvaluationState {
    fn record_trends(&mut self, rules: &[Rule], readings: &Readings, now_ms: u64) {
        for rule in rules.iter().filter(|rule| rule.enabled) {
            let RuleCondition::Figure(on) = &rule.on else { continue };
            if on.how == DetectionMethod::Trend {
                for (subject, value) in readings.values(on.figure, on.by) {
                    let trend = self.trends.entry((on.figure, on.by, subject.to_owned()));
                    trend.or_default().record(value, now_ms);
                }
            }
        }
        self.trends.retain(|_, trend| !trend.is_old(now_ms));
    }
}

fn every(pause: Duration) -> Interval {
    let mut round = interval(pause);
    round.set_missed_tick_behavior(MissedTickBehavior::Delay);
    round
}

fn report(what: &'static str, error: &StoreError) {
    let error = error as &dyn std::error::Error;
    tracing::warn!(what, error, "database operation for alerts failed; retrying");
}
