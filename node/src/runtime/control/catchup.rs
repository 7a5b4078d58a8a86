//! What was missed of the log: its frames, or a snapshot where it no longer has them.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use tokio::time::{sleep, timeout};
use tonic::{Code, Status, Streaming};
use wcdn_gossip::seam::{Catchup, CatchupError, CaughtUp};
use wcdn_types::{
    BlobId, ContentId, KeyId, MAX_BLOCKS, MAX_PINS, Position, REMOVAL_SLOTS,
    pb::edge::v1::{
        GetSnapshotRequest, GetSnapshotResponse, ListRoutesRequest, ReplayRequest, SnapshotHead,
        edge_service_client::EdgeServiceClient, get_snapshot_response::Part,
        route_service_client::RouteServiceClient,
    },
};

use super::{Client, OpenSessions, bulk::BulkTransport};
use crate::{
    event_log::{Log, proof::PositionProof, removed::Removals},
    events::apply::{Applier, Snapshot},
};

/// Reads the log of a control plane that there is a session with: of the one that was of use last, else
/// of the others.
#[derive(Debug)]
pub struct ControlCatchup {
    open_sessions: OpenSessions,
    applier: Arc<Applier>,
    log: Arc<Log>,
}

/// Why the log cannot be read.
#[derive(Debug, thiserror::Error)]
enum Trouble {
    #[error("no control plane is connected")]
    NotConnected,
    #[error("the control plane returned an error")]
    Refused(#[from] Status),
    #[error("the control plane sent no data for {0:?}")]
    Silent(Duration),
    #[error(
        "the control plane sent an outdated snapshot of its state, from an earlier event log (position \
         {epoch}.{seq})"
    )]
    Old { epoch: u64, seq: u64 },
    #[error("the snapshot {0}")]
    Malformed(&'static str),
}

/// Timeout for each message of a replay.
const PATIENCE: Duration = Duration::from_secs(10);

/// How long a replay runs alone before it is also requested from another session. Keep-alives take up to 10 s to
/// detect a dead connection, and a block must not wait for that.
const HEDGE_AFTER: Duration = Duration::from_secs(1);

/// How long the snapshot of a new epoch waits for the routes of sites. Its blocks and the next lease wait as long.
const ROUTES_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum size of those routes.
const MAX_ROUTES_BYTES: usize = 256 << 20;

/// Bytes of frames that are taken at once; the rest is asked for again.
const MAX_FRAMES: usize = 4 << 20;

impl ControlCatchup {
    /// Applies snapshots by `applier`, over the connection of a session.
    pub fn new(open_sessions: OpenSessions, applier: Arc<Applier>, log: Arc<Log>) -> Self {
        Self { open_sessions, applier, log }
    }

    async fn read(&self, after: Position) -> Result<CaughtUp, Trouble> {
        let applied = self.log.positions.applied();
        if after.epoch == 0 && applied.epoch > 0 {
            // The first snapshot was taken. Another one would cost all that was filled since.
            return Ok(CaughtUp::Snapshot(applied));
        }
        let sessions = self.open_sessions.connections().await;
        let reached = self.log.positions.applied();
        if after.epoch == 0 && reached.epoch > 0 {
            // A peer supplied the first snapshot during the wait for a session.
            return Ok(CaughtUp::Snapshot(reached));
        }
        let mut trouble = Trouble::NotConnected;
        let mut for_snapshot = Vec::new();
        for (number, connections) in sessions {
            let mut client = Client::new(connections.session());
            let frames = match after.epoch {
                0 => Ok(None),
                _ => tokio::select! {
                    frames = self.replay(&mut client, after) => frames,
                    Some(frames) = self.hedge(number, after) => return Ok(CaughtUp::Frames(frames)),
                },
            };
            match frames {
                Ok(Some(frames)) => {
                    self.open_sessions.prefer(number);
                    return Ok(CaughtUp::Frames(frames));
                }
                Ok(None) => for_snapshot.push((number, connections.bulk())),
                Err(error) => trouble = error,
            }
        }
        // Last, since it costs all that is held: none of them has the frames.
        for (number, transport) in for_snapshot {
            match Box::pin(self.take_snapshot(transport)).await {
                Ok(at) => {
                    self.open_sessions.prefer(number);
                    return Ok(CaughtUp::Snapshot(at));
                }
                Err(error) => trouble = error,
            }
        }
        Err(trouble)
    }

