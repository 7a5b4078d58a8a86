//! What may be asked of the log, and what it became there.

use std::sync::Arc;

use wcdn_gossip::frame;
use wcdn_proto::{
    BlobId, Change, KeyState, Position, Purge, RemovalTarget,
    pb::{admin::v1 as admin, edge::v1::OriginPool},
};

use crate::{
    audit::{author::Author, model::AuditAction},
    base32,
    files::{
        log_change::{Certification, FileDeletion, Selector},
        model::FileId,
    },
    keys::model::KeyChange,
    purge::bulk::batch::BulkBatch,
    revision::RevisionPrecondition,
};

/// What digests of requests begin with, so that they are none of a former version.
const DIGEST_CONTEXT: &[u8] = b"wcdn request 2\n";

/// A change that somebody asks for.
#[derive(Debug, Clone)]
pub struct Request {
    /// What.
    pub action: Action,
    /// Who asks.
    pub by: Author,
    /// By which the caller knows the change again.
    pub token: Option<String>,
}

/// What is asked for.
#[derive(Debug, Clone)]
pub enum Action {
    /// Remove bytes, unless some of them are pinned.
    Purge(Purge),
    /// Remove bytes, pinned or not.
    ForcedPurge(Purge),
    /// The same, where some of it is of IPFS.
    PurgeContent {
        /// As it was named.
        content: Vec<RemovalTarget>,
        /// Pinned or not.
        force: bool,
    },
    /// Withhold ids.
    Block {
        /// Each for a reason, which is for people.
        ids: Vec<(RemovalTarget, Arc<str>)>,
        /// Whether a list named them.
        is_listed: bool,
    },
    /// End that.
    Unblock(Vec<RemovalTarget>),
    /// Keep blobs ready.
    Pin {
        /// Which.
        ids: Vec<BlobId>,
        /// For people.
        note: String,
    },
    /// End that.
    Unpin(Vec<BlobId>),
    /// Replace the origin pool, if it has such a revision.
    Origins {
        /// By this one; its revision is that of the one that is replaced, as soon as that is known.
        pool: OriginPool,
        /// Which may be replaced.
        replaces: RevisionPrecondition,
    },
    /// Make, change or end an API key.
    Key(KeyChange),
    /// One batch of a bulk operation.
    Batch(Box<BulkBatch>),
    /// End files, and remove their content.
    DeleteFiles(FileDeletion),
    /// Delete one version of a file, and purge its content.
    DeleteVersion {
        /// The file's ID.
        file: FileId,
        /// The version number.
        number: u32,
    },
    /// Walrus has what was uploaded.
    Certify(Box<Certification>),
    /// Tell where names lead that moved, as far as nobody has. Nothing, if somebody has: whoever hears that has heard of them.
    MoveNames,
    /// Nothing; to prove that all hear.
    Barrier,
}

/// A change in the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommittedChange {
    /// By which its receipt is found.
    pub id: String,
    /// What was asked for, as one word.
    pub kind: String,
    /// Its first event.
    pub first: Position,
    /// Its last event.
    pub last: Position,
    /// Unix time in milliseconds.
    pub committed_at_ms: u64,
    /// Ids that it names; 0 for everything.
    pub ids: u64,
    /// Number of blobs that stay cached, because edges may hold their last copy.
    pub spared: u64,
    /// The name of the API key.
    pub by: String,
}

impl Request {
    /// Whether it is remembered, with who has applied it. What the program tells of names by itself is not: that would be a line
    /// each second, and nobody asks for it.
    pub(crate) fn is_noted(&self) -> bool {
        match &self.action {
            Action::MoveNames => !self.by.key_id.is_empty(),
            Action::Batch(batch) => batch.summary.is_some(),
            _ => true,
        }
    }
}

impl Action {
    /// Withholds what somebody named one by one.
    pub fn block<T: Into<RemovalTarget>>(ids: Vec<(T, Arc<str>)>) -> Self {
        let ids = ids.into_iter().map(|(id, reason)| (id.into(), reason)).collect();
        Self::Block { ids, is_listed: false }
    }

