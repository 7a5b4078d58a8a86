//! Storage of the audit log: an append-only hash chain, pruned from its oldest entry.

pub mod author;
pub(crate) mod change_entries;
mod list;
pub mod model;
mod names;
pub(crate) mod queue;

use serde_json::{json, value::RawValue};
use wcdn_proto::audit::{AuditEntry, AuditHash, AuditLink};

pub use self::list::{Filter, Forgotten, Order};
use self::model::{AuditAction, AuditDraft};
use crate::{
    Commit, ROWS, Rollback, Store, StoreError, Tx,
    db::{row::from_row, statement::Statement},
    jobs::FencingToken,
    number, sql,
    webhooks::outbox,
};

/// Entries that are forgotten in one transaction.
const FORGOTTEN: i64 = 1_000;

/// A clock that is set back by more is told of: the seconds that others are off are nothing new.
const CLOCK_STEP_MS: i64 = 60_000;

/// Where the chain ends and begins, at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ends {
    /// The last entry.
    pub last: AuditLink,
    /// The last one that was forgotten.
    pub floor: AuditLink,
    /// The hash of the entry that was asked about, if it is there.
    pub known: Option<AuditHash>,
}

/// A new store gets the end of an empty chain.
pub(crate) async fn begin(tx: &mut Tx) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO audit_head (one, seq, hash, floor_seq, floor_hash) VALUES (1, 0, $1, 0, $1) \
         ON CONFLICT DO NOTHING",
    )
    .bind(&[0_u8; 32][..])
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Records entries and their webhook events, to commit with `tx`. A writer of the event log must already hold its lock.
pub(crate) async fn append(tx: &mut Tx, drafts: &[AuditDraft]) -> Result<(), StoreError> {
    if drafts.is_empty() {
        return Ok(());
    }
    // Boxed to keep the future of every audited write small.
    if outbox::is_queued(tx) {
        Box::pin(queue::push(tx, drafts)).await
    } else {
        Box::pin(append_to_chain(tx, drafts)).await
    }
}

/// Like [`append`], but records only the webhook events if the head is damaged. That error occurs only on SQLite, which has no
/// queue, and where a failed statement does not abort the transaction.
pub(crate) async fn append_unless_damaged(
    tx: &mut Tx,
    drafts: &[AuditDraft],
) -> Result<(), StoreError> {
    match append(tx, drafts).await {
        Err(error) if is_damaged_head(&error) => {
            tracing::error!(%error, "the audit chain's head is damaged; entries were not recorded");
        }
        result => return result,
    }
    let head = lock_head(tx).await?;
    Box::pin(outbox::enqueue_for_audit(tx, drafts, &head.wanted, head.clock_ms)).await
}

/// Returns whether extending the chain failed because its head is rewound or malformed.
fn is_damaged_head(error: &StoreError) -> bool {
    match error {
        StoreError::Database(sqlx::Error::Database(error)) => error.is_unique_violation(),
        error => matches!(error, StoreError::Damaged { what: "audit head" }),
    }
}

/// Chains entries without queueing them. Holds the lock on the head until `tx` ends.
async fn append_to_chain(tx: &mut Tx, drafts: &[AuditDraft]) -> Result<(), StoreError> {
    let head = lock_head(tx).await?;
    let now = head.clock_ms.max(head.at_ms);
    let entries = drafts.iter().map(|draft| UnchainedEntry::new(draft, now)).collect();
    extend_chain(tx, &head, entries).await?;
    outbox::enqueue_for_audit(tx, drafts, &head.wanted, now).await
}

from_row! {
    struct Head {
        seq: i64,
        hash: Vec<u8>,
        /// Timestamp of the last entry.
        at_ms: i64,
        /// The database's current time.
        clock_ms: i64,
        /// The event patterns of all webhooks.
        wanted: String,
    }
}

from_row! {
    struct UnchainedEntry {
        at_ms: i64,
        class: String,
        action: String,
        outcome: String,
        key_id: String,
        key_name: String,
        address: String,
        request_id: String,
        target: String,
        count: i64,
        detail: String,
    }
}

