//! The Prometheus counters of job failures.

use prometheus_client::{
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

type CounterByLabel = Family<[(&'static str, &'static str); 1], Counter>;

/// The jobs that the older metric `chores_failed` covers, with their labels in it. New jobs are not added.
const CHORE_LABELS: [(&str, &str); 14] = [
    ("aggregate-activity", "traffic_news"),
    ("compact-analytics", "traffic_contents"),
    ("enforce-traffic-caps", "traffic_caps"),
    ("load-edges", "nodes"),
    ("notify-expiring-keys", "ends_of_keys"),
    ("prune-analytics", "traffic_old"),
    ("prune-audit-log", "prune_audit"),
    ("prune-changes", "prune_changes"),
    ("prune-deploys", "prune_deploys"),
    ("prune-event-log", "prune_log"),
    ("save-key-usage", "uses"),
    ("save-receipts", "receipts"),
    ("save-traffic", "traffic_news"),
    ("write-audit-log", "audit"),
];

#[derive(Debug, Default)]
pub(super) struct FailureCounters {
    by_job: CounterByLabel,
    by_chore: CounterByLabel,
}

impl FailureCounters {
    pub(super) fn register(&self, registry: &mut Registry) {
        let help = "Failures of background jobs and of their items";
        registry.register("job_failures", help, self.by_job.clone());
        let help = "Failed runs of periodic maintenance tasks, by task";
        registry.register("chores_failed", help, self.by_chore.clone());
    }

    /// Creates a job's series, so that its first failure is an increase.
    pub(super) fn declare(&self, job: &'static str) {
        self.by_job.get_or_create(&[("name", job)]).inc_by(0);
    }

    pub(super) fn count(&self, job: &'static str) {
        self.by_job.get_or_create(&[("name", job)]).inc();
        if let Some((_, chore)) = CHORE_LABELS.into_iter().find(|(name, _)| *name == job) {
            self.by_chore.get_or_create(&[("chore", chore)]).inc();
        }
    }
}
