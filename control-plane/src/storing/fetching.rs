//! Blobs that Walrus has, fetched into the spool from wherever they are: memory does not grow with them.

use std::{collections::BTreeMap, time::Duration};

use bytes::{Bytes, BytesMut};
use rand::seq::SliceRandom as _;
use tokio::{
    task::spawn_blocking,
    time::{Instant, timeout},
};
use wcdn_proto::{BlobId, CertifiedBlob};
use wcdn_walrus::{Aggregator, AggregatorError, BaseUrl, BlobResponse, BodyError, QuiltPart};

use super::{Turn, asking::Content, columns::KeptQuilt};
use crate::{
    nodes::tracker::State,
    refusal::Refusal,
    spool::{Spool, SpoolError},
};

/// A blob that lies in the spool, until it is removed there.
#[derive(Debug)]
pub(super) struct Fetched {
    pub(super) place: String,
    pub(super) told: CertifiedBlob,
}

/// Why a source did not give a blob.
#[derive(Debug, thiserror::Error)]
enum FetchError {
    #[error("the origin did not return the blob")]
    Refused(#[from] AggregatorError),
    #[error("the blob download was interrupted")]
    Broken(#[from] BodyError),
    #[error("the origin sent no data for {} s", STALL.as_secs())]
    Stalled,
    #[error("the downloaded data does not match the blob ID")]
    Other,
    #[error("the blob is too large to verify in memory ({length} bytes)")]
    Large { length: u64 },
    #[error("cannot write the downloaded blob to the upload spool")]
    Spool(#[from] SpoolError),
    #[error("cannot verify the blob: {}", .0.message())]
    Unproved(Refusal),
}

/// How long a source may be silent: aggregators say nothing until they have all of a blob.
const STALL: Duration = Duration::from_secs(180);

/// Edges that are asked for a blob before some aggregators are, each of another region.
const EDGES: usize = 2;

/// Bytes that are written at once.
const PIECE: usize = 1 << 20;

/// Bytes of the largest blob of which only the id is known: each thread that computes it takes a fifteenth of them.
const MAX_UNKNOWN: u64 = 512 << 20;

/// Bytes of a quilt of ours beside those of its files, at most: emptier ones cost more than two.
const MAX_EMPTY: u64 = 32 << 20;

impl Turn {
    /// What a publisher is given so that Walrus has a blob for longer: its bytes. Of a quilt, of which no digest is known, these
    /// are its files, for publishers take larger quilts than blobs; unless they would make another one of them, and be paid for
    /// that.
    pub(super) async fn fetch_again(
        &self,
        blob: &BlobId,
        digest: Option<[u8; 32]>,
    ) -> Option<(CertifiedBlob, Content)> {
        let Fetched { place, told } = self.fetch_blob(blob, digest).await?;
        let parts = match digest {
            Some(_) => None,
            None => self.parts_of(&place, told.length).await,
        };
        let Some(parts) = parts else { return Some((told, Content::Kept(place))) };
        self.remove(&place).await;
        Some((told, Content::Files(parts)))
    }

    async fn parts_of(&self, place: &str, length: u64) -> Option<Vec<QuiltPart>> {
        let shared = &*self.shared;
        if length > shared.batching.bytes.saturating_add(MAX_EMPTY) {
            return None;
        }
        let file = shared.spool.file(place).await.ok()?;
        // It is in memory several times until it is known what it is.
        let _one = self.opening.lock().await;
        let encoding = shared.encoding;
        let opening = spawn_blocking(move || match KeptQuilt::open(encoding, file, length)? {
            Some(mut quilt) => quilt.parts(),
            None => Ok(None),
        });
        // Who cannot read it here cannot send it either, and says so then.
        opening.await.ok()?.ok()?
    }

    /// A blob, proved by the BLAKE3 of its bytes if that is known, and else by its id.
    pub(super) async fn fetch_blob(
        &self,
        blob: &BlobId,
        digest: Option<[u8; 32]>,
    ) -> Option<Fetched> {
        for source in self.sources() {
            let place = Spool::name();
            match self.fetch_into(&place, &source, blob, digest).await {
                Ok(told) => return Some(Fetched { place, told }),
                Err(error) => {
                    tracing::debug!(%blob, error = &error as &dyn std::error::Error, "cannot fetch a blob from this source");
                    self.remove(&place).await;
                }
            }
        }
        None
    }

    async fn fetch_into(
        &self,
        place: &str,
        source: &Aggregator,
        blob: &BlobId,
        digest: Option<[u8; 32]>,
    ) -> Result<CertifiedBlob, FetchError> {
        let (mut coming, spool) = (ask(source, blob).await?, &self.shared.spool);
        if digest.is_none() && coming.total() > MAX_UNKNOWN {
            return Err(FetchError::Large { length: coming.total() });
        }
        // An empty one has a place, too.
        spool.append(place, 0, Bytes::new()).await?;
        let (mut hasher, mut buffer, mut at) = (blake3::Hasher::new(), BytesMut::new(), 0);
        loop {
            let chunk = next(&mut coming).await?;
            let is_end = chunk.is_none();
            buffer.extend_from_slice(&chunk.unwrap_or_default());
            if buffer.len() >= PIECE || (is_end && !buffer.is_empty()) {
                let piece = buffer.split().freeze();
                hasher.update(&piece);
                let length = piece.len() as u64;
                spool.append(place, at, piece).await?;
                at += length;
            }
            if is_end {
                break;
            }
        }
        let found = *hasher.finalize().as_bytes();
        let is_it = match digest {
            Some(digest) => found == digest,
            None => {
                let identifying = self.shared.identifier.identify(spool, place, at);
                identifying.await.map_err(FetchError::Unproved)?.id == *blob
            }
        };
        let told = CertifiedBlob { id: *blob, length: at, digest: found };
        if is_it { Ok(told) } else { Err(FetchError::Other) }
    }

    /// Some edges, and then some aggregators: what is in a cache costs nobody anything. In the next round it is others, so that
    /// nothing waits for all of them.
    fn sources(&self) -> Vec<Aggregator> {
        let nodes = self.shared.nodes.tracker.lock().nodes(Instant::now());
        let mut edges = BTreeMap::new();
        for node in nodes.iter().filter(|node| matches!(node.state, State::Live)) {
            if let Ok(url) = node.who.edge_url.parse::<BaseUrl>() {
                edges.entry(&node.who.region).or_insert(url);
            }
        }
        let mut edges: Vec<BaseUrl> = edges.into_values().collect();
        edges.shuffle(&mut rand::rng());
        self.shared.publishers.sources(edges.into_iter().take(EDGES))
    }

    /// Removes what was fetched.
    pub(super) async fn remove(&self, place: &str) {
        if let Err(error) = self.shared.spool.remove(place).await {
            // Whoever looks for what is left finds it.
            tracing::warn!(
                error = &error as &dyn std::error::Error,
                "cannot delete a fetched blob from the spool"
            );
        }
    }
}

async fn ask(source: &Aggregator, blob: &BlobId) -> Result<BlobResponse, FetchError> {
    let answer = timeout(STALL, source.bypassing_cached_404().blob(blob)).await;
    Ok(answer.map_err(|_| FetchError::Stalled)??)
}

async fn next(coming: &mut BlobResponse) -> Result<Option<Bytes>, FetchError> {
    let chunk = timeout(STALL, coming.chunk()).await;
    Ok(chunk.map_err(|_| FetchError::Stalled)??)
}
