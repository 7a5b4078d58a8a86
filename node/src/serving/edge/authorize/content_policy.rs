//! The `content.only` rule, which restricts an edge to pinned content or to named URLs. The value `own` depends on vaults,
//! so `by_id` enforces it.
//!
//! The rule runs before content is read or revalidated. It does not apply to peers, which authorize their own viewers, or to
//! preloads, which fetch content before it is pinned.

use wcdn_types::{BlobId, Position};

use crate::{
    config::Only,
    edge::{error::ServeError, path::Target},
    event_log::Log,
};

/// The restriction on the content that a request may read.
#[derive(Debug, Clone, Copy)]
pub(super) struct ContentPolicy {
    /// `None` allows all content.
    only: Option<Only>,
}

impl ContentPolicy {
    pub(super) fn new(only: Option<Only>) -> Self {
        Self { only }
    }

    /// Returns whether only pinned content is served.
    pub(super) fn requires_pin(self) -> bool {
        matches!(self.only, Some(Only::Pinned))
    }

    /// Returns the policy for one request. A control plane has resolved a name already, so it may read by ID.
    ///
    /// It may also read an unpinned blob that is cached, which can be the last copy of expired content.
    pub(super) fn for_request(
        self,
        is_internal: impl FnOnce() -> bool,
        is_cached: impl FnOnce() -> bool,
    ) -> Self {
        let is_exempt = match self.only {
            None | Some(Only::Own) => false,
            Some(Only::Names) => is_internal(),
            Some(Only::Pinned) => is_internal() && is_cached(),
        };
        if is_exempt { Self { only: None } } else { self }
    }

    /// Checks that this kind of URL is served. Pins are checked after the URL is resolved.
    pub(super) fn check_url_kind(self, log: &Log, target: &Target) -> Result<(), ServeError> {
        match (self.only, target) {
            (None | Some(Only::Pinned | Only::Own), _)
            | (Some(_), Target::Named | Target::Status) => Ok(()),
            (Some(Only::Names), _) => Err(reject_id_url(log)),
        }
    }

    /// Checks a blob or quilt that a name resolves to.
    pub(super) fn check_by_name(self, log: &Log, blob: &BlobId) -> Result<(), ServeError> {
        match self.only {
            None | Some(Only::Names | Only::Own) => Ok(()),
            Some(Only::Pinned) => check_pinned(log, blob),
        }
    }

    /// Checks a blob or quilt that is requested by ID.
    pub(super) fn check_by_id(self, log: &Log, blob: &BlobId) -> Result<(), ServeError> {
        match self.only {
            None | Some(Only::Own) => Ok(()),
            Some(Only::Names) => Err(reject_id_url(log)),
            Some(Only::Pinned) => check_pinned(log, blob),
        }
    }
}

/// Counts a request by ID on an edge that serves only names, and returns its 403 error.
fn reject_id_url(log: &Log) -> ServeError {
    log.metrics.not_ours.inc();
    ServeError::not_named()
}

/// Rejects an unpinned blob with 403, or with 503 while the list of pins is incomplete.
fn check_pinned(log: &Log, blob: &BlobId) -> Result<(), ServeError> {
    if log.pins.contains(blob) {
        return Ok(());
    }
    // The list is complete once the edge has applied its saved state or a snapshot.
    if log.positions.applied_or_snapshot() > Position::ORIGIN {
        log.metrics.not_ours.inc();
        return Err(ServeError::not_ours());
    }
    log.metrics.fenced.inc();
    Err(ServeError::unheard())
}

#[cfg(test)]
mod tests {
    use std::{sync::Arc, time::Duration};

    use http::StatusCode;
    use wcdn_types::QuiltPatchId;

    use super::*;
    use crate::{
        config::Content,
        event_log::{Lease, LogFollowMode, disk::Kept, words::Word},
    };

    fn log(kept: Option<&Kept>) -> Log {
        let lease = Lease { window: Duration::from_secs(5), is_strict: false };
        Log::new(LogFollowMode::Log(lease), kept, Arc::default())
    }

    fn id(n: u8) -> BlobId {
        BlobId::from_bytes([n; 32])
    }

    fn pin_event(seq: u64, is_set: bool) -> Word {
        Word { at: Position { epoch: 1, seq }, is_set }
    }

    fn pinned() -> ContentPolicy {
        ContentPolicy::new(Some(Only::Pinned))
    }

    fn status(log: &Log, target: &Target) -> Option<StatusCode> {
        assert_eq!(pinned().check_url_kind(log, target), Ok(()));
        pinned().check_by_id(log, &target.blob()?).err().map(|error| error.code().status())
    }

