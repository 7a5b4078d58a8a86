//! A control plane's signature on a log position, which an edge sends with its state to a new peer.

use wcdn_gossip::frame::{Frame, IssuerKeys};
use wcdn_types::{Position, pb::event::v1 as event};

/// Evidence that the log has reached a position. It has either a frame or a signature.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct PositionProof {
    #[prost(message, optional, tag = "1")]
    position: Option<event::Position>,
    /// The signed events that end at the position.
    #[prost(bytes = "vec", tag = "2")]
    frame: Vec<u8>,
    /// The signature from a snapshot or from the start of a session.
    #[prost(bytes = "vec", tag = "3")]
    signature: Vec<u8>,
}

impl PositionProof {
    pub(crate) fn from_frame(frame: &Frame) -> Self {
        Self {
            position: Some(frame.last().into()),
            frame: frame.encoded().to_vec(),
            signature: Vec::new(),
        }
    }

    /// Returns `None` for the empty signature that an older control plane sends.
    pub(crate) fn from_signature(position: Position, signature: &[u8]) -> Option<Self> {
        (!signature.is_empty()).then(|| Self {
            position: Some(position.into()),
            frame: Vec::new(),
            signature: signature.to_vec(),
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
        Frame::open(self.frame.clone().into(), keys).ok().map(|frame| frame.last())
    }
}
