//! Forgetting old frames without forgetting what they did, and beginning a log anew.

use std::collections::HashMap;

use wcdn_proto::{Change, Position, Purge, removal_slot};

use super::{earlier_purges, read};
use crate::{
    Commit, End, ROWS, Store, StoreError, Tx,
    db::{listen, statement::Statement},
    files::last_modified,
    jobs::FencingToken,
    number, sites, sql,
};

/// Frames of one transaction, so that changes need not wait long for it.
const FRAMES: i64 = 20;

/// Changes of one transaction.
const CHANGES: i64 = 1_000;

/// How long a token makes two requests one.
const TOKENS_MS: u64 = 24 * 60 * 60 * 1_000;

/// Whether edges may know other events than the log has at the same positions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Positions {
    Unique,
    Reused,
}

/// What may be forgotten.
#[derive(Debug, Clone, Copy)]
pub struct Retention {
    /// Frames and changes that were committed before: Unix time in milliseconds.
    pub before_ms: u64,
    /// Frames that begin at or before this event.
    pub upto: u64,
}

#[derive(Default)]
struct Folded {
    removed: HashMap<u32, u64>,
    floor: u64,
    last: u64,
}

impl Store {
    /// The first event of the latest frame that is beyond so many; 0 if there is none. It is counted on
    /// a connection that reads: changes need not wait for it.
    pub async fn beyond(&self, max_frames: u64) -> Result<u64, StoreError> {
        let first: Option<i64> = sqlx::query_scalar(
            "SELECT first_seq FROM frames ORDER BY first_seq DESC LIMIT 1 OFFSET $1",
        )
        .bind(sql(max_frames))
        .fetch_optional(&self.readers)
        .await?;
        Ok(number(first.unwrap_or(0)))
    }

    /// Folds some of the oldest frames into the checkpoint. Says how many.
    pub async fn prune(
        &self,
        retention: Retention,
        fence: FencingToken,
    ) -> Result<u64, StoreError> {
        self.log_transaction(fence, |mut tx, _| async {
            let (seq, floor): (i64, i64) =
                sqlx::query_as("SELECT seq, floor_seq FROM checkpoint").fetch_one(&mut *tx).await?;
            let mut folded =
                Folded { floor: number(floor), last: number(seq), ..Folded::default() };
            let mut count = 0;
            for (first, last, at_ms, bytes) in oldest(&mut tx).await? {
                // A clock that was set back leaves old frames behind younger ones: those wait.
                if number(first) > retention.upto && number(at_ms) >= retention.before_ms {
                    break;
                }
                if number(first) != folded.last + 1 {
                    return Err(StoreError::Damaged { what: "log" });
                }
                folded.take(&bytes)?;
                folded.last = number(last);
                count += 1;
            }
            if count > 0 {
                folded.store(&mut tx).await?;
            }
            Ok(Commit(tx, count))
        })
        .await
    }

    /// Forgets some changes that are older than the log, and some tokens that are older than a day, by the
    /// database's clock. Says whether there may be more.
    pub async fn prune_changes(
        &self,
        before_ms: u64,
        now_ms: u64,
        fence: FencingToken,
    ) -> Result<bool, StoreError> {
        let tokens_ms = now_ms.saturating_sub(TOKENS_MS);
        self.transaction(fence, |mut tx| async {
            let mut is_more = false;
            for (some, before_ms) in [
                (
                    "DELETE FROM changes WHERE id IN \
                     (SELECT id FROM changes WHERE committed_at_ms < $1 LIMIT $2)",
                    before_ms,
                ),
                (
                    "DELETE FROM receipts WHERE change_id IN \
                     (SELECT change_id FROM receipts WHERE committed_at_ms < $1 LIMIT $2)",
                    before_ms,
                ),
                (
                    "UPDATE changes SET token = NULL WHERE id IN (SELECT id FROM changes \
                     WHERE token IS NOT NULL AND committed_at_ms < $1 LIMIT $2)",
                    tokens_ms,
                ),
            ] {
                let done =
                    sqlx::query(some).bind(sql(before_ms)).bind(CHANGES).execute(&mut *tx).await?;
                is_more |= number(CHANGES) == done.rows_affected();
            }
            Ok(Commit(tx, is_more))
        })
        .await
    }

