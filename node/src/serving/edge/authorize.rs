//! The Authorize stage: every rule that can deny an admitted request.
//!
//! | Rules | Function | Proof |
//! |---|---|---|
//! | Event log freshness; kinds of URL that `content.only` excludes | [`url`] | [`AuthorizedUrl`] |
//! | Suspensions, caps, referrers, access modes, API keys, signed URLs | [`vault::authorize_vault`] | [`vault::VaultAccess`] |
//! | A signed URL's scope; old versions; site passwords | [`vault::VaultAccess`] | [`vault::FileAccess`] |
//! | The same vault rules for a request by ID; withdrawn IDs; `content.only = "own"` | [`by_id`] | [`vault::FileAccess`] |
//! | Blocks and `content.only` for the resolved content | [`resource`] | [`Authorized`] |
//!
//! Only this module can create a proof, and each later step requires one. Vault rules run during resolution, so that a denied
//! client cannot learn which names exist. Walrus Sites have no vault, and a generated listing calls [`content`] itself.

pub(super) mod by_id;
mod content_policy;
pub(super) mod password;
mod referrer;
pub(super) mod vault;

use std::{ops::Deref, sync::Arc};

use wcdn_ipfs::Cid;
use wcdn_types::{BlobId, ContentId};

use self::content_policy::ContentPolicy;
use super::{
    api_key, cache_key::blob_key, context::Edge, error::ServeError, path::Target, request::Request,
};
use crate::{
    event_log::{
        Log, LogFreshness,
        guard::{self, BlocklistGuard},
    },
    names::{FileVersion, SplitFile},
};

/// The content of a resource, and how its URL refers to it.
#[derive(Debug)]
pub(super) struct Identity {
    pub(super) content: ContentId,
    /// Another ID by which the content can be blocked.
    pub(super) alias: Option<BlobId>,
    /// The blobs that store a split file. Blocks and `content.only` apply to each.
    pub(super) split: Option<Arc<SplitFile>>,
    pub(super) addressing: Addressing,
}

/// How a URL refers to content, which `content.only` can restrict.
#[derive(Debug, Clone, Copy)]
pub(super) enum Addressing {
    Id,
    Name,
}

impl Identity {
    pub(super) fn new(content: ContentId, addressing: Addressing) -> Self {
        Self { content, alias: None, split: None, addressing }
    }

    /// Returns the identity of a version that was requested by name.
    pub(super) fn of_file(file: &FileVersion) -> Self {
        Self {
            content: file.content,
            alias: file.alias(),
            split: file.split().cloned(),
            addressing: Addressing::Name,
        }
    }
}

/// A URL that may be resolved.
pub(super) struct AuthorizedUrl(Target);

impl AuthorizedUrl {
    pub(super) fn target(&self) -> &Target {
        &self.0
    }
}

/// A resource that may be read and sent.
pub(super) struct Authorized<R> {
    resource: R,
    guard: BlocklistGuard,
}

impl<R> Authorized<R> {
    /// Returns the guard that cuts a response with `content` when it is blocked.
    ///
    /// # Errors
    /// If `content` is a replica with an ID of its own, and that ID is blocked.
    pub(super) fn guard(
        &self,
        log: &Log,
        content: &ContentId,
    ) -> Result<BlocklistGuard, ServeError> {
        let requested = self.guard.content_id();
        if requested == content {
            return Ok(self.guard);
        }
        Ok(BlocklistGuard::new(log, *content)?.with_alias(log, requested.blob())?)
    }

    pub(super) fn into_inner(self) -> R {
        self.resource
    }
}

impl<R> Deref for Authorized<R> {
    type Target = R;

    fn deref(&self) -> &R {
        &self.resource
    }
}

