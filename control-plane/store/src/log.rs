//! Storage of the event log. One transaction assigns the positions, frames and IDs of changes.

mod earlier_purges;
mod effect;
pub mod follow;
pub mod model;
pub mod prune;
pub mod read;
pub(crate) mod refused;
pub mod state;

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use prost::Message as _;
use wcdn_gossip::frame::{Frame, SigningKey};
use wcdn_proto::{Change, Position, pb::edge::v1::OriginPool};

pub use self::refused::LogRequestRefused;
use self::{
    effect::ChangeEffect,
    model::{Action, CommittedChange, Request, new_id},
};
use crate::{
    Commit, End, ROWS, Store, StoreError, Tx, audit,
    audit::change_entries::ChangeEntries,
    db::{id_limits::Quota, listen, statement::Statement, transaction::Outcome},
    publishing::former_patches::FormerPatches,
    purge::{at_risk::AtRiskContent, receipts, receipts::Found},
    sql,
};

/// Signatures beyond which a thread is taken that may block: each is some 20 µs.
const MANY: usize = 64;

/// What a transaction committed.
#[derive(Debug)]
pub struct Committed {
    /// The last event now.
    pub head: Position,
    /// New frames, in order.
    pub frames: Vec<Frame>,
    /// What became of each request, in their order.
    pub outcomes: Vec<Result<CommittedChange, LogRequestRefused>>,
    /// Changes that are new, in order: an outcome may be one of an earlier request, or of one that nobody asks about.
    pub new: Vec<CommittedChange>,
    /// The origin pool, if it is another one.
    pub pool: Option<OriginPool>,
}

/// How many ids may be what.
#[derive(Debug, Clone, Copy)]
pub struct Most {
    /// Withheld.
    pub blocks: usize,
    /// Pinned.
    pub pins: usize,
    /// Those of keys that have not ended.
    pub keys: usize,
}

/// A transaction under way.
struct Batch {
    tx: Tx,
    now_ms: u64,
    first: Position,
    next: Position,
    changes: Vec<Change>,
    new: Vec<(CommittedChange, Option<String>, [u8; 32])>,
    /// Tokens of this transaction, by whose they are.
    tokens: HashMap<(String, String), Found>,
    /// Those of its requests that name an earlier change.
    used: HashSet<(String, String)>,
    /// The pool, if it is another one.
    pool: Option<OriginPool>,
    /// By whom others are told, if there may be others.
    teller: Option<u64>,
    blocks: Quota,
    pins: Quota,
    at_risk: AtRiskContent,
    former_patches: FormerPatches,
    max_keys: usize,
    /// Whether edges are told of all names that callers had moved before this transaction.
    has_told_names: bool,
    told: ChangeEntries,
}

impl Store {
    /// Commits requests, in order, all at once.
    ///
    /// After an error nothing is known to be committed, and nothing known not to be, unless it is
    /// [`StoreError::Replaced`] or a deadlock: then nothing is.
    pub async fn append(
        &self,
        key: &Arc<SigningKey>,
        most: Most,
        requests: &[Request],
    ) -> Result<Committed, StoreError> {
        self.log_transaction(None, |tx, end| async move {
            let mut batch = self.new_batch(tx, &end, most);
            let tokens =
                requests.iter().filter_map(|it| Some((&*it.by.name, it.token.as_deref()?)));
            batch.used = receipts::used(&mut batch.tx, tokens).await?;
            for request in requests {
                // Whoever stores locks that job before blobs, and other changes of this transaction lock blobs, too.
                if let Action::Certify(certified) = &request.action
                    && let Err(error) = certified.fence.hold(&mut batch.tx).await
                    && !matches!(error, StoreError::Superseded { .. })
                {
                    return Err(error);
                }
            }
            let mut outcomes = Vec::with_capacity(requests.len());
            for request in requests {
                outcomes.push(batch.take(request).await?);
            }
            batch.finish(key, outcomes).await
        })
        .await
    }

    fn new_batch(&self, tx: Tx, end: &End, most: Most) -> Batch {
        let first = Position { seq: end.head.seq + 1, ..end.head };
        Batch {
            tx,
            now_ms: end.now_ms,
            first,
            next: first,
            changes: Vec::new(),
            new: Vec::new(),
            tokens: HashMap::new(),
            used: HashSet::new(),
            pool: None,
            teller: self.is_shared().then_some(self.teller),
            blocks: Quota::of_blocks(most.blocks),
            pins: Quota::of_pins(most.pins),
            at_risk: AtRiskContent::default(),
            former_patches: FormerPatches::default(),
            max_keys: most.keys,
            has_told_names: false,
            told: ChangeEntries::default(),
        }
    }
}

impl StoreError {
    /// Whether the database undid a transaction since it and another one waited for each other.
    pub(crate) fn is_deadlock(&self) -> bool {
        /// As PostgreSQL says it.
        const DEADLOCK: &str = "40P01";
        let Self::Database(error) = self else { return false };
        let code = error.as_database_error().and_then(|error| error.code());
        code.is_some_and(|code| code == DEADLOCK)
    }
}

