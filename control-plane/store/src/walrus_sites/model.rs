//! Stored Walrus Sites, and the names that resolve to them.

use prost::Message as _;
use serde::{Deserialize, Serialize};
use wcdn_proto::{ObjectId, pb::edge::v1::WalrusSiteManifest, walrus_site::WalrusSiteName};

use crate::base32;

/// The start of every manifest ID. No deploy ID contains `l` or `u`.
pub const MANIFEST_ID_PREFIX: &str = "walrus-";

/// The suffix of a manifest ID that turns on glob routing. It is not stored.
pub const GLOB_ROUTING_SUFFIX: &str = "-glob";

/// A site at the version that edges serve. Times are in Unix milliseconds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WalrusSite {
    pub id: ObjectId,
    /// The name that the owner chose. It is untrusted.
    pub name: String,
    pub owner: Option<ObjectId>,
    pub version: u64,
    pub manifest_id: String,
    pub files: u32,
    /// The total size of the site's blobs. 0 if unknown.
    pub bytes: u64,
    /// When the first blob expires. 0 if unknown.
    pub expires_at_ms: u64,
    /// 0 if an expiry check is due.
    pub expiry_checked_at_ms: u64,
    pub updated_at_ms: u64,
    pub ignored_entries: u32,
    /// Why a newer version is not served. Empty if there is none.
    pub problem: String,
    /// The oldest few SuiNS names that resolve to the site, in alphabetical order.
    pub suins_names: Vec<String>,
}

/// The part of a site that a lookup by an edge needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredRoute {
    pub site: ObjectId,
    /// The pointer objects between the name and the site.
    pub pointers: Vec<ObjectId>,
    pub manifest_id: String,
    pub used_at_ms: u64,
}

/// One version of a site, as read from Sui.
#[derive(Debug, Clone)]
pub struct SiteVersion {
    pub id: ObjectId,
    pub name: String,
    pub owner: Option<ObjectId>,
    pub version: u64,
    /// The full node's checkpoint, if it reported one.
    pub checkpoint: Option<u64>,
    /// Whether the version had stopped changing before it was read.
    pub is_settled: bool,
    pub manifest: EncodedManifest,
    pub ignored_entries: u32,
}

/// A manifest in its stored form.
#[derive(Debug, Clone)]
pub struct EncodedManifest {
    pub(super) id: String,
    pub(super) bytes: Vec<u8>,
    pub(super) files: u64,
}

/// A SuiNS name or a pointer object, with the site that it resolves to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NameMapping {
    pub name: WalrusSiteName,
    pub site: ObjectId,
    pub dependencies: Dependencies,
    /// The full node's checkpoint, if it reported one.
    pub checkpoint: Option<u64>,
    pub expires_at_ms: Option<u64>,
    /// When the name was resolved.
    pub checked_at_ms: u64,
}

/// The Sui objects that determine which site a name resolves to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dependencies {
    /// The SuiNS record.
    pub record: Option<Dependency>,
    /// The pointer objects, in the order in which they are followed.
    pub pointers: Vec<Dependency>,
}

/// An object whose change can change a mapping.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dependency {
    pub id: ObjectId,
    /// `None` until the object is polled, because a name lookup returns no version. 0 if the poll did not find it.
    pub version: Option<u64>,
}

/// The part of a site that polling needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WatchedSite {
    pub id: ObjectId,
    pub version: u64,
    pub checkpoint: Option<u64>,
    pub is_settled: bool,
    /// The highest version that cannot be served, or 0.
    pub rejected_version: u64,
    pub updated_at_ms: u64,
}

/// Limits on what is stored. Pinned sites and names are never evicted, so they can exceed them.
#[derive(Debug, Clone, Copy)]
pub struct Capacity<'a> {
    pub sites: u64,
    /// The total size of the current manifests.
    pub manifest_bytes: u64,
    pub names: u64,
    /// The allow list. Its entries are pinned, as are the targets of custom domains.
    pub allow: &'a [WalrusSiteName],
}

/// The result of a conditional write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Saved {
    /// Edges will serve something else.
    Changed,
    /// The same state was already stored.
    Unchanged,
    /// A newer state is known, or a name's site is no longer stored.
    Stale,
}

impl EncodedManifest {
    /// Encodes a manifest, and derives its ID from the encoding.
    pub fn new(manifest: &WalrusSiteManifest) -> Self {
        let bytes = manifest.encode_to_vec();
        let hash = base32::encode(&blake3::hash(&bytes).as_bytes()[..20]);
        let files = manifest.resources.len() as u64;
        Self { id: format!("{MANIFEST_ID_PREFIX}{hash}"), bytes, files }
    }
}

impl Dependencies {
    /// Iterates over the record and the pointers.
    pub fn iter(&self) -> impl Iterator<Item = &Dependency> {
        self.record.iter().chain(&self.pointers)
    }

    pub fn pointer_ids(&self) -> Vec<ObjectId> {
        self.pointers.iter().map(|pointer| pointer.id).collect()
    }
}

impl NameMapping {
    /// Returns whether this mapping was read from an earlier state of the chain than `other`.
    pub(super) fn is_older_than(&self, other: &Self) -> bool {
        let has_lower_version = |new: &Dependency| {
            let is_higher = |old: &Dependency| old.id == new.id && old.version > new.version;
            new.version.is_some_and(|version| version > 0)
                && other.dependencies.iter().any(is_higher)
        };
        is_behind(self.checkpoint, other.checkpoint)
            || self.dependencies.iter().any(has_lower_version)
    }
}

/// Returns whether `checkpoint` is known to be below `reference`.
pub fn is_behind(checkpoint: Option<u64>, reference: Option<u64>) -> bool {
    checkpoint.is_some() && checkpoint < reference
}
