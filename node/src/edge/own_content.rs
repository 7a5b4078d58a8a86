//! Whether content is the operator's own, on an edge that serves nothing else (`content.only`).
//!
//! It is asked once for each request, before any cache or origin is looked at, and before a 304 follows from the
//! URL alone; for an object or a name, once it is known which blob that leads to. Viewers alone are asked: what peers read
//! here is their viewers' matter, and what is preloaded is fetched before it is pinned.

use wcdn_types::{BlobId, Position};

use super::{error::ServeError, path::Target};
use crate::{
    config::{Content, Only},
    event_log::Log,
};

/// What is served.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OwnContent {
    /// Nothing but this; everything, if there is none.
    only: Option<Only>,
}

/// Whether a blob is the operator's own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Owned {
    Yes,
    No,
    /// It may be: nobody has told yet what is.
    Unknown,
}

impl OwnContent {
    /// As configured.
    pub(crate) fn new(content: &Content) -> Self {
        Self { only: content.only }
    }

    /// Returns whether only pinned content is served.
    pub(super) fn serves_only_pinned(self) -> bool {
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
            None => false,
            Some(Only::Names) => is_internal(),
            Some(Only::Pinned) => is_internal() && is_cached(),
        };
        if is_exempt { Self { only: None } } else { self }
    }

    /// Checks that this kind of URL is served. Pins are checked after the URL is resolved.
    ///
    /// # Errors
    /// As of [`Self::may_ask`].
    pub(super) fn may_ask_for(self, log: &Log, target: &Target) -> Result<(), ServeError> {
        match (self.only, target) {
            (None | Some(Only::Pinned), _) | (Some(_), Target::Named | Target::Status) => Ok(()),
            (Some(Only::Names), _) => Err(by_id_only(log)),
        }
    }

    /// Whether a blob, or a file of it, may be had by a name that leads to it.
    ///
    /// # Errors
    /// As of [`Self::may_ask`].
    pub(super) fn may_follow(self, log: &Log, blob: &BlobId) -> Result<(), ServeError> {
        match self.only {
            None | Some(Only::Names) => Ok(()),
            Some(Only::Pinned) => self.may_ask(log, blob),
        }
    }

    /// Whether a blob, or a file of it, may be asked for.
    ///
    /// # Errors
    /// [`Code::NotServedHere`](super::error::Code::NotServedHere), or
    /// [`Code::Unconfirmed`](super::error::Code::Unconfirmed) while it is not known.
    pub(super) fn may_ask(self, log: &Log, blob: &BlobId) -> Result<(), ServeError> {
        match self.only {
            None => return Ok(()),
            Some(Only::Names) => return Err(by_id_only(log)),
            Some(Only::Pinned) => {}
        }
        match owned(log, blob) {
            Owned::Yes => Ok(()),
            Owned::No => {
                log.metrics.not_ours.inc();
                Err(ServeError::not_ours())
            }
            Owned::Unknown => {
                log.metrics.fenced.inc();
                Err(ServeError::unheard())
            }
        }
    }
}

/// What was asked for has no name, or none that it was asked for by.
fn by_id_only(log: &Log) -> ServeError {
    log.metrics.not_ours.inc();
    ServeError::not_named()
}

