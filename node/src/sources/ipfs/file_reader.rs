//! Reads an IPFS file from any offset, in order, verifying each block before use.
//!
//! A large range is requested as one CAR stream. If no gateway provides one, or it breaks off, blocks are requested
//! individually, a few at a time, so that another gateway can resume at the current block.

use std::{
    collections::VecDeque,
    future::poll_fn,
    mem,
    ops::Range,
    sync::Arc,
    task::{Context, Poll},
};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use tokio::sync::OwnedSemaphorePermit;
use wcdn_ipfs::{Cid, Codec, MAX_BLOCK, Node, Piece};
use wcdn_types::OriginName;

use super::{IpfsClient, archive::CarStream, bytes_to_kib, error::IpfsError, failover::GatewayLog};

/// A reader for a byte range of a file.
pub(crate) struct FileReader {
    ipfs: IpfsClient,
    file: Cid,
    /// Remaining byte range.
    remaining: Range<u64>,
    /// The next bytes, if already available.
    ready: Option<Bytes>,
    /// The parts that follow, in order.
    parts: VecDeque<PendingRange>,
    archive: Option<CarStream>,
    /// Gateways already tried for a CAR stream.
    tried_gateways: Vec<OriginName>,
    /// Remaining budget of blocks.
    block_budget: usize,
    log: GatewayLog,
}

/// A range of the file that is stored in one block or its descendants.
struct PendingRange {
    cid: Cid,
    size: u64,
    range: Range<u64>,
    /// Number of ancestor blocks.
    depth: usize,
    block: BlockFetchState,
    /// Memory reserved for the block while it is prefetched.
    reservation: Option<OwnedSemaphorePermit>,
}

/// Fetch state of a block.
#[derive(Default)]
enum BlockFetchState {
    #[default]
    Idle,
    InFlight(BoxFuture<'static, Result<Bytes, IpfsError>>),
    Done(Result<Bytes, IpfsError>),
}

/// Number of blocks requested concurrently.
const PREFETCH_BLOCKS: usize = 4;

/// Minimum range in bytes for which a CAR stream is tried, and the maximum number of gateways to try.
const MIN_CAR_RANGE_BYTES: u64 = 2 << 20;
const MAX_CAR_GATEWAY_ATTEMPTS: usize = 2;

/// Maximum depth of a file's block tree.
const MAX_DAG_DEPTH: usize = 64;

/// Minimum average bytes per block, after an initial allowance of blocks. Smaller blocks indicate abuse: IPFS tools use
/// 256 KiB.
const MIN_BYTES_PER_BLOCK: u64 = 4 << 10;
const BASE_BLOCK_BUDGET: usize = 512;

impl FileReader {
    pub(super) fn new(
        ipfs: IpfsClient,
        file: Cid,
        range: Range<u64>,
        pieces: Vec<Piece>,
        log: GatewayLog,
    ) -> Result<Self, IpfsError> {
        let blocks_for_size =
            usize::try_from((range.end - range.start) / MIN_BYTES_PER_BLOCK).unwrap_or(usize::MAX);
        let mut reader = Self {
            ipfs,
            file,
            remaining: range,
            ready: None,
            parts: VecDeque::new(),
            archive: None,
            tried_gateways: Vec::new(),
            block_budget: blocks_for_size.saturating_add(BASE_BLOCK_BUDGET),
            log,
        };
        reader.prepend_parts(pieces, 0)?;
        Ok(reader)
    }

    /// Lists the gateways that failed, were too slow or sent blocks so far.
    pub(crate) fn describe_gateways(&self) -> String {
        self.log.describe()
    }

    /// Returns the next bytes, or `None` at the end.
    ///
    /// # Errors
    /// [`IpfsError`] if no gateway serves the next block.
    pub(crate) async fn next_chunk(&mut self) -> Result<Option<Bytes>, IpfsError> {
        loop {
            if let Some(bytes) = self.ready.take() {
                self.remaining.start += bytes.len() as u64;
                return Ok(Some(bytes));
            }
            let Some(cid) = self.parts.front().map(|part| part.cid.clone()) else {
                if let Some(archive) = self.archive.take() {
                    archive.record_success(&self.log);
                }
                return Ok(None);
            };
            let block = match self.block_from_car_stream(&cid).await {
                Some(block) => block,
                None => self.fetch_single_block().await?,
            };
            self.expand_first_part(block)?;
        }
    }

