//! The status operation.

use tokio::time::Instant;
use wcdn_proto::pb::admin::v1 as admin;

use super::{
    report::{self, Facts},
    sources::{StatusSources, log_unreadable},
};
use crate::{
    auth::{Caller, Operation},
    committee::CommitteeTracker,
    doctor::Doctor,
    fleet::tracker::State,
    jobs::{JobStatus, Jobs},
    records::Records,
    refusal::Refusal,
};

/// Returns the status of the control plane, and the health of the deployment.
pub async fn get(
    records: &Records,
    sources: &StatusSources,
    committees: &CommitteeTracker,
    doctor: &Doctor,
    jobs: &Jobs,
    caller: &Caller,
    _: admin::GetStatusRequest,
) -> Result<admin::GetStatusResponse, Refusal> {
    let store = &records.store;
    let pruned = store.pruned().await?;
    let backups = doctor.backups.read(store).await.map_err(log_unreadable);
    let declines_backups = backups.as_ref().is_ok_and(|it| it.is_declined);
    let backups = backups.map(|it| it.to_wire());
    let (mut jobs, job_reports) = match jobs.status().await {
        Ok(all) => (all, Ok(())),
        Err(error) => (jobs.local_status(), Err(log_unreadable(error))),
    };
    if caller.for_operation(Operation::Diagnose).is_err() {
        jobs.iter_mut().for_each(JobStatus::hide_errors);
    }
    // Amounts of money and the names of tenants need the scope of the usage summary.
    let sees_usage = caller.for_operation(Operation::GetUsageSummary).is_ok();
    let serving = Box::pin(sources.serving(store, doctor.uploads, sees_usage)).await;
    let funding = if sees_usage { Some(Box::pin(sources.funding(store)).await) } else { None };
    let facts = Facts { serving, funding, backups, declines_backups, jobs, job_reports };
    let health = report::build(&facts);

    let known = sources.nodes.tracker.lock().nodes(Instant::now());
    let live = known.iter().filter(|node| node.state == State::Live).count();
    let checks = sources.nodes.verification.sum();
    Ok(admin::GetStatusResponse {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        head: Some(records.log.head().into()),
        floor_seq: pruned + 1,
        nodes_live: live as u64,
        committee: committees.status(),
        checks_by_proof: checks.by_proof,
        checks_by_id: checks.by_id,
        backups: facts.backups.ok(),
        jobs: facts.jobs.iter().map(JobStatus::to_wire).collect(),
        health: Some(health),
    })
}
