//! A vault that follows a Sui address, and the blob objects of that address.

use std::collections::BTreeSet;

use wcdn_proto::{BlobId, ObjectId, pb::admin::v1::FollowedBlobState};

use crate::{
    files::model::{FileRefused, NewVersion},
    imports::model::LinkedContent,
    publishing::expiry::ImportExpiry,
    vaults::model::{VaultId, id},
};

/// The trusted sender that stands for all senders.
pub const ANYONE: &str = "anyone";

/// The metadata field that marks a file as added by following. Its value is the address.
pub const ADDRESS_FIELD: &str = "followed-address";

/// Maximum number of blob objects that a vault follows.
pub const MAX_OBJECTS: u64 = 250_000;

const MAX_TRUSTED_SENDERS: u8 = 100;

id! {
    /// The ID of a [`Follow`].
    FollowId, "flw"
}

/// A vault that follows an address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Follow {
    pub id: FollowId,
    pub vault: VaultId,
    pub vault_name: String,
    /// The tenant that owns the vault; empty for an operator's vault.
    pub owner: String,
    pub address: ObjectId,
    /// Further senders whose blobs are added: addresses in their full form, or [`ANYONE`].
    pub trusted: BTreeSet<String>,
    /// The API key that adds the files.
    pub key_id: String,
    pub key_name: String,
    pub revision: u64,
    /// Whether all objects have been processed under this revision.
    pub is_synced: bool,
    pub synced_at_ms: u64,
    pub problem: String,
}

/// A request to follow an address, or to change the senders that are trusted.
#[derive(Debug, Clone, Default)]
pub struct FollowChange {
    /// `None` keeps the address that the vault follows.
    pub address: Option<ObjectId>,
    pub trust: BTreeSet<String>,
    pub distrust: BTreeSet<String>,
}

/// The reason why a [`FollowChange`] was not applied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FollowRefused {
    NoVault,
    NotFollowing,
    /// The vault follows this other address.
    OtherAddress(ObjectId),
    /// This sender was to be distrusted, but is the address itself or is covered by [`ANYONE`].
    StillTrusted(String),
    LimitReached {
        what: &'static str,
        most: i64,
    },
}

/// The number of a follow's objects in each group of states.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FollowCounts {
    pub added: u64,
    pub pending: u64,
    pub skipped: u64,
    /// The untrusted senders with the most objects, each with that number.
    pub untrusted_senders: Vec<(String, u64)>,
}

/// A blob object as Sui reports it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChainObject {
    pub id: ObjectId,
    pub version: u64,
    pub blob: BlobId,
    pub length: u64,
    pub end_epoch: u32,
    pub is_certified: bool,
    /// In a [`FollowedObject`], the last transaction at the time when the object was first seen certified.
    pub last_transaction: String,
}

/// How an object was found. Changes are processed first, so that a long scan does not delay a new blob.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FoundBy {
    Change = 1,
    Scan = 2,
}

/// A blob object, and what following has done with it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FollowedObject {
    pub chain: ChainObject,
    /// False once the object has left the address.
    pub is_owned: bool,
    /// Empty if unknown.
    pub sender: String,
    pub state: FollowedBlobState,
    /// The `content-type` attribute when it was last read.
    pub media_type: String,
    pub problem: String,
    /// The number of failed attempts since the object last changed.
    pub attempts: u32,
    /// 0 if the object needs nothing.
    pub due_ms: u64,
}

/// The new values of a processed object, and the change to its files.
#[derive(Debug, Clone)]
pub struct ObjectUpdate {
    pub object: FollowedObject,
    pub files: FileAction,
}

/// A change to the files of one object.
#[derive(Debug, Clone)]
pub enum FileAction {
    None,
    /// Adds the files whose names are free, and records their expiry.
    Add(Vec<(NewVersion, LinkedContent)>, ImportExpiry),
    /// Gives these files their new media type if following has added them, and records the expiry. Deleted files stay deleted.
    Refresh(Vec<(NewVersion, LinkedContent)>, ImportExpiry),
    /// Trashes the files that following has added, unless the address has another object with the same blob.
    Release,
}

/// The reason why a group of [`ObjectUpdate`]s was not applied.
#[derive(Debug)]
pub enum UpdateRefused {
    /// The follow was changed or stopped after it was read.
    Outdated,
    File(FileRefused),
}

impl Follow {
    pub fn trusts_anyone(&self) -> bool {
        self.trusted.contains(ANYONE)
    }

    /// Returns whether the blobs of a sender are added. An unknown sender is empty.
    pub fn trusts(&self, sender: &str) -> bool {
        is_trusted(&self.address, &self.trusted, sender)
    }
}

impl FollowChange {
    /// Returns the address and the trusted senders after the change.
    pub(super) fn apply(
        &self,
        existing: Option<&Follow>,
    ) -> Result<(ObjectId, BTreeSet<String>), FollowRefused> {
        let followed = existing.map(|follow| follow.address);
        let address = followed.or(self.address).ok_or(FollowRefused::NotFollowing)?;
        if self.address.is_some_and(|requested| requested != address) {
            return Err(FollowRefused::OtherAddress(address));
        }
        let mut trusted = existing.map(|follow| follow.trusted.clone()).unwrap_or_default();
        trusted.retain(|sender| !self.distrust.contains(sender));
        trusted.extend(self.trust.iter().cloned());
        if let Some(sender) = self.distrust.iter().find(|it| is_trusted(&address, &trusted, it)) {
            return Err(FollowRefused::StillTrusted(sender.clone()));
        }
        if trusted.len() > usize::from(MAX_TRUSTED_SENDERS) {
            let most = i64::from(MAX_TRUSTED_SENDERS);
            return Err(FollowRefused::LimitReached { what: "trusted senders", most });
        }
        Ok((address, trusted))
    }
}

impl FollowedObject {
    /// Returns whether the vault has been given files for this object.
    pub fn has_files(&self) -> bool {
        matches!(self.state, FollowedBlobState::Added | FollowedBlobState::Incomplete)
    }
}

fn is_trusted(address: &ObjectId, trusted: &BTreeSet<String>, sender: &str) -> bool {
    trusted.contains(ANYONE) || trusted.contains(sender) || sender == address.to_string()
}