    /// Takes the first part's block from a CAR stream, opening one if the remaining range is large.
    async fn block_from_car_stream(&mut self, cid: &Cid) -> Option<Bytes> {
        let is_requested = !matches!(self.parts.front()?.block, BlockFetchState::Idle);
        let is_large = self.remaining.end - self.remaining.start >= MIN_CAR_RANGE_BYTES;
        // CAR streams omit blocks that are inlined in their CIDs.
        if is_requested || cid.inline().is_some() {
            return None;
        }
        while self.archive.is_some()
            || is_large && self.tried_gateways.len() < MAX_CAR_GATEWAY_ATTEMPTS
        {
            if self.archive.is_none() {
                // The stream will include the blocks that were being prefetched.
                self.parts.iter_mut().for_each(PendingRange::cancel_fetch);
                let opening = self.ipfs.open_car_stream(
                    &self.file,
                    &self.remaining,
                    &mut self.tried_gateways,
                );
                self.archive = Some(opening.await?);
            }
            if let Some(block) = self.archive.as_mut()?.take_block(cid).await {
                self.ipfs.shared.metrics.record_verified_block(block.len());
                return Some(block);
            }
            self.archive = None;
        }
        None
    }

    /// Fetches the first part's block individually, while prefetching the following ones.
    async fn fetch_single_block(&mut self) -> Result<Bytes, IpfsError> {
        let Self { ipfs, parts, log, .. } = self;
        poll_fn(|cx| {
            for (n, part) in parts.iter_mut().take(PREFETCH_BLOCKS).enumerate() {
                part.poll_fetch(ipfs, log, n == 0, cx);
            }
            match parts.front() {
                Some(PendingRange { block: BlockFetchState::InFlight(_), .. }) => Poll::Pending,
                _ => Poll::Ready(()),
            }
        })
        .await;
        match parts.front_mut().map(|part| mem::take(&mut part.block)) {
            Some(BlockFetchState::Done(block)) => block,
            _ => unreachable!("it was waited for"),
        }
    }

    /// Replaces the first part with the contents of its block.
    fn expand_first_part(&mut self, block: Bytes) -> Result<(), IpfsError> {
        let Some(PendingRange { cid, size, range, depth, .. }) = self.parts.pop_front() else {
            return Ok(());
        };
        let node = Node::read(&cid, block).map_err(|error| IpfsError::unreadable(&cid, error))?;
        self.block_budget -= 1;
        match node {
            Node::File(file) if file.size == size => {
                self.prepend_parts(file.pieces_in_range(range), depth + 1)
            }
            _ => Err(IpfsError::unreadable(
                &cid,
                "the block's type or size does not match its parent file",
            )),
        }
    }

    /// Prepends `pieces` to the queue, enforcing the depth limit and the block budget.
    fn prepend_parts(&mut self, pieces: Vec<Piece>, depth: usize) -> Result<(), IpfsError> {
        let parts = pieces.iter().filter(|piece| matches!(piece, Piece::Part { .. })).count();
        if depth > MAX_DAG_DEPTH || self.parts.len() + parts > self.block_budget {
            return Err(IpfsError::TooManyBlocks);
        }
        for piece in pieces.into_iter().rev() {
            match piece {
                // A block's own bytes precede its child parts.
                Piece::Bytes(bytes) => self.ready = Some(bytes).filter(|bytes| !bytes.is_empty()),
                Piece::Part { cid, size, range } => {
                    let (block, reservation) = (BlockFetchState::Idle, None);
                    self.parts.push_front(PendingRange {
                        cid,
                        size,
                        range,
                        depth,
                        block,
                        reservation,
                    });
                }
            }
        }
        Ok(())
    }
}

impl PendingRange {
    /// Starts or polls the block's request. A prefetch starts only if memory is available. It never waits for memory,
    /// because the holders may be waiting too.
    fn poll_fetch(
        &mut self,
        ipfs: &IpfsClient,
        log: &GatewayLog,
        is_first: bool,
        cx: &mut Context<'_>,
    ) {
        if let BlockFetchState::Idle = self.block {
            let max_bytes = self.max_block_len();
            let reservation = Arc::clone(&ipfs.shared.prefetch_budget)
                .try_acquire_many_owned(bytes_to_kib(max_bytes))
                .ok();
            if reservation.is_none() && !is_first {
                return;
            }
            let (ipfs, cid) = (ipfs.clone(), self.cid.clone());
            let log = log.clone();
            self.reservation = reservation;
            self.block = BlockFetchState::InFlight(Box::pin(async move {
                ipfs.fetch_file_block(&cid, max_bytes, &log).await
            }));
        }
        if let BlockFetchState::InFlight(request) = &mut self.block
            && let Poll::Ready(block) = request.as_mut().poll(cx)
        {
            self.block = BlockFetchState::Done(block);
        }
    }

    /// Cancels the block's request and releases its memory.
    fn cancel_fetch(&mut self) {
        (self.block, self.reservation) = (BlockFetchState::Idle, None);
    }

