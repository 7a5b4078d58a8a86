//! The current patch IDs of files that a control plane has moved into another quilt.

use std::{fmt, time::Duration};

use tokio::time::Instant;
use wcdn_types::{BlobId, NameKey, Position, QuiltPatchId, pb::edge::v1::FindNamesRequest};

use super::{LookupResponse, LookupUnavailable, NameCache, NameResolution};
use crate::clients::Charge;

/// A reference to a file in a quilt that it may have left.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum FormerFile {
    Patch(QuiltPatchId),
    /// An uploaded file, whose identifier in a quilt has the form of a blob ID.
    Identifier {
        quilt: BlobId,
        identifier: BlobId,
    },
}

/// The result of looking up a [`FormerFile`].
#[derive(Debug, Clone, Copy)]
pub(super) struct CachedPatch {
    /// `None` if no file has moved from there.
    current: Option<QuiltPatchId>,
    at: Position,
    received: Instant,
}

/// Maximum number of cached results, of about 150 bytes each.
pub(super) const MAX_CACHED_PATCHES: usize = 8_192;

/// TTL of a negative result. No event announces that an expired file has been uploaded again.
const NEGATIVE_TTL: Duration = Duration::from_secs(60);

impl FormerFile {
    fn parse(text: &str) -> Option<Self> {
        let Some((quilt, identifier)) = text.split_once('/') else {
            return text.parse().ok().map(Self::Patch);
        };
        Some(Self::Identifier { quilt: quilt.parse().ok()?, identifier: identifier.parse().ok()? })
    }

    fn quilt(self) -> BlobId {
        match self {
            Self::Patch(patch) => patch.quilt(),
            Self::Identifier { quilt, .. } => quilt,
        }
    }
}

impl fmt::Display for FormerFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Patch(patch) => write!(f, "{patch}"),
            Self::Identifier { quilt, identifier } => write!(f, "{quilt}/{identifier}"),
        }
    }
}

impl NameCache {
    /// Returns the current ID of the file `former`, from the ID index or an earlier lookup.
    pub(crate) fn find_current_patch(&self, former: &FormerFile) -> NameResolution<QuiltPatchId> {
        if let FormerFile::Patch(id) = former
            && let Some(current) = self.ids.current_patch(*id)
        {
            return NameResolution::Found(current);
        }
        let Some(cached) = self.patches.find(former) else { return NameResolution::Unknown };
        // A repack of this quilt moves the file, and the file's deletion purges the quilt.
        let quilt = cached.current.map_or(former.quilt(), |current| current.quilt());
        let is_valid = self.is_fresh(cached.at)
            && self.files.is_unchanged_since(&NameKey::of_quilt(&quilt), cached.at)
            && !self.log.removed.covers(&quilt, cached.at);
        match cached.current {
            Some(current) if is_valid => NameResolution::Found(current),
            None if is_valid && cached.received.elapsed() < NEGATIVE_TTL => {
                NameResolution::NotFound
            }
            _ => NameResolution::Unknown,
        }
    }

    /// Queries a control plane for the current ID of the file `former`. `pay` charges for the lookup.
    ///
    /// Without a response, an outdated result is used. It can point to an expired quilt, but never to other bytes.
    ///
    /// # Errors
    /// The error from `pay`, or [`LookupUnavailable`] if the queue is full. While no control plane responds, the lookup would not have
    /// found the file either, so there is no error.
    pub(crate) async fn lookup_current_patch<E: From<LookupUnavailable>>(
        &self,
        former: FormerFile,
        pay: impl FnOnce() -> Result<Charge, E>,
    ) -> Result<Option<QuiltPatchId>, E> {
        let request =
            FindNamesRequest { former_patch: former.to_string(), ..FindNamesRequest::default() };
        let outdated = || self.patches.find(&former)?.current;
        match self.try_lookup(request, pay).await {
            Ok(Some(response)) => Ok(response.current_patch),
            Err(error) if !self.lookups.is_unreachable() => outdated().ok_or(error).map(Some),
            Ok(None) | Err(_) => Ok(outdated()),
        }
    }

    /// Caches the result of such a lookup.
    pub(super) fn cache_current_patch(&self, response: &LookupResponse) {
        let Some(former) = FormerFile::parse(&response.request.former_patch) else { return };
        let at = response.at;
        let cached = CachedPatch { current: response.current_patch, at, received: Instant::now() };
        self.patches.insert_if(former, cached, |existing| existing.is_none_or(|it| it.at <= at));
    }
}
