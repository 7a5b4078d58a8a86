//! Preloads: begun, and watched.

use std::{sync::Arc, time::Duration};

use serde_json::json;
use tokio::time::{Instant, sleep};
use wcdn_proto::{BlobId, pb::admin::v1 as admin};
use wcdn_store::{
    audit::model::{AuditCategory, AuditDraft},
    now_ms,
};

use crate::{
    auth::{Caller, Operation},
    fleet::Nodes,
    ops::{
        parse,
        streams::{ResponseReceiver, ResponseSender, StreamFactory},
    },
    purge::ops::urls::UrlContext,
    records::Records,
    refusal::Refusal,
};

/// Between two messages.
const BETWEEN: Duration = Duration::from_millis(200);

pub async fn begin(
    records: &Records,
    nodes: &Nodes,
    urls: &UrlContext,
    caller: &Caller,
    mut request: admin::PreloadRequest,
) -> Result<admin::PreloadResponse, Refusal> {
    urls.replace_all(caller, &mut request.ids).await?;
    let ids = parse::pinned(&request.ids)?;
    let job = start_job(nodes, caller, &ids, &request.regions)?;
    let draft = AuditDraft::new_successful(
        AuditCategory::Operation,
        const { Operation::Preload.audit_action() },
        caller.author(),
    );
    let detail = json!({"ids": ids.len(), "regions": request.regions});
    records.audit.note(AuditDraft { target: job.id.clone(), detail, ..draft });
    Ok(admin::PreloadResponse { job: Some(job) })
}

/// Starts an operator's preload of distinct blobs in the named regions, or in all regions if none is named.
pub(crate) fn start_job(
    nodes: &Nodes,
    caller: &Caller,
    ids: &[BlobId],
    regions: &[String],
) -> Result<admin::PreloadJob, Refusal> {
    let regions = parse::regions(regions)?;
    let mut preloads = nodes.preloads.lock();
    let begun = preloads.begin(ids, regions, Instant::now(), now_ms());
    let id = begun.map_err(|refused| match Refusal::from(refused) {
        Refusal::NoNodes { region, .. } => {
            Refusal::NoNodes { region, known: preloads.known_regions() }
        }
        other => other,
    })?;
    preloads.include_large_blobs(&id);
    tracing::info!(job = id, by = caller.key.name, blobs = ids.len(), "preload started");
    preloads.standing(&id).ok_or(Refusal::NoPreload { id })
}

pub fn watch(
    nodes: &Arc<Nodes>,
    streams: &StreamFactory,
    caller: &Caller,
    request: admin::WatchPreloadRequest,
) -> Result<ResponseReceiver<admin::WatchPreloadResponse>, Refusal> {
    let room = streams.acquire_permit(caller)?;
    let id = request.job_id;
    // It is told at once if there is no such job.
    standing(nodes, &id)?;
    let nodes = Arc::clone(nodes);
    Ok(streams.spawn_operator_stream(room, caller, |sender| async move {
        follow(&nodes, &sender, &id).await
    }))
}

async fn follow(
    nodes: &Nodes,
    sender: &ResponseSender<admin::WatchPreloadResponse>,
    id: &str,
) -> Result<(), Refusal> {
    let mut updates = nodes.preloads.lock().updates();
    let mut sent = None;
    loop {
        updates.mark_unchanged();
        let job = standing(nodes, id)?;
        let is_settled = job.settled;
        if sent.as_ref() != Some(&job) {
            sender.send(admin::WatchPreloadResponse { job: Some(job.clone()) }).await?;
            sent = Some(job);
        }
        if is_settled {
            return Ok(());
        }
        sleep(BETWEEN).await;
        // `Nodes` has its other end.
        drop(updates.changed().await);
    }
}

/// How far a preload is.
pub fn standing(nodes: &Nodes, id: &str) -> Result<admin::PreloadJob, Refusal> {
    let unknown = || Refusal::NoPreload { id: id.chars().take(80).collect() };
    nodes.preloads.lock().standing(id).ok_or_else(unknown)
}