    /// Replays from another session, including one that opens later, while session `slow` does not respond.
    ///
    /// # Cancel safety
    /// Cancel safe: a replay only reads.
    async fn hedge(&self, slow: u64, after: Position) -> Option<Vec<Bytes>> {
        sleep(HEDGE_AFTER).await;
        let (number, mut client) = self.open_sessions.other_than(slow).await?;
        let frames = self.replay(&mut client, after).await.ok()??;
        self.open_sessions.prefer(number);
        Some(frames)
    }

    async fn take_snapshot(&self, transport: BulkTransport) -> Result<Position, Trouble> {
        let mut client = EdgeServiceClient::new(transport.clone());
        let snapshot = client.get_snapshot(GetSnapshotRequest {}).await?.into_inner();
        let (head, snapshot) = collect(snapshot).await?;
        let at = Position::from(head.position);
        if at.epoch > self.log.removed.epoch() {
            self.reload_routes(transport).await;
        }
        if let Some(proof) = PositionProof::from_signature(at, &head.signature) {
            self.applier.set_proof(proof);
        }
        let earlier_purges_end = head.earlier_purges_end.map(Position::from);
        match self.applier.enforce_snapshot(&snapshot, earlier_purges_end) {
            true => Ok(at),
            false => Err(Trouble::Old { epoch: at.epoch, seq: at.seq }),
        }
    }

    /// Replaces the routes with ones that a downloaded snapshot will not discard. Otherwise every site would need a
    /// lookup at the same moment, and those beyond the limit on lookups would return 503.
    async fn reload_routes(&self, transport: BulkTransport) {
        let Some(names) = self.applier.names().filter(|names| names.has_routes()) else { return };
        let mut client =
            RouteServiceClient::new(transport).max_decoding_message_size(MAX_ROUTES_BYTES);
        match timeout(ROUTES_TIMEOUT, client.list_routes(ListRoutesRequest::default())).await {
            Ok(Ok(routes)) => drop(names.insert_routes(routes.into_inner())),
            failure => tracing::warn!(
                ?failure,
                "cannot load the routes of sites before a new log epoch; loading them afterwards"
            ),
        }
    }

    /// `None` if only a snapshot helps.
    async fn replay(
        &self,
        client: &mut Client,
        after: Position,
    ) -> Result<Option<Vec<Bytes>>, Trouble> {
        let request = ReplayRequest { after: Some(after.into()) };
        let mut replay = match timed(client.replay(request)).await {
            Ok(replay) => replay.into_inner(),
            Err(error) if is_out_of_range(&error) => return Ok(None),
            Err(error) => return Err(error),
        };
        let (mut frames, mut size) = (Vec::new(), 0);
        while size < MAX_FRAMES {
            match timed(replay.message()).await {
                Ok(Some(more)) => {
                    size += more.frames.iter().map(Bytes::len).sum::<usize>();
                    frames.extend(more.frames);
                }
                // What came by then is true, and leads to another question.
                Err(_) if !frames.is_empty() => break,
                Err(error) if is_out_of_range(&error) => return Ok(None),
                Err(error) => return Err(error),
                Ok(None) if frames.is_empty() => {
                    self.log.positions.head(after);
                    break;
                }
                Ok(None) => break,
            }
        }
        Ok(Some(frames))
    }
}

impl Catchup for ControlCatchup {
    async fn catch_up(&self, after: Position) -> Result<CaughtUp, CatchupError> {
        self.read(after).await.map_err(|trouble| CatchupError(Box::new(trouble)))
    }
}

fn is_out_of_range(error: &Trouble) -> bool {
    matches!(error, Trouble::Refused(status) if status.code() == Code::OutOfRange)
}

