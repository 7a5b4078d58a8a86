//! Enforces blocks before a response starts, and again before each chunk.
//!
//! A response records the block generation when it starts. Before each chunk it compares the generation, which is one
//! atomic load, and checks its own ID only if that changed. Bytes already handed to the connection are discarded by
//! closing the connection, which watches the same generation. This includes a shared HTTP/2 connection that still has
//! blocked bytes queued: a viewer could otherwise withhold flow-control credit and read them later, and the HTTP/2
//! library cannot retract queued data.

use wcdn_types::{BlobId, ContentId};

use super::Log;

/// Error for content that the control plane has blocked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ContentBlocked;

/// All IDs under which a response's content can be blocked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BlockableIds {
    /// The ID under which the content is cached.
    pub(crate) content: ContentId,
    /// Another ID that it was requested by: the CID of a Walrus copy.
    pub(crate) alias: Option<BlobId>,
}

/// Block check for one response, valid until the block generation changes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BlocklistGuard {
    guarded: BlockableIds,
    /// Block generation at the last check.
    generation: u64,
}

impl BlocklistGuard {
    /// Checks that `content` is not blocked.
    ///
    /// # Errors
    /// [`ContentBlocked`], which is counted in metrics.
    pub(crate) fn new(log: &Log, content: ContentId) -> Result<Self, ContentBlocked> {
        // Read the generation first, so that a concurrent block is detected before the first chunk.
        let generation = log.block_generation();
        check_not_blocked(log, &content).map(|()| Self { guarded: content.into(), generation })
    }

    /// Adds another ID that the content was requested by, and checks it too.
    ///
    /// # Errors
    /// [`ContentBlocked`], which is counted in metrics.
    pub(crate) fn with_alias(self, log: &Log, name: BlobId) -> Result<Self, ContentBlocked> {
        if self.guarded.content == ContentId::Blob(name) {
            return Ok(self);
        }
        // The recorded generation predates this check as well.
        check_not_blocked(log, &ContentId::Blob(name))?;
        Ok(Self { guarded: BlockableIds { alias: Some(name), ..self.guarded }, ..self })
    }

    /// Returns whether the response may continue, rechecking only if the block generation changed.
    pub(crate) fn is_still_allowed(&mut self, log: &Log) -> bool {
        let generation = log.block_generation();
        if generation == self.generation {
            return true;
        }
        self.generation = generation;
        !self.guarded.is_blocked(log)
    }

    /// Returns the ID of the response's content.
    pub(crate) fn content_id(&self) -> &ContentId {
        &self.guarded.content
    }

    /// Returns all IDs of the response's content.
    pub(crate) fn ids(&self) -> BlockableIds {
        self.guarded
    }
}

impl BlockableIds {
    /// Returns whether any of the IDs is blocked.
    pub(crate) fn is_blocked(&self, log: &Log) -> bool {
        let Self { content, alias } = self;
        log.is_blocked(content)
            || alias.is_some_and(|alias| log.is_blocked(&ContentId::Blob(alias)))
    }
}

impl From<ContentId> for BlockableIds {
    fn from(content: ContentId) -> Self {
        Self { content, alias: None }
    }
}

/// Checks that `content` is not blocked.
///
/// # Errors
/// [`ContentBlocked`], which is counted in metrics.
pub(crate) fn check_not_blocked(log: &Log, content: &ContentId) -> Result<(), ContentBlocked> {
    if log.is_blocked(content) {
        log.metrics.blocked.inc();
        return Err(ContentBlocked);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use wcdn_types::Position;

    use super::*;
    use crate::event_log::words::Word;

    #[test]
    fn response_is_aborted_only_when_its_id_or_alias_is_blocked() {
        let id = |n: u8| BlobId::from_bytes([n; 32]);
        let log = Log::none();
        let block = |n: u8| {
            let at = Position { epoch: 1, seq: u64::from(n) };
            log.blocked.hear(&[ContentId::Blob(id(n))], Word { at, is_set: true });
            log.abort_blocked_responses();
        };
        let by_id = |n| BlocklistGuard::new(&log, ContentId::Blob(id(n))).unwrap();
        let mut guards = [by_id(1), by_id(2), by_id(3).with_alias(&log, id(1)).unwrap()];
        let mut holding = |n| {
            block(n);
            guards.each_mut().map(|guard| guard.is_still_allowed(&log))
        };
        assert_eq!(holding(9), [true; 3]);
        assert_eq!(holding(1), [false, true, false]);
        assert!(by_id(2).with_alias(&log, id(1)).is_err(), "nor does another one begin");
        assert_eq!(*by_id(3).content_id(), ContentId::Blob(id(3)));
    }
}
