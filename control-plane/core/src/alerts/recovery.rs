//! The alert metrics about losing the database or the master key.

use wcdn_store::{Store, StoreError};

use super::{
    metrics::{AlertMetric, GroupBy},
    readings::MetricReadings,
};
use crate::{
    backups::{BackupMonitor, RecoveryFileProblem},
    fleet::lineage,
};

pub(super) async fn read_backups(
    monitor: &BackupMonitor,
    store: &Store,
    has_publisher: bool,
    readings: &mut MetricReadings,
) -> Result<(), StoreError> {
    let health = monitor.read(store).await?;
    let facts = health.summary();
    let overdue = format!("the backup is overdue: {facts}");
    readings.set_count(AlertMetric::BackupOverdue, u64::from(health.is_overdue()), Some(overdue));
    let failing = format!("backups are failing: {facts}");
    readings.set_count(AlertMetric::BackupFailing, u64::from(health.is_failing()), Some(failing));
    let problem = health.recovery_file.as_ref().map(RecoveryFileProblem::describe);
    readings.set_count(AlertMetric::RecoveryFileNeeded, u64::from(problem.is_some()), problem);
    // A deployment that only caches Walrus has no files to lose.
    let needs_choice =
        health.lacks_choice() && (has_publisher || store.in_time(store.has_vaults()).await?);
    let summary = Some(format!("backups are {facts}"));
    readings.set_count(AlertMetric::BackupChoiceNeeded, u64::from(needs_choice), summary);
    Ok(())
}

pub(super) async fn read_unrelated_edges(
    store: &Store,
    readings: &mut MetricReadings,
) -> Result<(), StoreError> {
    let edges = lineage::unrelated_edges(store).await?;
    readings.set_count(AlertMetric::NodesUnrelated, edges.len() as u64, lineage::describe(&edges));
    Ok(())
}

pub(super) async fn read_master_keys(
    store: &Store,
    readings: &mut MetricReadings,
) -> Result<(), StoreError> {
    let mut problems = store.in_time(store.master_key_problems()).await?;
    for (node, problem) in &mut problems {
        *problem = format!("control plane {node} cannot use the master key: {problem}");
    }
    readings.set_problems(AlertMetric::MasterKeysUnavailable, GroupBy::ControlPlane, problems);
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use wcdn_config::Backup;
    use wcdn_store::alerts::model::AlertChanges;

    use super::{
        super::{
            defaults::built_in_rules,
            evaluator::{AlertEvaluator, EvaluationInput},
        },
        *,
    };
    use crate::testing::{Backend, StoreExt as _};

    struct Harness {
        store: Store,
        config: Backup,
        has_publisher: bool,
        evaluator: AlertEvaluator,
    }

    impl Harness {
        fn new(store: &Store) -> Self {
            Self {
                store: store.clone(),
                config: Backup::default(),
                has_publisher: false,
                evaluator: AlertEvaluator::default(),
            }
        }

        /// Evaluates the built-in rules at this time.
        async fn at(&mut self, minute: u64) -> AlertChanges {
            let mut readings = MetricReadings::default();
            let monitor = BackupMonitor::new(&self.config);
            read_backups(&monitor, &self.store, self.has_publisher, &mut readings).await.unwrap();
            read_master_keys(&self.store, &mut readings).await.unwrap();
            let mut result = self.evaluator.evaluate(&EvaluationInput {
                rules: &built_in_rules(),
                channels: &[],
                silences: &[],
                readings: &readings,
                trends: &HashMap::new(),
                baselines: &HashMap::new(),
                audit_matches: &HashMap::new(),
                now_ms: minute * 60_000,
            });
            let changes = std::mem::take(&mut result.changes);
            self.evaluator.commit(result);
            changes
        }
    }

    #[tokio::test]
    async fn backup_alerts_need_a_destination_and_have_grace_periods() {
        let (_fresh, store) = Box::pin(Backend::Sqlite.store()).await;
        let mut alerts = Harness::new(&store);
        assert!(alerts.at(0).await.is_empty());
        assert!(alerts.at(100).await.is_empty());

        alerts.config.destination = "/backup".parse().ok();
        assert!(alerts.at(100).await.fired.is_empty());
        assert!(alerts.at(129).await.fired.is_empty());
        assert_eq!(alerts.at(130).await.fired[0].rule, "recovery-file-needed");

        store.record_recovery_file("age1", &[]).await.unwrap();
        store.run("UPDATE backup_state SET catalog_at_ms = 1, catalog_problem = 'timeout'").await;
        assert!(alerts.at(200).await.fired.is_empty());
        let overdue = alerts.at(205).await.fired.remove(0);
        assert_eq!(overdue.rule, "backup-overdue");
        assert!(overdue.summary.ends_with("last error: timeout."), "{overdue:?}");
        assert_eq!(alerts.at(215).await.fired[0].rule, "backup-failing");
    }

    #[tokio::test]
    async fn a_deployment_with_uploads_alerts_until_its_operator_chooses() {
        let (_fresh, store) = Box::pin(Backend::Sqlite.store()).await;
        let mut alerts = Harness { has_publisher: true, ..Harness::new(&store) };
        let alert = alerts.at(1).await.fired.remove(0);
        assert_eq!(alert.rule, "backup-choice-needed");
        assert_eq!(alert.summary, "Backups are off, because backup.destination is not set.");
        assert!(alerts.at(1_000).await.resolved.is_empty());

        alerts.config.destination = "none".parse().ok();
        assert!(alerts.at(1_001).await.fired.is_empty());
        assert_eq!(alerts.at(1_002).await.resolved.len(), 1);
    }

    #[tokio::test]
    async fn the_master_key_alert_resolves_when_its_replica_is_gone() {
        let (_fresh, store) = Box::pin(Backend::Sqlite.store()).await;
        let mut alerts = Harness::new(&store);
        store.record_master_key_problem("second", "no key").await.unwrap();
        let summary = alerts.at(1).await.fired.remove(0).summary;
        assert_eq!(summary, "Control plane second cannot use the master key: no key.");
        store.run("UPDATE master_key_problems SET seen_at_ms = 0").await;
        assert!(alerts.at(2).await.resolved.is_empty());
        assert_eq!(alerts.at(3).await.resolved.len(), 1);
    }
}
