//! Keeps the expiry of imports current, unless WCDN renews them.
//!
//! A blob's Sui object has its end. Storage nodes know whether any object still stores it, but report an end only for a permanent one.

use std::{collections::BTreeSet, time::Duration};

use futures_util::{StreamExt as _, stream};
use wcdn_proto::{BlobId, ContentId, ObjectId};
use wcdn_store::{
    StoreError,
    jobs::FencingToken,
    now_ms,
    publishing::expiry::{CheckedExpiry, DueImport, ImportExpiry},
};
use wcdn_walrus::{BlobStatus, sites::BlobObject};

use super::{ImporterInner, chain::ChainReader};
use crate::{
    committee::CommitteeTracker,
    jobs::{Next, record_item},
    walrus_sites::full_nodes::{PoolError, Priority},
};

pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(2);

const ROWS_PER_PASS: u32 = 500;

/// Each lookup queries several storage nodes.
const CONCURRENT_LOOKUPS: usize = 8;

/// Interval between checks while the expiry alert may be firing, and after a check that was inconclusive.
const NEAR_INTERVAL_MS: u64 = 3_600_000;
const FAR_INTERVAL_MS: u64 = 24 * NEAR_INTERVAL_MS;
const NEAR_EXPIRY_MS: u64 = 15 * FAR_INTERVAL_MS;

/// The state on Sui of a blob's recorded object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ObjectState {
    /// No object is recorded.
    Absent,
    /// No full node responded.
    Unread,
    StoresUntil(u32),
    /// The object has expired, was deleted, or has another blob.
    Void,
}

/// The evidence about one blob.
#[derive(Debug, Clone, Copy)]
struct Evidence {
    /// The recorded end; 0 if unknown.
    end_epoch: u32,
    object: ObjectState,
    status: Option<BlobStatus>,
    /// The confirmed epoch; 0 if unknown.
    epoch: u32,
    has_storage_nodes: bool,
}

/// Returns the time of the next check for a blob that ends at `end_epoch`.
pub(crate) fn next_check_ms(committees: &CommitteeTracker, end_epoch: u32) -> u64 {
    let now = now_ms();
    let ends_at_ms = committees.epoch_start_ms(end_epoch);
    let is_near = ends_at_ms.is_some_and(|at_ms| at_ms < now.saturating_add(NEAR_EXPIRY_MS));
    now.saturating_add(if is_near { NEAR_INTERVAL_MS } else { FAR_INTERVAL_MS })
}

impl ImporterInner {
    /// Looks up the expiry of content that is being imported. Returns `None` if there is nothing to record.
    pub(super) async fn look_up_expiry(
        &self,
        content: ContentId,
        object: Option<ObjectId>,
    ) -> Option<ImportExpiry> {
        let object = object.filter(|_| self.chain.is_some());
        let status = self.blob_status(content).await;
        let end = status.and_then(|status| self.committees.guaranteed_end_epoch(status));
        let is_deletable = status == Some(BlobStatus::Deletable { is_certified: true });
        let end_epoch = end.unwrap_or(0);
        (end.is_some() || is_deletable || object.is_some()).then(|| ImportExpiry {
            blob: content.blob(),
            end_epoch,
            object,
            is_object_read: false,
            next_check_ms: object.map_or_else(|| next_check_ms(&self.committees, end_epoch), |_| 0),
        })
    }

    /// Checks some imports that are due.
    pub(super) async fn refresh_expiry(&self, fence: FencingToken) -> Result<Next, StoreError> {
        let due = self.store.in_time(self.store.due_imports(now_ms(), ROWS_PER_PASS)).await?;
        if due.is_empty() {
            return Ok(Next::Idle);
        }
        let epoch = self.committees.confirmed_epoch().unwrap_or(0);
        let objects = Box::pin(self.read_objects(&due, epoch)).await;
        let mut lookups = Vec::with_capacity(due.len());
        for (import, object) in due.iter().zip(objects) {
            lookups.push(Box::pin(self.gather_evidence(import, object, epoch)));
        }
        let evidence: Vec<Option<Evidence>> =
            stream::iter(lookups).buffered(CONCURRENT_LOOKUPS).collect().await;
        record_lookups(&evidence);
        let mut checks = Vec::with_capacity(due.len());
        for (import, evidence) in due.into_iter().zip(evidence) {
            let checked = match evidence {
                Some(evidence) => evidence.conclude(|end| next_check_ms(&self.committees, end)),
                None => forget_object(&import),
            };
            checks.push((import, checked));
        }
        self.store.record_expiry_checks(fence, &checks).await?;
        Ok(Next::More)
    }

