//! Requests to peers for pending files and manifests, and for names and routes while no control plane responds.
//!
//! A request is a GET whose path ends with the control plane's request message in base64url. The response is 200 with the
//! response message or the chunk, or 404. Older edges return 400.

use std::{future::ready, sync::Arc, time::Duration};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use bytes::Bytes;
use futures_util::{
    StreamExt as _,
    stream::{self, BoxStream},
};
use prost::Message;
use rand::seq::SliceRandom as _;
use tokio::time::{Instant, timeout};
use wcdn_types::pb::edge::v1::{
    FindNamesRequest, FindNamesResponse, GetManifestRequest, PeerManifestLoad, ReadPendingRequest,
};

use super::{Peers, client::Peer, images::ImageRequest, quilt_parts::PartRequest};
use crate::entry::Key;

const NAMES_PREFIX: &str = "/v1/names/";
pub(super) const LOAD_MANIFESTS_PREFIX: &str = "/v1/load-manifests/";
pub(super) const MANIFESTS_PREFIX: &str = "/v1/manifests/";
pub(super) const QUILT_PART_PREFIX: &str = "/v1/quilt-parts/";
pub(super) const IMAGE_PREFIX: &str = "/v1/images/";
const PENDING_PREFIX: &str = "/v1/pending/";
const CACHED_PENDING_PREFIX: &str = "/v1/cached-pending/";

/// Maximum number of peers for one query.
pub(super) const MAX_PEERS: usize = 8;

/// A chunk has 1 MiB, but the chunk hashes of a 50 GiB file have 1.6 MiB.
const MAX_CHUNK_BYTES: usize = 2 << 20;
const MAX_NAMES_BYTES: usize = 64 << 10;

/// Timeout for one peer's whole response.
pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Upper bound on the wait for a pending chunk. The peer fails the request as soon as its own
/// transfer stalls, and pings detect a dead peer, so a slow link must not reach this timeout.
const RELAY_TIMEOUT: Duration = Duration::from_secs(600);

/// A peer's request.
#[derive(Debug)]
pub(crate) enum MetadataQuery {
    Names(FindNamesRequest),
    Manifest(GetManifestRequest),
    LoadManifests(PeerManifestLoad),
    Pending(ReadPendingRequest),
    /// Like `Pending`, but a miss causes no read from a control plane.
    CachedPending(ReadPendingRequest),
    QuiltPart(PartRequest),
    Image(ImageRequest),
}

impl MetadataQuery {
    /// Parses a request path. Returns `None` for any other request.
    pub(crate) fn parse(path: &str) -> Option<Self> {
        fn decode<M: Message + Default>(path: &str, prefix: &str) -> Option<M> {
            M::decode(&URL_SAFE_NO_PAD.decode(path.strip_prefix(prefix)?).ok()?[..]).ok()
        }
        let names = decode(path, NAMES_PREFIX).map(Self::Names);
        names
            .or_else(|| decode(path, MANIFESTS_PREFIX).map(Self::Manifest))
            .or_else(|| decode(path, LOAD_MANIFESTS_PREFIX).map(Self::LoadManifests))
            .or_else(|| decode(path, PENDING_PREFIX).map(Self::Pending))
            .or_else(|| decode(path, CACHED_PENDING_PREFIX).map(Self::CachedPending))
            .or_else(|| decode(path, QUILT_PART_PREFIX).map(Self::QuiltPart))
            .or_else(|| decode(path, IMAGE_PREFIX).map(Self::Image))
    }
}

pub(super) fn encode_path(prefix: &str, request: &impl Message) -> String {
    format!("{prefix}{}", URL_SAFE_NO_PAD.encode(request.encode_to_vec()))
}

impl Peers {
    /// Sends a lookup to several peers at once, because each caches different names.
    pub(crate) fn find_names(
        &self,
        request: &FindNamesRequest,
    ) -> BoxStream<'static, FindNamesResponse> {
        self.query(NAMES_PREFIX, request, MAX_NAMES_BYTES, MAX_PEERS)
    }

    /// Requests a chunk of a pending file from the peer that owns `key`.
    pub(crate) async fn read_pending(
        &self,
        key: &Key,
        request: &ReadPendingRequest,
    ) -> Option<Bytes> {
        let owner = self.route(key).into_iter().next()?;
        let response =
            Arc::clone(&owner).get(encode_path(PENDING_PREFIX, request), MAX_CHUNK_BYTES);
        timeout(RELAY_TIMEOUT, response).await.inspect_err(|_| owner.suspected()).ok()?
    }

    /// Returns the first valid copy of a chunk in a peer's memory. Peers are queried in turn, so that only one sends it.
    pub(crate) async fn find_cached_pending(
        &self,
        request: &ReadPendingRequest,
        is_valid: impl Fn(&Bytes) -> bool,
    ) -> Option<Bytes> {
        let path = encode_path(CACHED_PENDING_PREFIX, request);
        for peer in self.healthy_first().into_iter().take(MAX_PEERS) {
            let response = timeout(RESPONSE_TIMEOUT, peer.get(path.clone(), MAX_CHUNK_BYTES)).await;
            if let Ok(Some(bytes)) = response
                && is_valid(&bytes)
            {
                return Some(bytes);
            }
        }
        None
    }

    /// Returns all peers in random order, with the healthy ones first.
    pub(super) fn healthy_first(&self) -> Vec<Arc<Peer>> {
        let mut peers: Vec<Arc<Peer>> = self.shared.known.load().values().cloned().collect();
        peers.shuffle(&mut rand::rng());
        peers.sort_by_cached_key(|peer| !peer.is_well(Instant::now()));
        peers
    }

    fn query<M: Message + Default + 'static>(
        &self,
        prefix: &str,
        request: &impl Message,
        max_bytes: usize,
        concurrency: usize,
    ) -> BoxStream<'static, M> {
        let path = encode_path(prefix, request);
        let peers = self.healthy_first();
        let request = move |peer: Arc<Peer>| {
            let response = timeout(RESPONSE_TIMEOUT, peer.get(path.clone(), max_bytes));
            async move { M::decode(response.await.ok()??).ok() }
        };
        let responses = stream::iter(peers).take(MAX_PEERS).map(request);
        responses.buffer_unordered(concurrency).filter_map(ready).boxed()
    }
}