/// Authorizes a URL before anything is fetched to resolve it.
pub(super) fn url(
    edge: &Edge,
    request: &Request,
    target: Target,
) -> Result<AuthorizedUrl, ServeError> {
    if !matches!(target, Target::Status) {
        check_log_freshness(&edge.log)?;
    }
    // Other URLs are checked once their content is known.
    if matches!(target, Target::Object(_) | Target::Ipfs) {
        request_policy(edge, request, None).check_url_kind(&edge.log, &target)?;
    }
    Ok(AuthorizedUrl(target))
}

/// Authorizes a resolved resource.
pub(super) fn resource<R: AsRef<Identity>>(
    edge: &Edge,
    request: &Request,
    resource: R,
) -> Result<Authorized<R>, ServeError> {
    let guard = content(edge, request, resource.as_ref())?;
    Ok(Authorized { resource, guard })
}

/// Checks blocks and `content.only`. Resolvers call it for content that they read themselves, such as a quilt's index.
pub(super) fn content(
    edge: &Edge,
    request: &Request,
    identity: &Identity,
) -> Result<BlocklistGuard, ServeError> {
    let log = &edge.log;
    let blob = identity.content.blob();
    let by_name = ContentPolicy::new(edge.content_only);
    match (identity.addressing, &identity.split) {
        (Addressing::Id, _) => {
            request_policy(edge, request, Some(&blob)).check_by_id(log, &blob)?
        }
        (Addressing::Name, None) => by_name.check_by_name(log, &blob)?,
        (Addressing::Name, Some(split)) => {
            for part in split.ids() {
                by_name.check_by_name(log, &part)?;
                check_not_blocked(log, &ContentId::Blob(part))?;
            }
        }
    }
    let guard = BlocklistGuard::new(log, identity.content)?;
    match identity.alias {
        Some(alias) => Ok(guard.with_alias(log, alias)?),
        None => Ok(guard),
    }
}

/// Checks `content.only` for the CID at the start of an IPFS path.
pub(super) fn ipfs_root(edge: &Edge, request: &Request, root: &Cid) -> Result<(), ServeError> {
    let id = crate::ipfs::id(root);
    ContentPolicy::new(edge.content_only).check_by_id(&edge.log, &id)?;
    by_id::check_root(edge, request, &id)
}

/// Checks that no form of a CID is blocked.
pub(super) fn check_cid(log: &Log, cid: &Cid) -> Result<(), ServeError> {
    let mut ids = crate::ipfs::blocking_ids(cid).into_iter();
    ids.try_for_each(|id| check_not_blocked(log, &ContentId::Blob(id)))
}

/// Checks an ID that a resource passes through, such as its ID before repacking.
pub(super) fn check_not_blocked(log: &Log, content: &ContentId) -> Result<(), ServeError> {
    Ok(guard::check_not_blocked(log, content)?)
}

/// Returns whether `content.only` rejects unpinned content.
pub(super) fn requires_pin(edge: &Edge) -> bool {
    ContentPolicy::new(edge.content_only).requires_pin()
}

/// Returns whether a site's quilt may be prefetched.
pub(super) fn may_prefetch(edge: &Edge, quilt: &BlobId) -> bool {
    !edge.log.is_blocked(&ContentId::Blob(*quilt))
        && ContentPolicy::new(edge.content_only).check_by_name(&edge.log, quilt).is_ok()
}

/// Fails if the edge may have missed a block, and is configured not to serve in that state.
pub(super) fn check_log_freshness(log: &Log) -> Result<(), ServeError> {
    if log.confirmation() == LogFreshness::Fenced {
        log.metrics.fenced.inc();
        return Err(ServeError::unconfirmed());
    }
    Ok(())
}

fn request_policy(edge: &Edge, request: &Request, blob: Option<&BlobId>) -> ContentPolicy {
    let is_internal = || api_key::is_internal_read(edge, &request.headers);
    // A warm blob is on the disks of its keepers, from which any edge of the region can read it for a renewal.
    let is_cached =
        || blob.is_some_and(|id| edge.log.warm.contains(id) || edge.cache.may_hold(&blob_key(*id)));
    ContentPolicy::new(edge.content_only).for_request(is_internal, is_cached)
}