impl UnchainedEntry {
    fn new(draft: &AuditDraft, at_ms: i64) -> Self {
        let AuditDraft { class, action, outcome, author, target, count, detail, files: _ } = draft;
        Self {
            at_ms,
            class: class.as_str().to_owned(),
            action: action.as_str().to_owned(),
            outcome: outcome.as_str().to_owned(),
            key_id: author.key_id.clone(),
            key_name: author.name.clone(),
            address: author.address.clone(),
            request_id: author.request_id.clone(),
            target: target.clone(),
            count: sql(*count),
            detail: detail.to_string(),
        }
    }

    /// Numbers and hashes the entry as the successor of `after`.
    fn into_chained(self, after: AuditLink, at_ms: i64) -> Result<AuditEntry, StoreError> {
        let detail = RawValue::from_string(self.detail);
        let mut entry = AuditEntry {
            seq: after.seq + 1,
            at_ms: number(at_ms),
            class: self.class,
            action: self.action,
            outcome: self.outcome,
            key_id: self.key_id,
            key_name: self.key_name,
            address: self.address,
            request_id: self.request_id,
            target: self.target,
            count: number(self.count),
            detail: detail.map_err(|_| StoreError::Damaged { what: "audit detail" })?,
            previous: after.hash,
            hash: AuditHash::default(),
        };
        entry.hash = entry.digest();
        Ok(entry)
    }
}

/// Locks the end of the chain until `tx` ends.
async fn lock_head(tx: &mut Tx) -> Result<Head, StoreError> {
    let lock = sqlx::query_as(
        "UPDATE audit_head SET seq = seq WHERE one = 1 \
         RETURNING seq, hash, at_ms, CAST(unixepoch('subsec') * 1000 AS BIGINT) AS clock_ms, wanted",
    );
    Ok(lock.fetch_one(&mut **tx).await?)
}

