//! Reports an unusable master key to Prometheus and, through the database, to the other control planes.

use futures_util::FutureExt as _;
use prometheus_client::{metrics::gauge::Gauge, registry::Registry};
use wcdn_proto::NodeId;
use wcdn_store::{Store, StoreError, alerts::master_keys::REPORT_INTERVAL};

use super::MasterKey;
use crate::jobs::{Job, Jobs};

struct Reporter {
    node: NodeId,
    master_key: MasterKey,
    store: Store,
    unavailable: Gauge,
    /// Whether the database is known to have no report, so that a healthy control plane need not write.
    is_cleared: bool,
}

/// Checks the key now, and then periodically, because another control plane can start to use a different one.
#[wcdn_boxed::boxed]
pub async fn add_jobs(
    node: &NodeId,
    master_key: &MasterKey,
    store: &Store,
    registry: &mut Registry,
    jobs: &Jobs,
) {
    let mut reporter = Reporter {
        node: node.clone(),
        master_key: master_key.clone(),
        store: store.clone(),
        unavailable: Gauge::default(),
        is_cleared: false,
    };
    let help = "Whether this control plane's master key is missing or wrong";
    registry.register("master_key_unavailable", help, reporter.unavailable.clone());
    // The problem must be visible before the first request. After a failure, the job repeats the check at once.
    let is_reported = reporter.report().await.is_ok();
    let job =
        Job::new("check-master-key", reporter, |it| it.report().boxed()).every(REPORT_INTERVAL);
    jobs.add(if is_reported { job.delayed() } else { job });
}

impl Reporter {
    async fn report(&mut self) -> Result<(), StoreError> {
        let store = &self.store;
        let problem = store.in_time(self.master_key.find_problem(store)).await?;
        self.unavailable.set(i64::from(problem.is_some()));
        if let Some(problem) = problem {
            self.is_cleared = false;
            store.record_master_key_problem(self.node.as_str(), &problem).await?;
        } else if !self.is_cleared {
            store.clear_master_key_problem(self.node.as_str()).await?;
            self.is_cleared = true;
        }
        Ok(())
    }
}