    /// Returns the state of each import's object.
    async fn read_objects(&self, due: &[DueImport], epoch: u32) -> Vec<ObjectState> {
        let mut states = vec![ObjectState::Absent; due.len()];
        let mut positions = Vec::new();
        let mut wanted = Vec::new();
        for (position, import) in due.iter().enumerate().filter(|(_, it)| it.needs_check) {
            if let Ok(id) = import.object.parse::<ObjectId>() {
                states[position] = ObjectState::Unread;
                positions.push(position);
                wanted.push((id, import.blob));
            }
        }
        let Some(chain) = self.chain.as_ref().filter(|_| !wanted.is_empty()) else { return states };
        let read = record_item("reading objects", object_states(chain, &wanted, epoch).await);
        for (position, state) in positions.into_iter().zip(read.unwrap_or_default()) {
            states[position] = state;
        }
        states
    }

    /// Returns `None` for an import that needs no check.
    async fn gather_evidence(
        &self,
        import: &DueImport,
        object: ObjectState,
        epoch: u32,
    ) -> Option<Evidence> {
        if !import.needs_check {
            return None;
        }
        let status = match object {
            ObjectState::StoresUntil(_) => None,
            _ => self.confirmed_status(import, epoch).await,
        };
        let has_storage_nodes = self.committees.has_storage_nodes();
        Some(Evidence { end_epoch: import.end_epoch, object, status, epoch, has_storage_nodes })
    }

    /// Returns a blob's status. An expired file is never checked again, so a loss before the recorded end needs confirmation.
    async fn confirmed_status(&self, import: &DueImport, epoch: u32) -> Option<BlobStatus> {
        let status = self.committees.blob_status(&import.blob).await?;
        let is_lost_early = matches!(status, BlobStatus::Nonexistent | BlobStatus::Invalid)
            && !(1..=epoch).contains(&import.end_epoch);
        if is_lost_early && !self.committees.confirm_blob_is_gone(&import.blob).await {
            return None;
        }
        Some(status)
    }
}

/// Reads objects with the blob that each should store. A replica may lag, so a negative result is read again at the latest checkpoint.
async fn object_states(
    chain: &ChainReader,
    wanted: &[(ObjectId, BlobId)],
    epoch: u32,
) -> Result<Vec<ObjectState>, PoolError> {
    let ids = Vec::from_iter(wanted.iter().map(|(id, _)| *id));
    let to_states = |objects: Vec<Option<BlobObject>>| {
        let pairs = objects.into_iter().zip(wanted);
        Vec::from_iter(pairs.map(|(object, (_, blob))| ObjectState::of(object, *blob, epoch)))
    };
    let states = to_states(chain.objects(Priority::Background, &ids, None).await?);
    if !states.contains(&ObjectState::Void) {
        return Ok(states);
    }
    let since = chain.latest_checkpoint(Priority::Background).await?;
    Ok(to_states(chain.objects(Priority::Background, &ids, since).await?))
}

/// Fails the job if storage nodes answered none of the lookups.
fn record_lookups(evidence: &[Option<Evidence>]) {
    let queried = evidence.iter().flatten().filter(|evidence| {
        evidence.has_storage_nodes && !matches!(evidence.object, ObjectState::StoresUntil(_))
    });
    let answers = BTreeSet::from_iter(queried.map(|evidence| evidence.status.is_some()));
    if !answers.is_empty() {
        let error = "no majority responded; allow control planes to connect to storage nodes";
        record_item("querying storage nodes", answers.contains(&true).then_some(()).ok_or(error));
    }
}

/// Handles an import that is renewed. The owner of its object can delete that, so renewal must not rely on the object's end.
fn forget_object(import: &DueImport) -> CheckedExpiry {
    CheckedExpiry {
        end_epoch: if import.object.is_empty() { import.end_epoch } else { 0 },
        keeps_object: false,
        is_gone: false,
        next_check_ms: now_ms().saturating_add(FAR_INTERVAL_MS),
    }
}

