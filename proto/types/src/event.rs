//! What becomes true everywhere, once it is in the log.

use bytes::Bytes;
use prost::Message as _;

use crate::{
    BlobId, CertifiedBlob, ContentId, InvalidBlobId, InvalidContentId, InvalidKey, KeyState, Name,
    Position,
    pb::event::v1::{self as event, event::Change as Wire},
};

/// One event of the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// Its place.
    pub position: Position,
    /// What it changes.
    pub change: Change,
}

/// What an event changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// What was fetched before is not served after.
    Purge(Purge),
    /// Withheld until unblocked.
    Block(Vec<ContentId>),
    /// No longer withheld.
    Unblock(Vec<ContentId>),
    /// The origin pool is the one of this revision.
    Origins {
        /// Of the pool.
        revision: u64,
    },
    /// Nothing.
    Barrier,
    /// Kept ready in every region until unpinned.
    Pin(Vec<BlobId>),
    /// Kept no longer than others.
    Unpin(Vec<BlobId>),
    /// An API key is made, changed or ended.
    Key(KeyState),
    /// Walrus has these by now, and these are the digests of their bytes.
    Certified(Vec<CertifiedBlob>),
    /// Names in vaults lead elsewhere by now, or nowhere.
    Names(Vec<Name>),
    /// Entries of the ID index have changed.
    Ids(Vec<event::IdEntry>),
    /// Something that this program is too old to know.
    Unknown {
        /// Whether it may go on as if nothing had happened.
        is_ignorable: bool,
    },
}

/// What a purge removes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Purge {
    /// These blobs, and every file cut out of one of them.
    Ids(Vec<BlobId>),
    /// Everything.
    All,
}

/// Consecutive events of one epoch, as a frame holds them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Events {
    /// The place of the first; the others follow it.
    pub first: Position,
    /// When they were committed, by the issuer's clock: Unix time in milliseconds.
    pub committed_at_ms: u64,
    /// At least one.
    pub changes: Vec<Change>,
}

/// Why bytes are not [`Events`].
#[derive(Debug, thiserror::Error)]
pub enum InvalidEvents {
    /// They are no message of that kind.
    #[error("cannot decode the body of the batch of events")]
    Encoding(#[from] prost::DecodeError),
    /// There is no event.
    #[error("a batch of events must contain at least one event")]
    Empty,
    /// The events would have no numbers.
    #[error("a batch of {count} events cannot start at sequence number {first_seq}")]
    Seq {
        /// Of the first event.
        first_seq: u64,
        /// Events.
        count: usize,
    },
    /// A purge names something that is no blob.
    #[error(transparent)]
    Blob(#[from] InvalidBlobId),
    /// A block names something that is no content.
    #[error(transparent)]
    Content(#[from] InvalidContentId),
    /// What is changed is no key.
    #[error(transparent)]
    Key(#[from] InvalidKey),
    /// A digest has another length.
    #[error("the content hash of a certified blob must be 32 bytes long")]
    Digest,
    /// The key of a name has another length.
    #[error("the hash of a file name must be 16 bytes long")]
    NameKey,
    /// A change names nothing, or everything and something.
    #[error(
        "a change (such as a purge) must either list at least one ID or apply to all content, but not both"
    )]
    Selector,
}

impl Events {
    /// The place of the last.
    ///
    /// # Panics
    /// If there is no event.
    pub fn last(&self) -> Position {
        let more = self.changes.len().checked_sub(1).expect("there is an event") as u64;
        Position { seq: self.first.seq + more, ..self.first }
    }

    /// Each with its place.
    pub fn iter(&self) -> impl Iterator<Item = (Position, &Change)> {
        (0..)
            .zip(&self.changes)
            .map(|(n, change)| (Position { seq: self.first.seq + n, ..self.first }, change))
    }

    /// The bytes of a `wcdn.event.v1.FrameBody`.
    pub fn encode(&self) -> Vec<u8> {
        let body = event::FrameBody {
            epoch: self.first.epoch,
            first_seq: self.first.seq,
            committed_at_ms: self.committed_at_ms,
            events: self.changes.iter().map(Change::to_wire).collect(),
        };
        body.encode_to_vec()
    }

    /// Reads the bytes of a `wcdn.event.v1.FrameBody`.
    ///
    /// # Errors
    /// [`InvalidEvents`]. An event that makes no sense is none of them: a newer control plane may mean
    /// something by it, so it is [`Change::Unknown`], and the others in the frame hold.
    pub fn decode(bytes: &[u8]) -> Result<Self, InvalidEvents> {
        let body = event::FrameBody::decode(bytes)?;
        let (first_seq, count) = (body.first_seq, body.events.len());
        if count == 0 {
            return Err(InvalidEvents::Empty);
        }
        if first_seq == 0 || first_seq.checked_add(count as u64).is_none() {
            return Err(InvalidEvents::Seq { first_seq, count });
        }
        Ok(Self {
            first: Position { epoch: body.epoch, seq: first_seq },
            committed_at_ms: body.committed_at_ms,
            changes: body.events.into_iter().map(Change::understood).collect(),
        })
    }
}

impl Change {
    /// As one word.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Purge(_) => "purge",
            Self::Block(_) => "block",
            Self::Unblock(_) => "unblock",
            Self::Origins { .. } => "origins",
            Self::Barrier => "barrier",
            Self::Pin(_) => "pin",
            Self::Unpin(_) => "unpin",
            Self::Key(_) => "key",
            Self::Certified(_) => "certified",
            Self::Names(_) => "names",
            Self::Ids(_) => "ids",
            Self::Unknown { .. } => "unknown",
        }
    }

