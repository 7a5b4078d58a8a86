//! The events of the log, from a position on.

use std::borrow::Cow;

use wcdn_proto::{Change, KeySecret, KeyState, Position, pb::admin::v1 as admin};
use wcdn_store::log::read::StoredFrame;

use crate::{
    auth::Caller,
    ops::streams::{ResponseReceiver, ResponseSender, StreamFactory},
    records::Records,
    refusal::Refusal,
};

pub async fn tail(
    records: &Records,
    streams: &StreamFactory,
    caller: &Caller,
    request: admin::TailEventsRequest,
) -> Result<ResponseReceiver<admin::TailEventsResponse>, Refusal> {
    let room = streams.acquire_permit(caller)?;
    let after = match request.after {
        None => records.log.head(),
        Some(_) => reachable(records, request.after.into()).await?,
    };
    let records = records.clone();
    Ok(streams.spawn_operator_stream(room, caller, move |sender| async move {
        follow(&records, &sender, after, request.follow).await
    }))
}

/// Some events after a position, or the oldest that there are; and after which to go on, if there are more.
#[wcdn_boxed::boxed]
pub async fn page(
    records: &Records,
    streams: &StreamFactory,
    _: &Caller,
    after: Option<Position>,
    limit: usize,
) -> Result<(Vec<admin::TailEventsResponse>, Option<Position>), Refusal> {
    let _room = streams.acquire_read_permit()?;
    let head = records.store.head().await?;
    let mut after = match after {
        Some(after) => reachable(records, after).await?,
        None => Position { epoch: head.epoch, seq: records.store.pruned().await? },
    };
    let mut events = Vec::new();
    while after < head {
        for frame in next_frames(records, after).await? {
            for event in events_after(&frame, after)? {
                if events.len() == limit {
                    return Ok((events, Some(after)));
                }
                after = event.position.into();
                events.push(event);
            }
        }
    }
    Ok((events, None))
}

/// The events of a frame that come after a position.
fn events_after(
    frame: &StoredFrame,
    after: Position,
) -> Result<Vec<admin::TailEventsResponse>, Refusal> {
    let events = frame.events()?;
    let event = |(position, change): (Position, &Change)| admin::TailEventsResponse {
        position: Some(position.into()),
        committed_at_ms: events.committed_at_ms,
        event: Some(without_hashes(change).to_wire()),
    };
    Ok(events.iter().filter(|(position, _)| *position > after).map(event).collect())
}

/// Of a key only which, and until when its texts are good: their hashes and its rate are for edges.
fn without_hashes(change: &Change) -> Cow<'_, Change> {
    match change {
        Change::Key(KeyState { id, secrets, is_revoked, .. }) => {
            let secrets = secrets.iter().map(|it| KeySecret { hash: [0; 32], ..*it }).collect();
            Cow::Owned(Change::Key(KeyState {
                id: id.clone(),
                secrets,
                per_minute: 0,
                is_revoked: *is_revoked,
            }))
        }
        other => Cow::Borrowed(other),
    }
}

/// A position from which the log can be read; the beginning of all means that of the log.
#[wcdn_boxed::boxed]
pub async fn reachable(records: &Records, after: Position) -> Result<Position, Refusal> {
    let head = records.store.head().await?;
    let oldest = Position { epoch: head.epoch, seq: records.store.pruned().await? };
    let after = if after == Position::ORIGIN { Position { seq: 0, ..head } } else { after };
    let is_within = after.epoch == head.epoch && after.seq >= oldest.seq && after <= head;
    if is_within { Ok(after) } else { Err(Refusal::LogTruncated { after, oldest }) }
}

/// The next frames after a position that is below the head.
#[wcdn_boxed::boxed]
pub async fn next_frames(records: &Records, after: Position) -> Result<Vec<StoredFrame>, Refusal> {
    let frames = records.store.frames_after(after.seq).await?;
    if frames.is_empty() {
        // They were pruned meanwhile, or another log has begun.
        let oldest = reachable(records, after).await?;
        return Err(Refusal::LogTruncated { after, oldest });
    }
    Ok(frames)
}

async fn follow(
    records: &Records,
    sender: &ResponseSender<admin::TailEventsResponse>,
    mut after: Position,
    stay: bool,
) -> Result<(), Refusal> {
    let mut heads = records.log.heads();
    loop {
        let head = *heads.borrow_and_update();
        if head.epoch != after.epoch {
            return Err(Refusal::EpochRaised);
        }
        while after < head {
            for frame in next_frames(records, after).await? {
                after = send(sender, &frame, after).await?;
            }
        }
        if !stay || heads.changed().await.is_err() {
            return Ok(());
        }
    }
}

async fn send(
    sender: &ResponseSender<admin::TailEventsResponse>,
    frame: &StoredFrame,
    after: Position,
) -> Result<Position, Refusal> {
    let mut last = after;
    for event in events_after(frame, after)? {
        last = event.position.into();
        sender.send(event).await?;
    }
    Ok(last)
}