impl ObjectState {
    fn of(object: Option<BlobObject>, blob: BlobId, epoch: u32) -> Self {
        match object.map(|object| object.blob) {
            Some(it) if it.id == blob && it.is_certified && it.end_epoch > epoch => {
                Self::StoresUntil(it.end_epoch)
            }
            _ => Self::Void,
        }
    }
}

impl Evidence {
    /// Decides what to record. A blob is gone only if storage nodes say so, or if there are none and its end has passed.
    fn conclude(self, next_check_ms: impl Fn(u32) -> u64) -> CheckedExpiry {
        let Self { end_epoch: recorded, object, status, epoch, .. } = self;
        let has_ended = (1..=epoch).contains(&recorded);
        let keeps_object = object != ObjectState::Void;
        let still_valid = if keeps_object && !has_ended { recorded } else { 0 };
        let retry_ms = now_ms().saturating_add(NEAR_INTERVAL_MS);
        let stored = |end_epoch: u32| CheckedExpiry {
            end_epoch,
            keeps_object,
            is_gone: false,
            // Storage nodes may not have reached this epoch yet.
            next_check_ms: if has_ended { retry_ms } else { next_check_ms(end_epoch) },
        };
        let gone =
            CheckedExpiry { is_gone: true, ..stored(if has_ended { recorded } else { epoch }) };
        match (object, status) {
            (ObjectState::StoresUntil(end), _) => stored(end.max(still_valid)),
            (_, Some(BlobStatus::Nonexistent | BlobStatus::Invalid)) => gone,
            (_, Some(BlobStatus::Permanent { end_epoch, is_certified: true })) => {
                stored(end_epoch.max(still_valid))
            }
            (_, Some(_)) => stored(still_valid),
            // An object that could not be read may have been extended.
            (ObjectState::Absent | ObjectState::Void, None)
                if has_ended && !self.has_storage_nodes =>
            {
                gone
            }
            (ObjectState::Absent, None) if !self.has_storage_nodes => stored(recorded),
            (_, None) => {
                let end_epoch = if keeps_object { recorded } else { 0 };
                CheckedExpiry { next_check_ms: retry_ms, ..stored(end_epoch) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ObjectState::*, *};

    #[test]
    fn only_storage_nodes_end_a_blob_and_only_a_live_object_is_kept() {
        let permanent = |end_epoch| Some(BlobStatus::Permanent { end_epoch, is_certified: true });
        let deletable = Some(BlobStatus::Deletable { is_certified: true });
        let nonexistent = Some(BlobStatus::Nonexistent);
        // The epoch is 40. The result is the end, whether the object is kept, and whether the blob is gone.
        for (end_epoch, object, status, has_storage_nodes, expected) in [
            (0, StoresUntil(45), None, true, (45, true, false)),
            (40, StoresUntil(45), None, true, (45, true, false)),
            (50, StoresUntil(45), None, true, (50, true, false)),
            (40, Unread, permanent(60), true, (60, true, false)),
            (45, Unread, deletable, true, (45, true, false)),
            (40, Unread, deletable, true, (0, true, false)),
            (45, Void, deletable, true, (0, false, false)),
            (45, Void, permanent(42), true, (42, false, false)),
            (45, Void, nonexistent, true, (40, false, true)),
            (38, Unread, nonexistent, true, (38, true, true)),
            (38, Unread, None, true, (38, true, false)),
            (45, Void, None, true, (0, false, false)),
            (38, Absent, None, true, (38, true, false)),
            (38, Absent, None, false, (38, true, true)),
            (38, Void, None, false, (38, false, true)),
            (38, Unread, None, false, (38, true, false)),
            (45, Absent, None, false, (45, true, false)),
            (0, Absent, None, false, (0, true, false)),
        ] {
            let evidence = Evidence { end_epoch, object, status, epoch: 40, has_storage_nodes };
            let it = evidence.conclude(|_| 0);
            assert_eq!((it.end_epoch, it.keeps_object, it.is_gone), expected, "{evidence:?}");
        }
    }
}