    /// Whether it is of everything.
    pub fn is_of_all(&self) -> bool {
        matches!(self, Self::Purge(Purge::All))
    }

    /// The ids that it names, as texts.
    pub fn ids(&self) -> Vec<String> {
        fn texts<T: ToString>(ids: &[T]) -> Vec<String> {
            ids.iter().map(ToString::to_string).collect()
        }
        match self {
            Self::Purge(Purge::Ids(ids)) | Self::Pin(ids) | Self::Unpin(ids) => texts(ids),
            Self::Block(ids) | Self::Unblock(ids) => texts(ids),
            Self::Certified(blobs) => blobs.iter().map(|blob| blob.id.to_string()).collect(),
            Self::Purge(Purge::All)
            | Self::Origins { .. }
            | Self::Barrier
            | Self::Key(_)
            | Self::Names(_)
            | Self::Ids(_)
            | Self::Unknown { .. } => Vec::new(),
        }
    }

    /// As it travels.
    pub fn to_wire(&self) -> event::Event {
        let contents = |ids: &[ContentId]| ids.iter().map(|id| id.to_vec().into()).collect();
        let blobs = |ids: &[BlobId]| ids.iter().map(|id| id.as_bytes().to_vec().into()).collect();
        let change = match self {
            Self::Purge(Purge::All) => Some(Wire::Purge(event::Purge { ids: vec![], all: true })),
            Self::Purge(Purge::Ids(ids)) => {
                Some(Wire::Purge(event::Purge { ids: blobs(ids), all: false }))
            }
            Self::Block(ids) => Some(Wire::Block(event::Block { ids: contents(ids) })),
            Self::Unblock(ids) => Some(Wire::Unblock(event::Unblock { ids: contents(ids) })),
            Self::Origins { revision } => {
                Some(Wire::Origins(event::Origins { revision: *revision }))
            }
            Self::Barrier => Some(Wire::Barrier(event::Barrier {})),
            Self::Pin(ids) => Some(Wire::Pin(event::Pin { ids: blobs(ids) })),
            Self::Unpin(ids) => Some(Wire::Unpin(event::Unpin { ids: blobs(ids) })),
            Self::Key(key) => Some(Wire::Key(key.to_wire())),
            Self::Certified(blobs) => {
                let blobs = blobs.iter().copied().map(CertifiedBlob::to_wire).collect();
                Some(Wire::Certified(event::Certified { blobs }))
            }
            Self::Names(names) => {
                let names = names.iter().map(Name::to_wire).collect();
                Some(Wire::Names(event::Names { names }))
            }
            Self::Ids(entries) => Some(Wire::Ids(event::Ids { entries: entries.clone() })),
            Self::Unknown { .. } => None,
        };
        let ignorable = match self {
            Self::Purge(_) | Self::Block(_) | Self::Unblock(_) => false,
            Self::Origins { .. }
            | Self::Barrier
            | Self::Pin(_)
            | Self::Unpin(_)
            | Self::Key(_)
            | Self::Certified(_)
            | Self::Names(_)
            | Self::Ids(_) => true,
            Self::Unknown { is_ignorable } => *is_ignorable,
        };
        event::Event { change, ignorable }
    }

    fn understood(wire: event::Event) -> Self {
        let is_ignorable = wire.ignorable;
        Self::from_wire(wire).unwrap_or(Self::Unknown { is_ignorable })
    }

    /// # Errors
    /// [`InvalidEvents`], if it names nothing or something that does not exist.
    pub fn from_wire(wire: event::Event) -> Result<Self, InvalidEvents> {
        let Some(change) = wire.change else {
            return Ok(Self::Unknown { is_ignorable: wire.ignorable });
        };
        Ok(match change {
            Wire::Purge(purge) if purge.all == purge.ids.is_empty() => match purge.all {
                true => Self::Purge(Purge::All),
                false => Self::Purge(Purge::Ids(some(&purge.ids)?)),
            },
            Wire::Purge(_) => return Err(InvalidEvents::Selector),
            Wire::Block(block) => Self::Block(some(&block.ids)?),
            Wire::Unblock(unblock) => Self::Unblock(some(&unblock.ids)?),
            Wire::Origins(origins) => Self::Origins { revision: origins.revision },
            Wire::Barrier(_) => Self::Barrier,
            Wire::Pin(pin) => Self::Pin(some(&pin.ids)?),
            Wire::Unpin(unpin) => Self::Unpin(some(&unpin.ids)?),
            Wire::Key(key) => Self::Key(KeyState::from_wire(&key)?),
            Wire::Certified(certified) if certified.blobs.is_empty() => {
                return Err(InvalidEvents::Selector);
            }
            Wire::Certified(certified) => {
                let blobs = certified.blobs.iter().map(CertifiedBlob::from_wire);
                Self::Certified(blobs.collect::<Result<_, _>>()?)
            }
            Wire::Names(names) if names.names.is_empty() => return Err(InvalidEvents::Selector),
            Wire::Names(names) => {
                let names = names.names.iter().map(Name::from_wire);
                Self::Names(names.collect::<Result<_, _>>()?)
            }
            Wire::Ids(ids) if ids.entries.is_empty() => return Err(InvalidEvents::Selector),
            Wire::Ids(ids) => Self::Ids(ids.entries),
        })
    }
}

/// At least one id.
fn some<'a, T>(ids: &'a [Bytes]) -> Result<Vec<T>, InvalidEvents>
where
    T: TryFrom<&'a [u8], Error: Into<InvalidEvents>>,
{
    if ids.is_empty() {
        return Err(InvalidEvents::Selector);
    }
    ids.iter().map(|id| T::try_from(id).map_err(Into::into)).collect()
}

#[cfg(test)]
mod tests;
