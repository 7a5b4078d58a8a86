//! A control plane's signature on a log position, which an edge sends with its state to a new peer.

use bytes::Bytes;
use wcdn_gossip::frame::{Frame, IssuerKeys};
use wcdn_types::{Position, pb::event::v1 as event};

/// Evidence that the log has reached a position. It has either a frame or a signature.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct PositionProof {
    #[prost(message, optional, tag = "1")]
    position: Option<event::Position>,
    /// The signed events that end at the position.
    #[prost(bytes = "bytes", tag = "2")]
    frame: Bytes,
    /// The signature from a snapshot or from the start of a session.
    #[prost(bytes = "bytes", tag = "3")]
    signature: Bytes,
}

impl PositionProof {
    pub(crate) fn from_frame(frame: &Frame) -> Self {
        Self {
            position: Some(frame.last().into()),
            // The frame may be a slice of a much larger buffer.
            frame: Bytes::copy_from_slice(frame.encoded()),
            signature: Bytes::new(),
        }
    }

    /// Returns `None` for the empty signature that an older control plane sends.
    pub(crate) fn from_signature(position: Position, signature: &[u8]) -> Option<Self> {
        (!signature.is_empty()).then(|| Self {
            position: Some(position.into()),
            frame: Bytes::new(),
            signature: Bytes::copy_from_slice(signature),
        })
    }

    /// Returns the position without verifying it.
    pub(crate) fn claimed(&self) -> Position {
        self.position.into()
    }

    /// Returns the position that one of `keys` signed.
    pub(crate) fn verify(&self, keys: &IssuerKeys) -> Option<Position> {
        if self.frame.is_empty() {
            let position = self.claimed();
            return keys.verify_position(position, &self.signature).then_some(position);
        }
        Frame::open(self.frame.clone(), keys).ok().map(|frame| frame.last())
    }
}