async fn timed<T>(answer: impl Future<Output = Result<T, Status>>) -> Result<T, Trouble> {
    match timeout(PATIENCE, answer).await {
        Ok(answer) => Ok(answer?),
        Err(_elapsed) => Err(Trouble::Silent(PATIENCE)),
    }
}

async fn collect(
    mut parts: Streaming<GetSnapshotResponse>,
) -> Result<(SnapshotHead, Snapshot), Trouble> {
    let Some(Part::Head(head)) = parts.message().await?.and_then(|first| first.part) else {
        return Err(Trouble::Malformed("does not start with a header"));
    };
    let mut collected = Collected::new(&head);
    if head.floor_seq > collected.position.seq {
        return Err(Trouble::Malformed("has a full purge later than its own log position"));
    }
    while let Some(GetSnapshotResponse { part }) = parts.message().await? {
        if let Some(part) = part {
            collected.add(part)?;
        }
    }
    let Collected { position, removals, blocked, pinned, revoked_keys } = collected;
    Ok((head, Snapshot { position: Some(position), removals, blocked, pinned, revoked_keys }))
}

/// A snapshot so far.
struct Collected {
    position: Position,
    /// `None` if its slots are others than ours.
    removals: Option<Removals>,
    blocked: Vec<ContentId>,
    pinned: Vec<BlobId>,
    revoked_keys: Vec<KeyId>,
}

impl Collected {
    fn new(head: &SnapshotHead) -> Self {
        let position = Position::from(head.position);
        let removals = (head.slots == REMOVAL_SLOTS).then_some(Removals {
            epoch: position.epoch,
            floor: head.floor_seq,
            slots: Vec::new(),
        });
        Self {
            position,
            removals,
            blocked: Vec::new(),
            pinned: Vec::new(),
            revoked_keys: Vec::new(),
        }
    }

    fn add(&mut self, part: Part) -> Result<(), Trouble> {
        match part {
            Part::Head(_) => return Err(Trouble::Malformed("has two headers")),
            Part::Removed(removed) => {
                if removed.slots.len() != removed.seqs.len() {
                    return Err(Trouble::Malformed(
                        "has different numbers of purge slots and sequence numbers",
                    ));
                }
                let Some(removals) = &mut self.removals else { return Ok(()) };
                let most = REMOVAL_SLOTS as usize;
                if removals.slots.len() + removed.slots.len() > most
                    || removed.slots.iter().any(|slot| *slot >= REMOVAL_SLOTS)
                {
                    return Err(Trouble::Malformed("has purge slots that are out of range"));
                }
                // Nothing that is fetched could ever be as new.
                if removed.seqs.iter().any(|seq| *seq > self.position.seq) {
                    return Err(Trouble::Malformed("has a purge later than its own log position"));
                }
                removals.slots.extend(removed.slots.into_iter().zip(removed.seqs));
            }
            Part::Blocked(blocked) => {
                for id in &blocked.ids {
                    let id = ContentId::try_from(&id[..]);
                    self.blocked.push(id.map_err(|_| Trouble::Malformed("blocks an invalid ID"))?);
                }
                if self.blocked.len() > MAX_BLOCKS {
                    return Err(Trouble::Malformed("exceeds the limit on blocked IDs"));
                }
            }
            Part::Pinned(pinned) => {
                for id in &pinned.ids {
                    let id = BlobId::try_from(&id[..]);
                    self.pinned
                        .push(id.map_err(|_| Trouble::Malformed("pins an invalid blob ID"))?);
                }
                if self.pinned.len() > MAX_PINS {
                    return Err(Trouble::Malformed("exceeds the limit on pinned blobs"));
                }
            }
            Part::RevokedKeys(revoked) => {
                for id in &revoked.ids {
                    let id =
                        id.parse().map_err(|_| Trouble::Malformed("revokes an invalid key ID"));
                    self.revoked_keys.push(id?);
                }
            }
        }
        Ok(())
    }
}
