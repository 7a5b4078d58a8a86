//! The Prometheus metrics of jobs.

use std::{fmt, sync::Arc};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric as _},
    metrics::{MetricType, gauge::ConstGauge},
    registry::Registry,
};

use super::{JobStatus, Jobs, status::StatusBoard};

type GaugeDefinition = (&'static str, &'static str, fn(&JobStatus) -> Option<u64>);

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

/// Reads the gauges at each scrape, so that a job that another control plane has taken over leaves no series behind.
#[derive(Debug)]
struct JobGauges(Arc<StatusBoard>);

impl Jobs {
    /// Exports the status of this control plane's jobs. The label is `name`, because Prometheus uses `job` for the target.
    pub fn register_metrics(&self, registry: &mut Registry) {
        self.board.counters.register(registry);
        registry.register_collector(Box::new(JobGauges(Arc::clone(&self.board))));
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
