//! All that a node must know to begin.

use std::future::pending;

use bytes::Bytes;
use tonic::Request;
use wcdn_core::{
    log::Log,
    ops::streams::{ResponseReceiver, ResponseSender},
    refusal::Refusal,
    services::Services,
};
use wcdn_proto::{REMOVAL_SLOTS, pb::edge::v1 as edge};

use super::access::admit_edge;
use crate::server::admit;

/// Slots of one message: at most 240 kB.
const SLOTS: usize = 16_384;

/// Ids of one message: at most 160 kB.
const IDS: usize = 4_096;

pub(crate) fn get(
    services: &Services,
    request: Request<edge::GetSnapshotRequest>,
) -> Result<ResponseReceiver<edge::GetSnapshotResponse>, Refusal> {
    admit_edge(services, &request)?;
    // Each holds a copy of what is not zero in the table: 12 MiB at most, and the ids withheld or
    // pinned.
    let room = services.streams.acquire_read_permit()?;
    let deadline = admit::deadline(request.metadata());
    let log = services.records.log.clone();
    Ok(services.streams.spawn_with_deadline(room, deadline, pending(), |sender| async move {
        send(&log, &sender).await
    }))
}

async fn send(
    log: &Log,
    sender: &ResponseSender<edge::GetSnapshotResponse>,
) -> Result<(), Refusal> {
    let Copied { head, removed, blocked, pinned, revoked_keys } = copy(log);
    part(sender, edge::get_snapshot_response::Part::Head(head)).await?;
    for removed in removed.chunks(SLOTS) {
        let (slots, seqs) = removed.iter().copied().unzip();
        let removed = edge::RemovedSlots { slots, seqs };
        part(sender, edge::get_snapshot_response::Part::Removed(removed)).await?;
    }
    for ids in blocked.chunks(IDS) {
        let blocked = edge::BlockedIds { ids: ids.to_vec() };
        part(sender, edge::get_snapshot_response::Part::Blocked(blocked)).await?;
    }
    for ids in pinned.chunks(IDS) {
        let pinned = edge::PinnedIds { ids: ids.to_vec() };
        part(sender, edge::get_snapshot_response::Part::Pinned(pinned)).await?;
    }
    for ids in revoked_keys.chunks(IDS) {
        let revoked = edge::RevokedKeys { ids: ids.to_vec() };
        part(sender, edge::get_snapshot_response::Part::RevokedKeys(revoked)).await?;
    }
    Ok(())
}

/// What a snapshot is made of.
struct Copied {
    head: edge::SnapshotHead,
    removed: Vec<(u32, u64)>,
    blocked: Vec<Bytes>,
    pinned: Vec<Bytes>,
    revoked_keys: Vec<String>,
}

/// All of one position: the lock is held for the copy, not while it is sent.
fn copy(log: &Log) -> Copied {
    let state = log.state().read();
    let head = edge::SnapshotHead {
        position: Some(state.position().into()),
        floor_seq: state.floor(),
        slots: REMOVAL_SLOTS,
        earlier_purges_end: state.earlier_purges_end.map(Into::into),
        signature: log.sign_position(state.position()),
    };
    let blocked = state.blocks().iter().map(|id| id.to_vec().into()).collect();
    let pinned = state.pins().iter().map(|id| id.as_bytes().to_vec().into()).collect();
    let revoked_keys = state.revoked_keys().iter().map(ToString::to_string).collect();
    Copied { head, removed: state.removed().collect(), blocked, pinned, revoked_keys }
}

async fn part(
    sender: &ResponseSender<edge::GetSnapshotResponse>,
    part: edge::get_snapshot_response::Part,
) -> Result<(), Refusal> {
    sender.send(edge::GetSnapshotResponse { part: Some(part) }).await
}