/// The one place that knows which blobs are the operator's own: those that are pinned.
fn owned(log: &Log, blob: &BlobId) -> Owned {
    match log.pins.contains(blob) {
        true => Owned::Yes,
        // What was kept of the log, or a snapshot of it, tells of all that is.
        false if log.positions.applied() > Position::ORIGIN => Owned::No,
        false => Owned::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::Arc, time::Duration};

    use http::StatusCode;
    use wcdn_types::QuiltPatchId;

    use super::*;
    use crate::event_log::{Lease, LogFollowMode, disk::Kept, words::Word};

    fn log(kept: Option<&Kept>) -> Log {
        let lease = Lease { window: Duration::from_secs(5), is_strict: false };
        Log::new(LogFollowMode::Log(lease), kept, Arc::default())
    }

    fn id(n: u8) -> BlobId {
        BlobId::from_bytes([n; 32])
    }

    fn word(seq: u64, is_set: bool) -> Word {
        Word { at: Position { epoch: 1, seq }, is_set }
    }

    fn pinned() -> OwnContent {
        OwnContent::new(&Content { only: Some(Only::Pinned) })
    }

    fn status(log: &Log, target: &Target) -> Option<StatusCode> {
        assert_eq!(pinned().may_ask_for(log, target), Ok(()));
        pinned().may_ask(log, &target.blob()?).err().map(|error| error.code().status())
    }

    #[test]
    fn all_content_is_served_by_default() {
        let own_content = OwnContent::new(&Content::default());
        assert_eq!(own_content.may_ask(&log(None), &id(1)), Ok(()));
    }

    #[test]
    fn pinned_blob_and_its_patches_are_served_only_while_pinned() {
        let log = log(None);
        log.positions.advance(Position { epoch: 1, seq: 1 });
        log.pins.hear(&[id(1)], word(2, true));
        let patch = |n| QuiltPatchId::new(id(n), 1, 2).unwrap();
        let file = |n| Target::QuiltFile { quilt: id(n), identifier: "a".to_owned() };
        let targets = |n| {
            let (blob, part) = (Target::Blob(id(n)), Target::ByteRange(id(n)));
            [blob, part, Target::Patch(patch(n)), file(n), Target::QuiltPatches(id(n))]
        };
        for (own_content, other) in targets(1).iter().zip(&targets(2)) {
            assert_eq!(status(&log, own_content), None, "{own_content:?}");
            assert_eq!(status(&log, other), Some(StatusCode::FORBIDDEN), "{other:?}");
        }
        let object = Target::Object("0x2a".parse().unwrap());
        assert_eq!(status(&log, &object), None, "nobody knows which blob it is");
        assert_eq!(log.metrics.not_ours.get(), 5);
        log.pins.hear(&[id(1)], word(3, false));
        assert_eq!(status(&log, &targets(1)[0]), Some(StatusCode::FORBIDDEN));
    }

    #[test]
    fn names_only_mode_rejects_requests_by_id() {
        let (log, names) = (log(None), OwnContent::new(&Content { only: Some(Only::Names) }));
        let object = Target::Object("0x2a".parse().unwrap());
        for target in [Target::Blob(id(1)), Target::QuiltPatches(id(1)), object] {
            let error = names.may_ask_for(&log, &target).unwrap_err();
            assert_eq!(error.code().as_str(), "NOT_SERVED_HERE", "{target:?}");
        }
        assert_eq!(log.metrics.not_ours.get(), 3);
        for target in [Target::Named, Target::Status] {
            assert_eq!(names.may_ask_for(&log, &target), Ok(()), "{target:?}");
        }
        assert_eq!(names.may_follow(&log, &id(1)), Ok(()));
        log.positions.advance(Position { epoch: 1, seq: 1 });
        let refused = pinned().may_follow(&log, &id(1)).unwrap_err();
        assert_eq!(
            refused.code().status(),
            StatusCode::FORBIDDEN,
            "what is pinned is for names, too"
        );
        log.pins.hear(&[id(1)], word(2, true));
        assert_eq!(pinned().may_follow(&log, &id(1)), Ok(()));
    }

    #[test]
    fn a_control_plane_reads_an_unpinned_blob_only_if_it_is_cached() {
        let log = log(None);
        log.positions.advance(Position { epoch: 1, seq: 1 });
        for (is_internal, is_cached) in [(true, true), (true, false), (false, true)] {
            let policy = pinned().for_request(|| is_internal, || is_cached);
            assert_eq!(policy.may_ask(&log, &id(1)).is_ok(), is_internal && is_cached);
        }
    }

    #[test]
    fn possibly_pinned_content_returns_503_until_pins_are_known() {
        let new = log(None);
        let error = pinned().may_ask(&new, &id(1)).unwrap_err();
        assert_eq!(error.code().status(), StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(error.retry_after().unwrap(), "1");
        // Nor if the node serves all the same, having waited long enough.
        new.start_serving();
        assert_eq!(pinned().may_ask(&new, &id(1)), Err(error));
        // A pin may be heard of before the rest of the log is.
        new.pins.hear(&[id(1)], word(7, true));
        assert_eq!(pinned().may_ask(&new, &id(1)), Ok(()));
        let position = Position { epoch: 1, seq: 9 };
        let kept = Kept { position, pins: vec![(id(1), word(7, true))], ..Kept::default() };
        let again = log(Some(&kept));
        assert_eq!(pinned().may_ask(&again, &id(1)), Ok(()));
        assert_eq!(status(&again, &Target::Blob(id(2))), Some(StatusCode::FORBIDDEN));
    }
}
