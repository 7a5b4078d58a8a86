//! Content that can be purged or blocked: Walrus content by ID, and IPFS content by CID.

use std::{collections::BTreeSet, fmt};

use wcdn_ipfs::Cid;

use crate::{BlobId, ContentId, ipfs};

/// The target of a purge or block. Its `Display` form parses back to the same value.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum RemovalTarget {
    /// Walrus content.
    Walrus(ContentId),
    /// IPFS content.
    Ipfs(Cid),
}

/// Deprecated. This is a re-export because variants cannot be imported through a type alias.
#[doc(hidden)]
pub use RemovalTarget as Removable;

impl RemovalTarget {
    /// Returns the ID that edges use for the content.
    pub fn id(&self) -> ContentId {
        match self {
            Self::Walrus(content) => *content,
            Self::Ipfs(cid) => ContentId::Blob(ipfs::id(cid)),
        }
    }

    /// Returns the CID, for IPFS content.
    pub fn cid(&self) -> Option<&Cid> {
        match self {
            Self::Walrus(_) => None,
            Self::Ipfs(cid) => Some(cid),
        }
    }

    /// Returns the sorted, deduplicated IDs under which these items are cached. Each item has one or two.
    pub fn cache_ids<'a>(items: impl IntoIterator<Item = &'a Self>) -> Vec<BlobId> {
        let ids = items.into_iter().flat_map(|content| match content {
            Self::Walrus(content) => [content.blob(); 2],
            Self::Ipfs(cid) => [ipfs::id(cid), ipfs::block_id(cid)],
        });
        ids.collect::<BTreeSet<_>>().into_iter().collect()
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `cache_ids`")]
    pub fn kept_under<'a>(items: impl IntoIterator<Item = &'a Self>) -> Vec<BlobId> {
        Self::cache_ids(items)
    }
}

impl From<ContentId> for RemovalTarget {
    fn from(content: ContentId) -> Self {
        Self::Walrus(content)
    }
}

impl From<&ContentId> for RemovalTarget {
    fn from(content: &ContentId) -> Self {
        Self::Walrus(*content)
    }
}

impl From<&Self> for RemovalTarget {
    fn from(content: &Self) -> Self {
        content.clone()
    }
}

impl fmt::Display for RemovalTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Walrus(content) => content.fmt(f),
            Self::Ipfs(cid) => {
                let text = cid.to_string();
                // A CID with inline data can be as long as a Walrus ID, and would be parsed as one.
                if Cid::is_cid_path_segment(&text) {
                    f.pad(&text)
                } else {
                    f.pad(&format!("/ipfs/{text}"))
                }
            }
        }
    }
}
