//! The body that a cache fill reads from IPFS: a file or a single block.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use wcdn_ipfs::{Cid, Codec, MAX_BLOCK, Node, Piece};
use wcdn_types::BlobId;

use super::{
    IpfsClient, block_id, error::IpfsError, failover::GatewayLog, file_reader::FileReader, id,
};

/// A handle to an IPFS file or raw block.
#[derive(Debug, Clone)]
pub(crate) struct IpfsBody {
    ipfs: IpfsClient,
    cid: Cid,
    /// Whether the body is the raw block rather than the assembled file.
    is_block: bool,
}

/// A body whose first block, and thus its length, is known.
pub(crate) struct OpenedBody {
    ipfs: IpfsClient,
    cid: Cid,
    first: FirstBlock,
    log: GatewayLog,
}

/// The first block of a body.
enum FirstBlock {
    /// The block is the whole body.
    Whole(Bytes),
    /// The block is a file node that links to further blocks.
    File(Arc<Node>),
}

impl IpfsBody {
    pub(super) fn new(ipfs: IpfsClient, cid: Cid, is_block: bool) -> Self {
        // A raw block is its own file.
        let is_block = is_block && cid.codec() != Codec::Raw;
        Self { ipfs, cid, is_block }
    }

    /// Returns the ID under which the body is cached.
    pub(crate) fn cache_id(&self) -> BlobId {
        match self.is_block {
            true => block_id(&self.cid),
            false => id(&self.cid),
        }
    }

    /// Returns whether the body can span several blocks.
    pub(crate) fn may_span_blocks(&self) -> bool {
        !self.is_block && self.cid.codec() == Codec::DagPb
    }

    /// Fetches the first block, which gives the length.
    ///
    /// # Errors
    /// [`IpfsError`]; `Unreadable` for a folder.
    pub(crate) async fn open(&self) -> Result<OpenedBody, IpfsError> {
        let Self { ipfs, cid, .. } = self;
        let log = GatewayLog::default();
        let first = match self.may_span_blocks() {
            false => FirstBlock::Whole(ipfs.fetch_block(cid, MAX_BLOCK, &log).await?),
            true => FirstBlock::File(ipfs.load_node(cid).await?),
        };
        if let FirstBlock::File(node) = &first
            && !matches!(**node, Node::File(_))
        {
            return Err(IpfsError::unreadable(cid, "it is not a file"));
        }
        Ok(OpenedBody { ipfs: ipfs.clone(), cid: cid.clone(), first, log })
    }
}

impl OpenedBody {
    /// Returns the total length in bytes.
    pub(crate) fn size(&self) -> u64 {
        match &self.first {
            FirstBlock::Whole(block) => block.len() as u64,
            FirstBlock::File(node) => match &**node {
                Node::File(file) => file.size,
                _ => 0,
            },
        }
    }

    /// Starts reading a byte range.
    ///
    /// # Errors
    /// [`IpfsError::TooManyBlocks`].
    pub(crate) fn read_range(self, range: Range<u64>) -> Result<FileReader, IpfsError> {
        let pieces = match &self.first {
            FirstBlock::Whole(block) => {
                let len = block.len();
                let clamp = |at: u64| usize::try_from(at).unwrap_or(len).min(len);
                vec![Piece::Bytes(block.slice(clamp(range.start)..clamp(range.end)))]
            }
            FirstBlock::File(node) => match &**node {
                Node::File(file) => file.pieces_in_range(range.clone()),
                _ => Vec::new(),
            },
        };
        FileReader::new(self.ipfs, self.cid, range, pieces, self.log)
    }
}