    /// Removes what somebody named.
    pub fn purge(content: Vec<RemovalTarget>, force: bool) -> Self {
        if content.iter().any(|it| it.cid().is_some()) {
            return Self::PurgeContent { content, force };
        }
        let purge = Purge::Ids(RemovalTarget::cache_ids(&content));
        if force { Self::ForcedPurge(purge) } else { Self::Purge(purge) }
    }

    /// As one word.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::MoveNames => "names",
            _ => self.audit_action().map_or("batch", AuditAction::as_str),
        }
    }

    /// Returns the audit action that records the change. Name moves and unfinished bulk jobs have none.
    pub fn audit_action(&self) -> Option<AuditAction> {
        Some(match self {
            Self::Purge(_) | Self::ForcedPurge(_) | Self::PurgeContent { .. } => AuditAction::PURGE,
            Self::Block { .. } => AuditAction::BLOCK,
            Self::Unblock(_) => AuditAction::UNBLOCK,
            Self::Pin { .. } => AuditAction::PIN,
            Self::Unpin(_) => AuditAction::UNPIN,
            Self::Origins { .. } => AuditAction::ORIGINS,
            Self::Key(change) => change.audit_action(),
            Self::Batch(batch) => batch.summary.as_ref()?.audit_action(),
            Self::DeleteFiles(_) => AuditAction::FILE_DELETE,
            Self::DeleteVersion { .. } => AuditAction::FILE_DELETE_VERSION,
            Self::Certify(_) => AuditAction::CERTIFY,
            Self::MoveNames => return None,
            Self::Barrier => AuditAction::BARRIER,
        })
    }

    /// Ids that it names, as far as that is known before.
    pub fn ids(&self) -> usize {
        match self {
            Self::Purge(purge) | Self::ForcedPurge(purge) => match purge {
                Purge::Ids(ids) => ids.len(),
                Purge::All => 0,
            },
            Self::Block { ids, .. } => ids.len(),
            Self::Unblock(ids) | Self::PurgeContent { content: ids, .. } => ids.len(),
            Self::Pin { ids, .. } | Self::Unpin(ids) => ids.len(),
            Self::DeleteFiles(FileDeletion::Files(files)) => files.len(),
            Self::DeleteVersion { .. } | Self::Certify(_) => 1,
            Self::Batch(batch) => batch.blobs.len(),
            Self::DeleteFiles(FileDeletion::OfVault(_) | FileDeletion::LongTrashed(_))
            | Self::Origins { .. }
            | Self::Key(_)
            | Self::MoveNames
            | Self::Barrier => 0,
        }
    }

    /// Events that it becomes, as far as that is known before.
    pub fn events(&self) -> usize {
        // Bytes of a CID lie under two ids at most.
        let each = if matches!(self, Self::PurgeContent { .. }) { 2 } else { 1 };
        (each * self.ids()).div_ceil(frame::MAX_IDS).max(1)
    }

    /// As events, none of them larger than a frame. What becomes of a key is known once it is done.
    pub fn changes(&self, key: Option<KeyState>) -> Vec<Change> {
        if let Some(key) = key {
            return vec![Change::Key(key)];
        }
        frame::split(match self {
            Self::Purge(purge) | Self::ForcedPurge(purge) => Change::Purge(purge.clone()),
            Self::PurgeContent { content, .. } => {
                Change::Purge(Purge::Ids(RemovalTarget::cache_ids(content)))
            }
            Self::Block { ids, .. } => Change::Block(ids.iter().map(|(id, _)| id.id()).collect()),
            Self::Unblock(ids) => Change::Unblock(ids.iter().map(RemovalTarget::id).collect()),
            Self::Pin { ids, .. } => Change::Pin(ids.clone()),
            Self::Unpin(ids) => Change::Unpin(ids.clone()),
            Self::Origins { pool, .. } => Change::Origins { revision: pool.revision + 1 },
            Self::Certify(certified) => Change::Certified(vec![certified.announced]),
            // What is removed or moved is known once it is done; nothing may have to be.
            Self::DeleteFiles(_)
            | Self::DeleteVersion { .. }
            | Self::Batch(_)
            | Self::Key(_)
            | Self::MoveNames
            | Self::Barrier => Change::Barrier,
        })
    }

    /// The same for the same request, so that one under a used token is known again. Neither a pool nor a
    /// key comes with a token.
    pub fn digest(&self) -> [u8; 32] {
        if let Self::Batch(batch) = self {
            return batch.summary.as_ref().map(|summary| summary.digest).unwrap_or_default();
        }
        let mut hash = blake3::Hasher::new();
        hash.update(DIGEST_CONTEXT);
        let mut part = |bytes: &[u8]| {
            hash.update(&(bytes.len() as u64).to_le_bytes()).update(bytes);
        };
        part(self.kind().as_bytes());
        let is_forced =
            matches!(self, Self::ForcedPurge(_) | Self::PurgeContent { force: true, .. });
        part(if is_forced { b"force" } else { b"" });
        part(if let Self::Pin { note, .. } = self { note.as_bytes() } else { b"" });
        match self {
            Self::Purge(Purge::Ids(ids))
            | Self::ForcedPurge(Purge::Ids(ids))
            | Self::Pin { ids, .. }
            | Self::Unpin(ids) => ids.iter().for_each(|id| part(id.as_bytes())),
            Self::Unblock(ids) | Self::PurgeContent { content: ids, .. } => {
                ids.iter().for_each(|id| part(&id.id().to_vec()));
            }
            Self::Block { ids, .. } => ids.iter().for_each(|(id, reason)| {
                part(&id.id().to_vec());
                part(reason.as_bytes());
            }),
            Self::Purge(Purge::All)
            | Self::ForcedPurge(Purge::All)
            | Self::Origins { .. }
            | Self::Key(_)
            | Self::Batch(_)
            | Self::DeleteFiles(_)
            | Self::DeleteVersion { .. }
            | Self::Certify(_)
            | Self::MoveNames
            | Self::Barrier => {}
        }
        *hash.finalize().as_bytes()
    }

    /// Whether a request under the same token, which had this digest, was the same as this one. One of a
    /// former version may have had another reason or note.
    pub(crate) fn is_that_of(&self, digest: &[u8; 32]) -> bool {
        *digest == self.digest() || *digest == self.former_digest()
    }

    /// Tokens are good for a day: so long after an upgrade there may be such.
    fn former_digest(&self) -> [u8; 32] {
        let mut hash = blake3::Hasher::new();
        hash.update(self.kind().as_bytes());
        match self {
            Self::Purge(Purge::Ids(ids))
            | Self::ForcedPurge(Purge::Ids(ids))
            | Self::Pin { ids, .. }
            | Self::Unpin(ids) => ids.iter().for_each(|id| {
                hash.update(id.as_bytes());
            }),
            Self::Block { ids, .. } => ids.iter().for_each(|(id, _)| {
                hash.update(&id.id().to_vec());
            }),
            Self::Unblock(ids) | Self::PurgeContent { content: ids, .. } => {
                ids.iter().for_each(|id| {
                    hash.update(&id.id().to_vec());
                });
            }
            Self::Purge(Purge::All)
            | Self::ForcedPurge(Purge::All)
            | Self::Origins { .. }
            | Self::Key(_)
            | Self::Batch(_)
            | Self::DeleteFiles(_)
            | Self::DeleteVersion { .. }
            | Self::Certify(_)
            | Self::MoveNames
            | Self::Barrier => {}
        }
        if matches!(self, Self::ForcedPurge(_)) {
            hash.update(b"force");
        }
        *hash.finalize().as_bytes()
    }

    /// The pool that replaces the one of the revision it names.
    pub(crate) fn next_pool(&self) -> Option<OriginPool> {
        let Self::Origins { pool, .. } = self else { return None };
        Some(OriginPool { revision: pool.revision + 1, ..pool.clone() })
    }
}