impl Batch {
    /// Takes one request in, unless it was already, or cannot be.
    async fn take(
        &mut self,
        request: &Request,
    ) -> Result<Result<CommittedChange, LogRequestRefused>, StoreError> {
        if let Some(token) = &request.token
            && let Some(found) = self.known(&request.by.name, token).await?
        {
            let Found { change, digest } = found;
            return Ok(if request.action.is_that_of(&digest) {
                Ok(change)
            } else {
                Err(LogRequestRefused::TokenReused { change: change.id })
            });
        }
        // Of what was asked for, whatever that comes to now.
        let digest = request.action.digest();
        let request = self.complete_request_from_state(request).await?;
        if let Some(refused) = self.check_admission(&request.action).await? {
            return Ok(Err(refused));
        }
        let before = self.audit_state_before_change(&request.action).await?;
        let mut effect = match self.apply_effect(&request).await? {
            Ok(effect) => effect,
            Err(refused) => return Ok(Err(refused)),
        };
        let files = std::mem::take(&mut effect.files);
        let change = self.record(&request, effect);
        self.told.add(&request, &change, &before, files);
        if let Some(token) = &request.token {
            let found = Found { change: change.clone(), digest };
            self.tokens.insert((request.by.name.clone(), token.clone()), found);
        }
        if request.is_noted() {
            self.new.push((change.clone(), request.token.clone(), digest));
        }
        Ok(Ok(change))
    }

    async fn known(&mut self, by: &str, token: &str) -> Result<Option<Found>, StoreError> {
        let key = (by.to_owned(), token.to_owned());
        match self.tokens.get(&key) {
            Some(found) => Ok(Some(found.clone())),
            None if self.used.contains(&key) => Found::by_token(&mut self.tx, by, token).await,
            None => Ok(None),
        }
    }

    fn record(&mut self, request: &Request, effect: ChangeEffect) -> CommittedChange {
        let ids = effect.id_count(&request.action) as u64;
        let spared = effect.spared;
        let changes = effect.into_events(&request.action);
        let job = match &request.action {
            Action::Batch(batch) => batch.completes.as_ref().map(|lease| lease.job.clone()),
            _ => None,
        };
        let first = self.next;
        self.next.seq += changes.len() as u64;
        self.changes.extend(changes);
        CommittedChange {
            id: job.unwrap_or_else(|| new_id(self.now_ms)),
            kind: request.action.kind().to_owned(),
            first,
            last: Position { seq: self.next.seq - 1, ..first },
            committed_at_ms: self.now_ms,
            ids,
            spared,
            by: request.by.name.clone(),
        }
    }

    async fn finish(
        mut self,
        key: &Arc<SigningKey>,
        outcomes: Vec<Result<CommittedChange, LogRequestRefused>>,
    ) -> Result<Outcome<Committed>, StoreError> {
        let changes = std::mem::take(&mut self.changes);
        let frames = pack(key, self.first, self.now_ms, changes).await;
        let head = Position { seq: self.next.seq - 1, ..self.next };
        if !frames.is_empty() {
            self.insert_frames(&frames).await?;
            receipts::insert(&mut self.tx, &self.new).await?;
            audit::append(&mut self.tx, &self.told.drafts()).await?;
            // A gap that an older control plane left in the warm set or the ID index must stay visible.
            sqlx::query(
                "UPDATE head SET seq = $1, \
                 warm_seq = CASE WHEN warm_seq = seq THEN $1 ELSE warm_seq END, \
                 id_seq = CASE WHEN id_seq = seq THEN $1 ELSE id_seq END",
            )
            .bind(sql(head.seq))
            .execute(&mut *self.tx)
            .await?;
        }
        if let Some(pool) = &self.pool {
            sqlx::query(
                "INSERT INTO pool (one, bytes) VALUES (1, $1) \
                 ON CONFLICT (one) DO UPDATE SET bytes = excluded.bytes",
            )
            .bind(pool.encode_to_vec())
            .execute(&mut *self.tx)
            .await?;
        }
        if let Some(teller) = self.teller.filter(|_| !frames.is_empty()) {
            listen::tell(&mut self.tx, teller).await?;
        }
        let new = self.new.into_iter().map(|(change, _, _)| change).collect();
        Ok(Commit(self.tx, Committed { head, frames, outcomes, new, pool: self.pool }))
    }

    async fn insert_frames(&mut self, frames: &[Frame]) -> Result<(), StoreError> {
        let at = sql(self.now_ms);
        for frames in frames.chunks(ROWS) {
            let mut insert = Statement::new(
                &self.tx,
                "INSERT INTO frames (first_seq, last_seq, committed_at_ms, bytes) VALUES ",
            );
            insert.rows(frames, |row, frame| {
                row.bind(sql(frame.first().seq))
                    .bind(sql(frame.last().seq))
                    .bind(at)
                    .bind(frame.encoded().to_vec());
            });
            insert.build().execute(&mut *self.tx).await?;
        }
        Ok(())
    }
}

async fn pack(
    key: &Arc<SigningKey>,
    first: Position,
    now_ms: u64,
    changes: Vec<Change>,
) -> Vec<Frame> {
    if changes.len() <= MANY {
        return Frame::pack(key, first, now_ms, changes);
    }
    let key = Arc::clone(key);
    let packing = tokio::task::spawn_blocking(move || Frame::pack(&key, first, now_ms, changes));
    packing.await.expect("packing frames does not panic, and is not aborted")
}