    /// Starts a higher log epoch, which is at least `least`. Edges keep only their disk caches. Blocks and pins remain.
    pub async fn raise_epoch(&self, least: u64) -> Result<Position, StoreError> {
        let (tx, end) = self.lock_log().await?;
        self.begin_anew(tx, end, least, Positions::Unique).await
    }

    /// Like [`Self::raise_epoch`], for a database that may have accepted writes since it was rolled back. Positions are then
    /// ambiguous, so edges also discard their disk caches.
    pub async fn raise_epoch_after_rollback(&self, least: u64) -> Result<Position, StoreError> {
        let (tx, end) = self.lock_log().await?;
        self.begin_anew(tx, end, least, Positions::Reused).await
    }

    /// Starts an epoch above that of an unrelated log, unless the current one is. Returns the head.
    pub async fn raise_epoch_above(&self, epoch: u64) -> Result<Position, StoreError> {
        let (tx, end) = self.lock_log().await?;
        if end.head.epoch > epoch {
            return Ok(end.head);
        }
        self.begin_anew(tx, end, epoch.saturating_add(1), Positions::Unique).await
    }

    /// Starts an epoch if the log belongs to another history of the database, or ends before what is known
    /// of it; else says where it ends.
    pub async fn raise_if_replaced(&self, known: Position) -> Result<Position, StoreError> {
        let (tx, end) = self.lock_log().await?;
        if end.check().is_ok() && end.head >= known {
            return Ok(end.head);
        }
        // A changed marker stops all writes. Any other older copy has accepted them until now.
        let positions = if end.check().is_ok() { Positions::Reused } else { Positions::Unique };
        self.begin_anew(tx, end, known.epoch.saturating_add(1), positions).await
    }

    async fn begin_anew(
        &self,
        mut tx: Tx,
        end: End,
        least: u64,
        positions: Positions,
    ) -> Result<Position, StoreError> {
        let epoch = end.now_ms.max(least).max(end.head.epoch.saturating_add(1));
        if positions == Positions::Unique {
            earlier_purges::record(&mut tx, end.head, epoch).await?;
        }
        sqlx::query("UPDATE head SET epoch = $1, seq = 0, lineage = $2")
            .bind(sql(epoch))
            .bind(end.present)
            .execute(&mut *tx)
            .await?;
        sqlx::query("UPDATE checkpoint SET seq = 0, floor_seq = 0").execute(&mut *tx).await?;
        sqlx::query("DELETE FROM removed").execute(&mut *tx).await?;
        sqlx::query("DELETE FROM frames").execute(&mut *tx).await?;
        sites::invalidate::for_new_epoch(&mut tx).await?;
        last_modified::advance_all(&mut tx).await?;
        // A lost transaction may have used any of these URLs.
        sqlx::query("UPDATE upload_urls SET expires_at_ms = 0 WHERE file = ''")
            .execute(&mut *tx)
            .await?;
        // It may also have revoked any session.
        sqlx::query("UPDATE sessions SET expires_at_ms = 0").execute(&mut *tx).await?;
        if self.is_shared() {
            listen::tell(&mut tx, self.teller).await?;
        }
        tx.commit().await?;
        Ok(Position { epoch, seq: 0 })
    }
}

async fn oldest(tx: &mut Tx) -> Result<Vec<(i64, i64, i64, Vec<u8>)>, StoreError> {
    let rows = sqlx::query_as(
        "SELECT first_seq, last_seq, committed_at_ms, bytes FROM frames \
         ORDER BY first_seq LIMIT $1",
    )
    .bind(FRAMES)
    .fetch_all(&mut **tx)
    .await?;
    Ok(rows)
}

