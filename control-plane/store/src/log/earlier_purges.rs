//! The end of the purges of earlier log epochs.
//!
//! A new epoch forgets all purges. An edge may keep its disk cache only if it has applied them, because its first position
//! in the new epoch confirms them all.

use bytes::Bytes;
use wcdn_gossip::frame::Frame;
use wcdn_proto::{Change, Position};

use crate::{StoreError, Tx, number, sql};

/// Number of frames that are searched. All older ones count as purges.
const SEARCHED_FRAMES: i64 = 1_024;

/// Returns the end that was recorded when `epoch` began. Earlier versions record none.
pub(super) async fn load(tx: &mut Tx, epoch: u64) -> Result<Option<Position>, StoreError> {
    let row: Option<(i64, i64)> =
        sqlx::query_as("SELECT epoch, seq FROM earlier_purges WHERE for_epoch = $1")
            .bind(sql(epoch))
            .fetch_optional(&mut **tx)
            .await?;
    Ok(row.map(|(epoch, seq)| Position { epoch: number(epoch), seq: number(seq) }))
}

/// Records the end of the purges up to `head` for a new epoch. Call it before the frames are deleted.
pub(super) async fn record(tx: &mut Tx, head: Position, new_epoch: u64) -> Result<(), StoreError> {
    let frames: Vec<(i64, Vec<u8>)> =
        sqlx::query_as("SELECT first_seq, bytes FROM frames ORDER BY first_seq DESC LIMIT $1")
            .bind(SEARCHED_FRAMES)
            .fetch_all(&mut **tx)
            .await?;
    let mut end = head;
    for (first_seq, bytes) in frames {
        if may_purge(bytes.into()) {
            break;
        }
        end.seq = number(first_seq).saturating_sub(1);
    }
    // One recovery can start several epochs before an edge connects. Edges are probably in an epoch that has events,
    // and its start implies all earlier purges.
    if head.seq == 0 {
        end = load(tx, head.epoch).await?.unwrap_or(end);
    }
    sqlx::query("DELETE FROM earlier_purges").execute(&mut **tx).await?;
    sqlx::query("INSERT INTO earlier_purges (for_epoch, epoch, seq) VALUES ($1, $2, $3)")
        .bind(sql(new_epoch))
        .bind(sql(end.epoch))
        .bind(sql(end.seq))
        .execute(&mut **tx)
        .await?;
    Ok(())
}

fn may_purge(encoded: Bytes) -> bool {
    let Ok(frame) = Frame::stored(encoded) else { return true };
    let mut changes = frame.events().changes.iter();
    changes.any(|it| matches!(it, Change::Purge(_) | Change::Unknown { is_ignorable: false }))
}