    #[test]
    fn all_content_is_served_by_default() {
        let policy = ContentPolicy::new(Content::default().only);
        assert_eq!(policy.check_by_id(&log(None), &id(1)), Ok(()));
    }

    #[test]
    fn pinned_blob_and_its_patches_are_served_only_while_pinned() {
        let log = log(None);
        log.positions.advance(Position { epoch: 1, seq: 1 });
        log.pins.hear(&[id(1)], pin_event(2, true));
        let patch = |n| QuiltPatchId::new(id(n), 1, 2).unwrap();
        let file = |n| Target::QuiltFile { quilt: id(n), identifier: "a".to_owned() };
        let targets = |n| {
            let blob = Target::Blob(id(n));
            let part = Target::ByteRange(id(n));
            [blob, part, Target::Patch(patch(n)), file(n), Target::QuiltPatches(id(n))]
        };
        for (allowed, other) in targets(1).iter().zip(&targets(2)) {
            assert_eq!(status(&log, allowed), None, "{allowed:?}");
            assert_eq!(status(&log, other), Some(StatusCode::FORBIDDEN), "{other:?}");
        }
        let object = Target::Object("0x2a".parse().unwrap());
        assert_eq!(status(&log, &object), None, "an object is checked after it is resolved");
        assert_eq!(log.metrics.not_ours.get(), 5);
        log.pins.hear(&[id(1)], pin_event(3, false));
        assert_eq!(status(&log, &targets(1)[0]), Some(StatusCode::FORBIDDEN));
    }

    #[test]
    fn names_only_mode_rejects_requests_by_id() {
        let log = log(None);
        let names = ContentPolicy::new(Some(Only::Names));
        let object = Target::Object("0x2a".parse().unwrap());
        for target in [Target::Blob(id(1)), Target::QuiltPatches(id(1)), object] {
            let error = names.check_url_kind(&log, &target).unwrap_err();
            assert_eq!(error.code().as_str(), "NOT_SERVED_HERE", "{target:?}");
        }
        assert_eq!(log.metrics.not_ours.get(), 3);
        for target in [Target::Named, Target::Status] {
            assert_eq!(names.check_url_kind(&log, &target), Ok(()), "{target:?}");
        }
        assert_eq!(names.check_by_name(&log, &id(1)), Ok(()));
        log.positions.advance(Position { epoch: 1, seq: 1 });
        let error = pinned().check_by_name(&log, &id(1)).unwrap_err();
        assert_eq!(error.code().status(), StatusCode::FORBIDDEN, "named URLs also require a pin");
        log.pins.hear(&[id(1)], pin_event(2, true));
        assert_eq!(pinned().check_by_name(&log, &id(1)), Ok(()));
    }

    #[test]
    fn a_control_plane_reads_an_unpinned_blob_only_if_it_is_cached() {
        let log = log(None);
        log.positions.advance(Position { epoch: 1, seq: 1 });
        for (is_internal, is_cached) in [(true, true), (true, false), (false, true)] {
            let policy = pinned().for_request(|| is_internal, || is_cached);
            assert_eq!(policy.check_by_id(&log, &id(1)).is_ok(), is_internal && is_cached);
        }
    }

    #[test]
    fn possibly_pinned_content_returns_503_until_pins_are_known() {
        let new = log(None);
        let error = pinned().check_by_id(&new, &id(1)).unwrap_err();
        assert_eq!(error.code().status(), StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(error.retry_after().unwrap(), "1");
        // The pins stay unknown if the edge starts serving after a timeout.
        new.start_serving();
        assert_eq!(pinned().check_by_id(&new, &id(1)), Err(error));
        // A pin may arrive before the rest of the log.
        new.pins.hear(&[id(1)], pin_event(7, true));
        assert_eq!(pinned().check_by_id(&new, &id(1)), Ok(()));
        let position = Position { epoch: 1, seq: 9 };
        let kept = Kept { position, pins: vec![(id(1), pin_event(7, true))], ..Kept::default() };
        let restarted = log(Some(&kept));
        assert_eq!(pinned().check_by_id(&restarted, &id(1)), Ok(()));
        assert_eq!(status(&restarted, &Target::Blob(id(2))), Some(StatusCode::FORBIDDEN));
        // A snapshot counts although a failing volume may never save it.
        new.positions.enforce_snapshot(Position { epoch: 1, seq: 9 });
        assert_eq!(status(&new, &Target::Blob(id(2))), Some(StatusCode::FORBIDDEN));
    }
}
