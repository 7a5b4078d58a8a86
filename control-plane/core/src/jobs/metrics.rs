//! The Prometheus metrics of jobs.

use std::{fmt, sync::Arc};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric as _},
    metrics::{MetricType, counter::Counter, family::Family, gauge::ConstGauge},
    registry::Registry,
};

use super::{JobStatus, Jobs, status::StatusBoard};

type CounterByLabel = Family<[(&'static str, &'static str); 1], Counter>;
type GaugeDefinition = (&'static str, &'static str, fn(&JobStatus) -> Option<u64>);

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

const GAUGES: [GaugeDefinition; 4] = [
    ("job_failing", "Whether a background job has failed repeatedly or is stuck", |job| {
        Some(job.is_failing_persistently().into())
    }),
    (
        "job_last_success_timestamp_seconds",
        "Unix time at which a background job last succeeded",
        |job| Some(job.last_success_at_ms? / 1_000),
    ),
    (
        "job_backlog_seconds",
        "Time for which a background job has been working without catching up",
        |job| Some(job.backlog_ms / 1_000),
    ),
    ("job_backlog_items", "Items that wait for a background job, if the job counts them", |job| {
        job.backlog_items
    }),
];

#[derive(Debug, Default)]
pub(super) struct FailureCounters {
    by_job: CounterByLabel,
    by_chore: CounterByLabel,
}

/// Reads the gauges at each scrape, so that a job that another control plane has taken over leaves no series behind.
#[derive(Debug)]
struct JobGauges(Arc<StatusBoard>);

impl Jobs {
    /// Exports the status of this control plane's jobs. The label is `name`, because Prometheus uses `job` for the target.
    pub fn register_metrics(&self, registry: &mut Registry) {
        let counters = &self.board.counters;
        let help = "Failures of background jobs and of their items";
        registry.register("job_failures", help, counters.by_job.clone());
        let help = "Failed runs of periodic maintenance tasks, by task";
        registry.register("chores_failed", help, counters.by_chore.clone());
        registry.register_collector(Box::new(JobGauges(Arc::clone(&self.board))));
    }
}

impl FailureCounters {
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

impl Collector for JobGauges {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let jobs = self.0.list();
        for (name, help, read) in GAUGES {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for job in &jobs {
                let Some(value) = read(job) else { continue };
                let labels = [("name", job.name.as_str())];
                ConstGauge::new(value).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