    /// Returns the maximum size of the block in bytes.
    fn max_block_len(&self) -> usize {
        match self.cid.codec() {
            Codec::Raw => usize::try_from(self.size).unwrap_or(MAX_BLOCK).min(MAX_BLOCK),
            _ => MAX_BLOCK,
        }
    }
}

#[cfg(test)]
mod tests {
    use wcdn_walrus::{HttpClient, HttpOptions};

    use super::*;
    use crate::{config::Config, event_log::Log};

    /// A block that stands in its own CID, so that nobody is asked for it.
    fn inline(codec: u8, block: &[u8]) -> Cid {
        let length = u8::try_from(block.len()).unwrap();
        let cid = [&[1, codec, 0, length][..], block].concat();
        Cid::try_from(&cid[..]).unwrap()
    }

    fn raw(bytes: &[u8]) -> Cid {
        inline(0x55, bytes)
    }

    fn part(bytes: &[u8], range: Range<u64>) -> Piece {
        Piece::Part { cid: raw(bytes), size: bytes.len() as u64, range }
    }

    /// Two bytes, in a node and two blocks below it.
    fn pair() -> Piece {
        let link = [&[0x12, 11, 0x0a, 5][..], &raw(b"x").to_bytes(), &[0x12, 0, 0x18, 1]].concat();
        let said = [0x0a_u8, 8, 8, 2, 0x18, 2, 0x20, 1, 0x20, 1];
        let cid = inline(0x70, &[&link[..], &link, &said].concat());
        Piece::Part { cid, size: 2, range: 0..2 }
    }

    fn reading(pieces: Vec<Piece>, length: u64) -> Result<FileReader, IpfsError> {
        let mut config = Config::default();
        config.ipfs.gateways = Some(Vec::new());
        let ipfs = IpfsClient::new(
            &config,
            &HttpClient::new(HttpOptions::default()),
            Log::none(),
            &Arc::default(),
        );
        FileReader::new(ipfs, raw(b""), 0..length, pieces, GatewayLog::default())
    }

    #[tokio::test]
    async fn parts_are_read_in_order_and_trimmed_to_the_range() {
        let parts = (0..10).map(|n| part(&[n; 5], if n == 0 { 3..5 } else { 0..5 }));
        let pieces = [Piece::Bytes(Bytes::from_static(b"own"))].into_iter().chain(parts).collect();
        let (mut reading, mut read) = (reading(pieces, 50).unwrap(), Vec::new());
        while let Some(bytes) = reading.next_chunk().await.unwrap() {
            read.extend_from_slice(&bytes);
        }
        assert_eq!((&read[..7], read.len()), (&b"own\0\0\x01\x01"[..], 50));
        assert!(reading.remaining.is_empty());
    }

    #[tokio::test]
    async fn block_of_the_wrong_size_fails_the_read() {
        let other = Piece::Part { cid: raw(b"four"), size: 5, range: 0..5 };
        let mut reading = reading(vec![part(b"x", 0..1), other], 6).unwrap();
        assert_eq!(reading.next_chunk().await.unwrap().unwrap(), "x");
        assert!(matches!(reading.next_chunk().await, Err(IpfsError::Unreadable { .. })));
    }

    #[tokio::test]
    async fn file_is_read_even_without_prefetch_budget() {
        let mut reading = reading(vec![pair(), part(b"y", 0..1)], 3).unwrap();
        let ahead = Arc::clone(&reading.ipfs.shared.prefetch_budget);
        let all = u32::try_from(ahead.available_permits()).unwrap();
        let _all = ahead.try_acquire_many_owned(all).unwrap();
        for expected in [Some("x"), Some("x"), Some("y"), None] {
            assert_eq!(reading.next_chunk().await.unwrap(), expected.map(Bytes::from));
        }
    }

    #[tokio::test]
    async fn file_with_too_many_tiny_blocks_is_rejected() {
        let mut reading = reading(vec![pair(); 300], 600).unwrap();
        let mut read = 0;
        let error = loop {
            match reading.next_chunk().await {
                Ok(bytes) => read += bytes.unwrap().len(),
                Err(error) => break error,
            }
        };
        assert!(
            matches!(error, IpfsError::TooManyBlocks) && read < BASE_BLOCK_BUDGET,
            "{read}: {error}"
        );
        let flat = |count: usize| self::reading(vec![part(b"x", 0..1); count], 1);
        assert!(flat(BASE_BLOCK_BUDGET).is_ok());
        assert!(matches!(flat(BASE_BLOCK_BUDGET + 1), Err(IpfsError::TooManyBlocks)));
    }
}
