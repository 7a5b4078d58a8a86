//! The current patch IDs of files that a control plane has moved into another quilt.

use std::time::Duration;

use tokio::time::Instant;
use wcdn_types::{NameKey, Position, QuiltPatchId, pb::edge::v1::FindNamesRequest};

use super::{LookupResponse, LookupUnavailable, NameCache, NameResolution};
use crate::clients::Charge;

/// The result of looking up a patch ID.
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

impl NameCache {
    /// Returns the cached current ID of the file that had the patch ID `former`.
    pub(crate) fn find_current_patch(&self, former: &QuiltPatchId) -> NameResolution<QuiltPatchId> {
        let Some(cached) = self.patches.find(former) else { return NameResolution::Unknown };
        // A repack of this quilt moves the file, and the file's deletion purges the quilt.
        let quilt = cached.current.unwrap_or(*former).quilt();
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

    /// Queries a control plane for the current ID of the file that had the patch ID `former`. `pay` charges for the lookup.
    ///
    /// Without a response, an outdated result is used. It can point to an expired quilt, but never to other bytes.
    ///
    /// # Errors
    /// The error from `pay`, or [`LookupUnavailable`] if the queue is full. While no control plane responds, the lookup would not have
    /// found the file either, so there is no error.
    pub(crate) async fn lookup_current_patch<E: From<LookupUnavailable>>(
        &self,
        former: QuiltPatchId,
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
        let Ok(former) = response.request.former_patch.parse::<QuiltPatchId>() else { return };
        let at = response.at;
        let cached = CachedPatch { current: response.current_patch, at, received: Instant::now() };
        self.patches.insert_if(former, cached, |existing| existing.is_none_or(|it| it.at <= at));
    }
}