/// Adds entries after the locked `head`. Timestamps never decrease along the chain.
async fn extend_chain(
    tx: &mut Tx,
    head: &Head,
    unchained: Vec<UnchainedEntry>,
) -> Result<(), StoreError> {
    if head.at_ms - head.clock_ms > CLOCK_STEP_MS {
        tracing::warn!(
            by_ms = head.at_ms - head.clock_ms,
            "the database clock moved backwards; new audit entries use the latest entry's timestamp until it \
             catches up"
        );
    }
    let (mut last, mut at_ms) = (link(head.seq, head.hash.clone())?, head.at_ms);
    let mut entries = Vec::with_capacity(unchained.len());
    for entry in unchained {
        at_ms = at_ms.max(entry.at_ms);
        let entry = entry.into_chained(last, at_ms)?;
        last = AuditLink { seq: entry.seq, hash: entry.hash };
        entries.push(entry);
    }
    for entries in entries.chunks(ROWS) {
        insert(tx, entries).await?;
    }
    sqlx::query("UPDATE audit_head SET seq = $1, hash = $2, at_ms = $3")
        .bind(sql(last.seq))
        .bind(&last.hash.0[..])
        .bind(at_ms)
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// What stands before the dot of an action, by which those of one kind are found.
fn topic(action: &str) -> &str {
    action.split('.').next().unwrap_or_default()
}

async fn insert(tx: &mut Tx, entries: &[AuditEntry]) -> Result<(), StoreError> {
    let mut insert = Statement::new(
        tx,
        "INSERT INTO audit (seq, at_ms, class, action, topic, outcome, key_id, key_name, address, request_id, \
         target, count, detail, hash) VALUES ",
    );
    insert.rows(entries, |row, entry| {
        row.bind(sql(entry.seq))
            .bind(sql(entry.at_ms))
            .bind(&entry.class)
            .bind(&entry.action)
            .bind(topic(&entry.action))
            .bind(&entry.outcome)
            .bind(&entry.key_id)
            .bind(&entry.key_name)
            .bind(&entry.address)
            .bind(&entry.request_id)
            .bind(&entry.target)
            .bind(sql(entry.count))
            .bind(entry.detail.get())
            .bind(&entry.hash.0[..]);
    });
    insert.build().execute(&mut **tx).await?;
    Ok(())
}

fn link(seq: i64, hash: Vec<u8>) -> Result<AuditLink, StoreError> {
    let hash = hash.try_into().map_err(|_| StoreError::Damaged { what: "audit head" })?;
    Ok(AuditLink { seq: number(seq), hash: AuditHash(hash) })
}

impl Store {
    /// Commits entries for an operation that changes nothing else, but must not proceed unrecorded.
    pub async fn commit_audit(&self, drafts: &[AuditDraft]) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            append(&mut tx, drafts).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Writes entries at the end, unless this write of this writer is there. Writers count theirs.
    pub async fn write_audit(
        &self,
        writer: &str,
        number: u64,
        drafts: &[AuditDraft],
    ) -> Result<(), StoreError> {
        // No request waits for this transaction, so it bypasses the queue, after the entries that are already there.
        self.chain_audit().await?;
        self.transaction(None, |mut tx| async {
            // One that is still under way, though whoever began it gave up, is waited for here.
            let is_new = sqlx::query(
                "INSERT INTO audit_writers (writer, number, written_at_ms) \
                 VALUES ($1, $2, CAST(unixepoch('subsec') * 1000 AS BIGINT)) ON CONFLICT (writer) \
                 DO UPDATE SET number = excluded.number, written_at_ms = excluded.written_at_ms \
                 WHERE audit_writers.number < excluded.number",
            )
            .bind(writer)
            .bind(sql(number))
            .execute(&mut *tx)
            .await?;
            if is_new.rows_affected() == 0 {
                return Ok(Rollback(()));
            }
            Box::pin(append_to_chain(&mut tx, drafts)).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Where the chain ends and begins, and what is there of an entry.
    pub async fn audit_ends(&self, known: u64) -> Result<Ends, StoreError> {
        type Row = (i64, Vec<u8>, i64, Vec<u8>, Option<Vec<u8>>);
        if !self.chain_audit_unless_damaged().await? {
            tracing::error!("the audit chain's head is damaged; new entries stay in audit_queue");
        }
        let (seq, hash, floor_seq, floor_hash, known): Row = sqlx::query_as(
            "SELECT seq, hash, floor_seq, floor_hash, CASE WHEN floor_seq = $1 THEN floor_hash \
             ELSE (SELECT a.hash FROM audit a WHERE a.seq = $1) END FROM audit_head",
        )
        .bind(sql(known))
        .fetch_one(&self.readers)
        .await?;
        let (last, floor) = (link(seq, hash)?, link(floor_seq, floor_hash)?);
        let known = known.and_then(|hash| hash.try_into().ok()).map(AuditHash);
        Ok(Ends { last, floor, known })
    }

    /// Forgets some entries from before this time, from the beginning on, and writes down that it did. Says
    /// whether there may be more.
    pub async fn prune_audit(
        &self,
        before_ms: u64,
        fence: FencingToken,
    ) -> Result<bool, StoreError> {
        self.chain_audit().await?;
        self.transaction(fence, |mut tx| async {
            let (floor, end): (i64, i64) = sqlx::query_as(
                "UPDATE audit_head SET seq = seq WHERE one = 1 RETURNING floor_seq, seq",
            )
            .fetch_one(&mut *tx)
            .await?;
            // The first that stays; one at least, or the end of the chain would not be an entry.
            let stays: Option<i64> = sqlx::query_scalar(
                "SELECT MIN(seq) FROM audit WHERE seq > $1 AND seq <= $2 AND at_ms >= $3",
            )
            .bind(floor)
            .bind(floor.saturating_add(FORGOTTEN))
            .bind(sql(before_ms))
            .fetch_one(&mut *tx)
            .await?;
            let upto = stays.map_or(floor + FORGOTTEN, |stays| stays - 1).min(end - 1);
            if upto <= floor {
                return Ok(Rollback(false));
            }
            sqlx::query(
                "UPDATE audit_head SET floor_seq = $1, \
                 floor_hash = (SELECT hash FROM audit WHERE audit.seq = $1)",
            )
            .bind(upto)
            .execute(&mut *tx)
            .await?;
            sqlx::query("DELETE FROM audit WHERE seq <= $1").bind(upto).execute(&mut *tx).await?;
            sqlx::query("DELETE FROM audit_writers WHERE written_at_ms < $1")
                .bind(sql(before_ms))
                .execute(&mut *tx)
                .await?;
            let detail = json!({"first": floor + 1, "last": upto, "beforeMs": before_ms});
            let pruned = AuditDraft::system(AuditAction::AUDIT_PRUNED, "", detail);
            let pruned = AuditDraft { count: number(upto - floor), ..pruned };
            Box::pin(append_to_chain(&mut tx, &[pruned])).await?;
            Ok(Commit(tx, upto == floor + FORGOTTEN))
        })
        .await
    }
}
