//! Enforces blocks before a response starts, and again before each chunk.
//!
//! A response records the block generation when it starts. Before each chunk it compares the generation, which is one
//! atomic load, and checks its own ID only if that changed. Bytes already handed to the connection are discarded by
//! closing the connection, which watches the same generation. This includes a shared HTTP/2 connection that still has
//! blocked bytes queued: a viewer could otherwise withhold flow-control credit and read them later, and the HTTP/2
//! library cannot retract queued data.

use wcdn_proto::{BlobId, ContentId};

use super::Log;

/// Error for content that the control plane has blocked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Withheld;

/// All IDs under which a response's content can be blocked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Subject {
    /// The ID under which the content is cached.
    pub(crate) content: ContentId,
    /// Another ID that it was requested by: the CID of a Walrus copy.
    pub(crate) alias: Option<BlobId>,
}

/// Block check for one response, valid until the block generation changes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Guard {
    subject: Subject,
    /// Block generation at the last check.
    blocks: u64,
}

impl Guard {
    /// Checks that `content` is not blocked.
    ///
    /// # Errors
    /// [`Withheld`], which is counted in metrics.
    pub(crate) fn new(log: &Log, content: ContentId) -> Result<Self, Withheld> {
        // Read the generation first, so that a concurrent block is detected before the first chunk.
        let blocks = log.blocks();
        may_ask(log, &content).map(|()| Self { subject: content.into(), blocks })
    }

    /// Adds another ID that the content was requested by, and checks it too.
    ///
    /// # Errors
    /// [`Withheld`], which is counted in metrics.
    pub(crate) fn by(self, log: &Log, name: BlobId) -> Result<Self, Withheld> {
        if self.subject.content == ContentId::Blob(name) {
            return Ok(self);
        }
        // The recorded generation predates this check as well.
        may_ask(log, &ContentId::Blob(name))?;
        Ok(Self { subject: Subject { alias: Some(name), ..self.subject }, ..self })
    }

    /// Returns whether the response may continue, rechecking only if the block generation changed.
    pub(crate) fn holds(&mut self, log: &Log) -> bool {
        let blocks = log.blocks();
        if blocks == self.blocks {
            return true;
        }
        self.blocks = blocks;
        !self.subject.is_withheld(log)
    }

    /// Returns the ID of the response's content.
    pub(crate) fn content(&self) -> &ContentId {
        &self.subject.content
    }

    /// Returns all IDs of the response's content.
    pub(crate) fn subject(&self) -> Subject {
        self.subject
    }
}

impl Subject {
    /// Returns whether any of the IDs is blocked.
    pub(crate) fn is_withheld(&self, log: &Log) -> bool {
        let Self { content, alias } = self;
        log.withholds(content) || alias.is_some_and(|alias| log.withholds(&ContentId::Blob(alias)))
    }
}

impl From<ContentId> for Subject {
    fn from(content: ContentId) -> Self {
        Self { content, alias: None }
    }
}

/// Checks that `content` is not blocked.
///
/// # Errors
/// [`Withheld`], which is counted in metrics.
pub(crate) fn may_ask(log: &Log, content: &ContentId) -> Result<(), Withheld> {
    if log.withholds(content) {
        log.metrics.blocked.inc();
        return Err(Withheld);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use wcdn_proto::Position;

    use super::*;
    use crate::event_log::words::Word;

    #[test]
    fn a_response_is_cut_by_whichever_of_its_names_is_blocked_and_by_no_other() {
        let id = |n: u8| BlobId::from_bytes([n; 32]);
        let log = Log::none();
        let block = |n: u8| {
            let at = Position { epoch: 1, seq: u64::from(n) };
            log.blocked.hear(&[ContentId::Blob(id(n))], Word { at, is_set: true });
            log.cut();
        };
        let by_id = |n| Guard::new(&log, ContentId::Blob(id(n))).unwrap();
        let mut guards = [by_id(1), by_id(2), by_id(3).by(&log, id(1)).unwrap()];
        let mut holding = |n| {
            block(n);
            guards.each_mut().map(|guard| guard.holds(&log))
        };
        assert_eq!(holding(9), [true; 3]);
        assert_eq!(holding(1), [false, true, false]);
        assert!(by_id(2).by(&log, id(1)).is_err(), "nor does another one begin");
        assert_eq!(*by_id(3).content(), ContentId::Blob(id(3)));
    }
}