impl Folded {
    fn take(&mut self, bytes: &[u8]) -> Result<(), StoreError> {
        let events = read::decode(&bytes.to_vec().into())?;
        for (position, change) in events.iter() {
            match change {
                Change::Purge(Purge::Ids(ids)) => ids.iter().for_each(|id| {
                    self.removed.insert(removal_slot(id), position.seq);
                }),
                Change::Purge(Purge::All) | Change::Unknown { is_ignorable: false } => {
                    self.floor = position.seq;
                }
                Change::Block(_)
                | Change::Unblock(_)
                | Change::Pin(_)
                | Change::Unpin(_)
                | Change::Origins { .. }
                | Change::Key(_)
                | Change::Certified(_)
                | Change::Names(_)
                | Change::Ids(_)
                | Change::Barrier
                | Change::Unknown { is_ignorable: true } => {}
            }
        }
        Ok(())
    }

    async fn store(self, tx: &mut Tx) -> Result<(), StoreError> {
        let removed: Vec<_> = self.removed.into_iter().collect();
        for removed in removed.chunks(ROWS) {
            let mut upsert = Statement::new(tx, "INSERT INTO removed (slot, seq) VALUES ");
            upsert.rows(removed, |row, (slot, seq)| {
                row.bind(i64::from(*slot)).bind(sql(*seq));
            });
            upsert.push(" ON CONFLICT (slot) DO UPDATE SET seq = excluded.seq");
            upsert.build().execute(&mut **tx).await?;
        }
        // By the key, lest every frame be read: the next one begins behind the last of these.
        sqlx::query("DELETE FROM frames WHERE first_seq <= $1")
            .bind(sql(self.last))
            .execute(&mut **tx)
            .await?;
        sqlx::query("UPDATE checkpoint SET seq = $1, floor_seq = $2")
            .bind(sql(self.last))
            .bind(sql(self.floor))
            .execute(&mut **tx)
            .await?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use wcdn_gossip::frame::SigningKey;

    use super::*;
    use crate::{
        audit::author::Author,
        log::{
            Most,
            model::{Action, Request},
        },
        testing::{Backend, on_both},
    };

    on_both!(a_new_epoch_records_the_last_purge_unless_positions_were_reused);

    async fn append(store: &Store, action: Action) -> Position {
        let key = Arc::new(SigningKey::from_seed(&[7; 32]));
        let most = Most { blocks: 1, pins: 1, keys: 1 };
        let request = Request { action, by: Author::internal("test"), token: None };
        store.append(&key, most, &[request]).await.unwrap().head
    }

    async fn a_new_epoch_records_the_last_purge_unless_positions_were_reused(on: Backend) {
        let (_fresh, store) = on.store().await;
        let purge = append(&store, Action::ForcedPurge(Purge::All)).await;
        append(&store, Action::Barrier).await;
        for _ in 0..2 {
            let before = store.head().await.unwrap();
            let head = store.raise_epoch_above(before.epoch).await.unwrap();
            assert_eq!(store.raise_epoch_above(before.epoch).await.unwrap(), head);
            assert_eq!(store.fold().await.unwrap().earlier_purges_end, Some(purge));
        }
        let used = append(&store, Action::Barrier).await;
        store.raise_epoch(0).await.unwrap();
        assert_eq!(
            store.fold().await.unwrap().earlier_purges_end,
            Some(Position { seq: 0, ..used })
        );

        store.raise_epoch_after_rollback(0).await.unwrap();
        assert_eq!(store.fold().await.unwrap().earlier_purges_end, None);
        let lost = Position { seq: 9, ..store.head().await.unwrap() };
        store.raise_if_replaced(lost).await.unwrap();
        assert_eq!(store.fold().await.unwrap().earlier_purges_end, None);
    }
}