impl CommittedChange {
    /// Its events.
    pub fn events(&self) -> u64 {
        self.last.seq - self.first.seq + 1
    }

    /// As it travels.
    pub fn to_wire(&self) -> admin::Change {
        admin::Change {
            id: self.id.clone(),
            kind: self.kind.clone(),
            first: Some(self.first.into()),
            last: Some(self.last.into()),
            committed_at_ms: self.committed_at_ms,
            ids: self.ids,
            spared: self.spared,
            by: self.by.clone(),
        }
    }
}

impl Selector {
    /// Returns the digest that identifies a purge of these files under an idempotency token.
    pub fn purge_digest(&self, force: bool) -> [u8; 32] {
        let mut hash = blake3::Hasher::new();
        hash.update(DIGEST_CONTEXT);
        for part in ["purge", "", "", &self.to_string(), if force { "force" } else { "" }] {
            hash.update(&(part.len() as u64).to_le_bytes()).update(part.as_bytes());
        }
        *hash.finalize().as_bytes()
    }
}

/// A name for a change: sorts by time, and cannot be guessed.
pub(crate) fn new_id(now_ms: u64) -> String {
    let mut bytes = rand::random::<[u8; 15]>();
    bytes[..6].copy_from_slice(&now_ms.to_be_bytes()[2..]);
    format!("chg_{}", base32::encode(&bytes))
}

