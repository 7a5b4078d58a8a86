//! Seeks in a body that is arriving from a peer.
//!
//! A peer sends the body in order. For a reader that starts further on, the fill opens a second stream at that offset.
//! The peer's own fill then fetches those rows first, and the region still fetches each row once.

use std::{convert::Infallible, future::pending, ops::Range, sync::Arc, time::Duration};

use futures_util::{FutureExt as _, StreamExt as _, stream::BoxStream};
use tokio::time::sleep;
use tokio_stream::StreamMap;

use super::{
    row_proofs::{BlockReader, RowVerifier},
    task::Task,
};
use crate::{entry::Part, peer::client::Peer};

/// Distance from the received bytes at which a reader gets its own stream.
const MIN_DISTANCE: u64 = 512 << 10;

/// Maximum extra streams per fill.
const MAX_STREAMS: usize = 4;

/// Time without a response after which the peer is assumed to be waiting for an origin.
const PEER_MISS_DELAY: Duration = Duration::from_millis(250);

impl Task {
    /// Serves seeks from `peer` until the fill turns to origins. Never completes.
    pub(super) async fn serve_seeks_from(&self, peer: Arc<Peer>) -> Infallible {
        let has_rows = matches!(self.fill.key.part, Part::Whole | Part::Slice(_));
        let seeks = async {
            if has_rows && self.shared.limits.has_short_rows {
                tokio::join!(self.follow_seeks(&peer), self.request_hashes_early());
            }
        };
        let work = async { tokio::join!(seeks, self.forward_viewer_priority(&peer)) };
        self.fill.by_itself.run_until_set(Box::pin(work)).await;
        pending().await
    }

    /// Requests the hashes while the peer waits for an origin, so that they do not delay the first byte afterwards.
    async fn request_hashes_early(&self) {
        sleep(PEER_MISS_DELAY).await;
        if self.fill.state.borrow().length.is_none() {
            self.coming();
        }
    }

    async fn follow_seeks(&self, peer: &Arc<Peer>) {
        let mut streams: StreamMap<Range<u64>, BoxStream<'_, Option<()>>> = StreamMap::new();
        let mut opened: Vec<Range<u64>> = Vec::new();
        while self.asked.get().is_none() {
            let reads_changed = self.fill.reads.changed();
            let reads = self.fill.reads.newest();
            opened.retain(|read| reads.contains(read));
            let ended: Vec<_> = streams.keys().filter(|it| !reads.contains(it)).cloned().collect();
            ended.iter().for_each(|read| drop(streams.remove(read)));
            let received = self.fill.state.borrow().got;
            for read in reads.into_iter().filter(|read| read.start >= received + MIN_DISTANCE) {
                if streams.len() < MAX_STREAMS && !opened.contains(&read) {
                    opened.push(read.clone());
                    streams.insert(read.clone(), self.read_from(peer, read).into_stream().boxed());
                }
            }
            tokio::select! {
                () = reads_changed => {}
                Some((read, result)) = streams.next() => {
                    streams.remove(&read);
                    if result.is_none() {
                        // Later seeks are read in slices.
                        self.set_sequential(true);
                    }
                }
            }
        }
    }

    /// Reads and verifies `range` of the body. After any failure, the reader waits for the main stream instead.
    async fn read_from(&self, peer: &Arc<Peer>, range: Range<u64>) -> Option<()> {
        let hashes = self.coming()?.within(Duration::MAX).await?;
        let body = self.slice().unwrap_or(0..hashes.length());
        let length = body.end - body.start;
        if range.start >= length || length > self.shared.limits.whole {
            return None;
        }
        let verifier = RowVerifier::new(hashes, body).starting_at(range.start);
        let start = verifier.block_at(range.start).start;
        // The main stream's head reserves the memory and sets the token.
        let mut state = self.fill.state.subscribe();
        let has_begun = async { state.wait_for(|state| state.length.is_some()).await.is_ok() };
        let (download, _) = tokio::join!(self.ask(Arc::clone(peer), start), has_begun);
        let download = download.ok().filter(|it| it.total() == verifier.hashes.length())?;
        self.take_token_of(&download).ok()?;
        let mut reader = BlockReader::new(download, verifier);
        while reader.position() < range.end.min(length) {
            let block = reader.next_block(self).await.ok()?;
            let is_ahead = self.fill.state.send_if_modified(|state| {
                let is_ahead = state.length == Some(length) && block.start > state.got;
                if is_ahead {
                    state.insert_ahead(block.start, block.pieces);
                }
                is_ahead
            });
            if !is_ahead || self.asked.get().is_some() {
                break;
            }
        }
        Some(())
    }
}
