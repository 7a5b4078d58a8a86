//! Waiting until the URLs of uploaded files work on every edge.
//!
//! The wait polls, and holds nothing between polls: no upload slot, stream permit or database connection.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use wcdn_proto::{Position, pb::admin::v1::VersionState};
use wcdn_store::{now_ms, publishing::batch_hints::BatchHint, uploads::UploadedVersion};

use super::accepted::{AcceptedFiles, load_uploaded_file};
use crate::{
    auth::Caller,
    files::ops::FileView,
    fleet::{Nodes, tracker::State},
    records::Records,
    refusal::Refusal,
};

/// Bounds of the poll interval, which is a tenth of the time waited so far.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(20);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(500);

enum ServingProgress {
    Pending,
    /// The file is served, or has no URL to wait for because it was deleted or trashed.
    Done,
    Failed,
}

/// Returns once every file can be fetched from every edge by ID and by name, or as soon as one file has failed. The caller sets the
/// deadline; the future is safe to cancel.
#[wcdn_boxed::boxed]
pub async fn until_served(
    records: &Records,
    nodes: &Nodes,
    view: &FileView,
    caller: &Caller,
    files: &AcceptedFiles,
) -> Result<(), Refusal> {
    let start = Instant::now();
    if let Some(vault) = &files.unbatched_in
        && caller.needs(wcdn_proto::Scope::FilesUpload).is_ok()
    {
        records.store.hint_batch(vault, BatchHint::Wait, now_ms()).await;
    }
    let mut pending: Vec<&UploadedVersion> = files.versions.iter().collect();
    loop {
        let round = Instant::now();
        for version in std::mem::take(&mut pending) {
            match check_progress(records, view, caller, version).await? {
                ServingProgress::Pending => pending.push(version),
                ServingProgress::Done => {}
                ServingProgress::Failed => return Ok(()),
            }
        }
        if pending.is_empty() {
            break;
        }
        // A large form must not keep a database connection busy all the time.
        sleep(poll_interval(start).max(round.elapsed())).await;
    }
    // All events that announce these blobs and names are in the log by now.
    let (head, start) = (records.store.in_time(records.store.head()).await?, Instant::now());
    while !is_log_applied_by_edges(nodes, head) {
        sleep(poll_interval(start)).await;
    }
    Ok(())
}

async fn check_progress(
    records: &Records,
    view: &FileView,
    caller: &Caller,
    version: &UploadedVersion,
) -> Result<ServingProgress, Refusal> {
    let file = load_uploaded_file(records, caller, version).await?;
    let Some(file) = file.filter(|file| file.trashed_at_ms == 0) else {
        return Ok(ServingProgress::Done);
    };
    if matches!(file.current.stored.state, VersionState::Failed | VersionState::Expired) {
        return Ok(ServingProgress::Failed);
    }
    let store = &records.store;
    let is_done = view.is_in_final_state(&view.file(&file))
        && !store.in_time(store.is_name_pending(&file.vault, &file.name)).await?;
    Ok(if is_done { ServingProgress::Done } else { ServingProgress::Pending })
}

/// Checks that every edge that may serve requests has applied the log up to `head`.
fn is_log_applied_by_edges(nodes: &Nodes, head: Position) -> bool {
    let nodes = nodes.tracker.lock().nodes(Instant::now());
    nodes
        .iter()
        .all(|node| matches!(node.state, State::Fenced | State::Lost) || node.applied >= head)
}

fn poll_interval(start: Instant) -> Duration {
    (start.elapsed() / 10).clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL)
}
