//! Requests that may need a bulk job: starting it, and waiting for it.

use std::time::Duration;

use tokio::time::{Instant, timeout_at};
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    files::log_change::FileDeletion,
    log::model::{Action, CommittedChange},
    now_ms,
    purge::bulk::model::BulkJob,
    vaults::model::VaultId,
};

use super::{append_as, note_refused};
use crate::{auth::Caller, records::Records, refusal::Refusal};

/// How long a request waits for its job. It is below the default `limits.call_timeout`.
const JOB_WAIT_TIMEOUT: Duration = Duration::from_secs(20);

/// Time reserved for the response before the caller's deadline.
const DEADLINE_MARGIN: Duration = Duration::from_secs(2);

/// Interval between checks whether another control plane has finished the job.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Deletes files: a few in the log's transaction, more in a job. The job then deletes `vault_to_delete`, if set.
pub async fn delete_files(
    records: &Records,
    caller: &Caller,
    deletion: FileDeletion,
    vault_to_delete: Option<VaultId>,
    force: bool,
) -> Result<admin::Change, Refusal> {
    let author = caller.author().with_force(force);
    if records.store.in_time(records.store.is_small_deletion(&deletion)).await? {
        return append_as(records, Action::DeleteFiles(deletion), author, None).await;
    }
    submit_and_wait(
        records,
        caller,
        BulkJob { removes: vault_to_delete, ..BulkJob::for_deletion(author, deletion, now_ms()) },
    )
    .await
}

/// Starts a job and waits for it, at most until shortly before the caller's deadline. The job continues either way.
pub(crate) async fn submit_and_wait(
    records: &Records,
    caller: &Caller,
    job: BulkJob,
) -> Result<admin::Change, Refusal> {
    let deadline = caller.deadline.and_then(|deadline| deadline.checked_sub(DEADLINE_MARGIN));
    let wait_deadline = deadline.into_iter().fold(Instant::now() + JOB_WAIT_TIMEOUT, Instant::min);
    let (mut finished, action, store) =
        (records.log.subscribe_finished_jobs(), job.summary.audit_action(), &records.store);
    let id = records.log.submit_bulk_job(store, job).await.map_err(Refusal::from);
    let id = id.inspect_err(|refusal| note_refused(records, action, caller.author(), refusal))?;
    loop {
        drop(
            timeout_at(wait_deadline.min(Instant::now() + POLL_INTERVAL), finished.changed()).await,
        );
        match provisional_change(records, &id).await? {
            Some(change) if Instant::now() >= wait_deadline => return Ok(change),
            Some(_) => {}
            None => {
                let (change, _) =
                    store.in_time(store.change(&id)).await?.ok_or(Refusal::StoreFailed)?;
                return Ok(change.to_wire());
            }
        }
    }
}

/// Returns the provisional change of a running job: its final ID, the count so far, and the current head of the log.
pub(crate) async fn provisional_change(
    records: &Records,
    id: &str,
) -> Result<Option<admin::Change>, Refusal> {
    let job = records.store.in_time(records.store.running_job(id)).await?;
    Ok(job.map(|job| {
        let (head, kind) = (records.log.head(), job.summary.audit_action().as_str().to_owned());
        let (id, ids, by) = (job.lease.job, job.summary.ids, job.by.name);
        let spared = job.summary.spared;
        CommittedChange { id, kind, first: head, last: head, committed_at_ms: 0, ids, spared, by }
            .to_wire()
    }))
}
