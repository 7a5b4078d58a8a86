//! What a fill gets from IPFS: a file, or a single block.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use wcdn_ipfs::{Cid, Codec, MAX_BLOCK, Node, Piece};
use wcdn_proto::BlobId;

use super::{Ipfs, block_id, error::IpfsError, id, reading::Reading};

/// Something that can be had from IPFS as a body.
#[derive(Debug, Clone)]
pub(crate) struct Body {
    ipfs: Ipfs,
    cid: Cid,
    /// Whether it is the block itself, and not the file that it stands for.
    is_block: bool,
}

/// One whose length is known.
pub(crate) struct Opened {
    ipfs: Ipfs,
    cid: Cid,
    first: First,
}

/// The first block of a body.
enum First {
    /// It is all of it.
    Whole(Bytes),
    /// It tells what follows.
    File(Arc<Node>),
}

impl Body {
    pub(super) fn new(ipfs: Ipfs, cid: Cid, is_block: bool) -> Self {
        // A raw block is its own file.
        let is_block = is_block && cid.codec() != Codec::Raw;
        Self { ipfs, cid, is_block }
    }

    /// What it is kept under.
    pub(crate) fn id(&self) -> BlobId {
        match self.is_block {
            true => block_id(&self.cid),
            false => id(&self.cid),
        }
    }

    /// Whether it may have more than one block.
    pub(crate) fn may_be_long(&self) -> bool {
        !self.is_block && self.cid.codec() == Codec::DagPb
    }

    /// Learns how long it is.
    ///
    /// # Errors
    /// [`IpfsError`], `Unreadable` for a folder.
    pub(crate) async fn open(&self) -> Result<Opened, IpfsError> {
        let Self { ipfs, cid, .. } = self;
        let first = match self.may_be_long() {
            false => First::Whole(ipfs.block(cid, MAX_BLOCK).await?),
            true => First::File(ipfs.node(cid).await?),
        };
        if let First::File(node) = &first
            && !matches!(**node, Node::File(_))
        {
            return Err(IpfsError::unreadable(cid, "it is not a file"));
        }
        Ok(Opened { ipfs: ipfs.clone(), cid: cid.clone(), first })
    }
}

impl Opened {
    /// Bytes of all of it.
    pub(crate) fn size(&self) -> u64 {
        match &self.first {
            First::Whole(block) => block.len() as u64,
            First::File(node) => match &**node {
                Node::File(file) => file.size,
                _ => 0,
            },
        }
    }

    /// Reads a part of it.
    ///
    /// # Errors
    /// [`IpfsError::Scattered`].
    pub(crate) fn read(self, range: Range<u64>) -> Result<Reading, IpfsError> {
        let pieces = match &self.first {
            First::Whole(block) => {
                let all = block.len();
                let place = |at: u64| usize::try_from(at).unwrap_or(all).min(all);
                vec![Piece::Bytes(block.slice(place(range.start)..place(range.end)))]
            }
            First::File(node) => match &**node {
                Node::File(file) => file.within(range.clone()),
                _ => Vec::new(),
            },
        };
        Reading::new(self.ipfs, self.cid, range, pieces)
    }
}