#[cfg(test)]
mod tests {
    use wcdn_proto::{BlobId, ContentId};

    use super::*;

    #[test]
    fn predicted_event_count_matches_the_generated_changes() {
        for count in [1_u8, 23, 24, 25, 48, 49, 255] {
            let ids = (0..count).map(|n| BlobId::from_bytes([n; 32])).collect();
            let action = Action::Purge(Purge::Ids(ids));
            assert_eq!(action.events(), action.changes(None).len());
        }
        let ids = vec![BlobId::from_bytes([1; 32]); 49];
        let pin = Action::Pin { ids, note: String::new() };
        assert_eq!((pin.events(), pin.changes(None).len()), (3, 3));
        assert_eq!(Action::Barrier.events(), Action::Barrier.changes(None).len());
    }

    #[test]
    fn forced_purge_has_a_different_request_digest() {
        let purge = Purge::Ids(vec![BlobId::from_bytes([1; 32])]);
        let (spares, forces) = (Action::Purge(purge.clone()), Action::ForcedPurge(purge));
        assert_ne!(spares.digest(), forces.digest());
        assert_eq!(spares.changes(None), forces.changes(None));
    }

    #[test]
    fn reason_is_part_of_the_digest_except_in_the_legacy_format() {
        let content = |id| ContentId::Blob(BlobId::from_bytes([id; 32]));
        let block = |id, reason: &str| Action::block(vec![(content(id), reason.into())]);
        let pin = |note: &str| Action::Pin {
            ids: vec![BlobId::from_bytes([1; 32])],
            note: note.to_owned(),
        };
        let blocked = block(1, "a court's order");
        assert!(block(1, "a court's order").is_that_of(&blocked.digest()));
        assert!(!block(1, "spam").is_that_of(&blocked.digest()));
        assert!(!block(2, "a court's order").is_that_of(&blocked.digest()));
        assert!(!pin("b").is_that_of(&pin("a").digest()));
        assert!(block(1, "spam").is_that_of(&blocked.former_digest()));
        assert!(!block(2, "spam").is_that_of(&blocked.former_digest()));
    }

    #[test]
    fn names_of_changes_sort_by_time() {
        let (early, late) = (new_id(1_000), new_id(2_000));
        assert!(early < late);
        assert_eq!(early.len(), 28);
    }
}
