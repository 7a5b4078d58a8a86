//! The messages with which a new edge compares its peers and copies the state of one. Older edges return 400.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use bytes::{Bytes, BytesMut};
use http::StatusCode;
use http_body_util::BodyExt as _;
use prost::Message;
use tokio::time::timeout;
use wcdn_types::{
    NodeId, Position,
    pb::{
        edge::v1::{HostCertificate, ListHostsResponse, ListWarmChangesResponse, RegionDrain},
        event::v1 as event,
    },
};

use super::{Peers, client::Peer, metadata::MAX_PEERS};
use crate::event_log::proof::PositionProof;

/// Returns an [`EdgeStatus`].
pub(crate) const STATUS_PATH: &str = "/v1/state/status";
/// Returns an [`EdgeState`], or 503.
pub(crate) const STATE_PATH: &str = "/v1/state";
/// Returns the page of the warm index after the key that follows in base64url, or 503.
const WARM_INDEX_PREFIX: &str = "/v1/state/warm/";

const MAX_WARM_PAGE_BYTES: usize = 4 << 20;
const MAX_STATUS_BYTES: usize = 4 << 10;
const MAX_STATE_BYTES: usize = 256 << 20;

/// Time without a byte after which a request fails.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// A summary of an edge's state.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct EdgeStatus {
    /// The applied log position.
    #[prost(message, optional, tag = "1")]
    pub(crate) position: Option<event::Position>,
    /// Empty if the edge follows no log yet.
    #[prost(string, tag = "2")]
    pub(crate) lineage: String,
    /// Whether the edge has loaded the log and all sites, of which there may be none.
    #[prost(bool, tag = "3")]
    pub(crate) is_loaded: bool,
    /// Whether the edge holds any site or file name.
    #[prost(bool, tag = "4")]
    pub(crate) has_content: bool,
    #[prost(message, optional, tag = "5")]
    pub(crate) drain: Option<RegionDrain>,
}

/// Everything that an edge needs to serve, except manifests. The byte fields have the formats of the state directory.
#[derive(Clone, Message)]
#[prost(skip_debug)]
pub(crate) struct EdgeState {
    /// The position, purges, blocks, pins and origins. All other fields are valid at least up to that position.
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) checkpoint: Bytes,
    #[prost(message, optional, tag = "2")]
    pub(crate) proof: Option<PositionProof>,
    #[prost(bytes = "bytes", tag = "3")]
    pub(crate) routes: Bytes,
    #[prost(bytes = "bytes", tag = "4")]
    pub(crate) names: Bytes,
    #[prost(bytes = "bytes", tag = "5")]
    pub(crate) vaults: Bytes,
    #[prost(bytes = "bytes", optional, tag = "6")]
    pub(crate) committee: Option<Bytes>,
    #[prost(message, optional, tag = "7")]
    pub(crate) hosts: Option<ListHostsResponse>,
    #[prost(message, repeated, tag = "8")]
    pub(crate) certificates: Vec<HostCertificate>,
    /// Number of routes whose manifests the edge lacks.
    #[prost(uint64, tag = "9")]
    pub(crate) incomplete_routes: u64,
    /// The ID index. Empty if the edge is older, or the index is too large.
    #[prost(bytes = "bytes", tag = "10")]
    pub(crate) ids: Bytes,
}

/// The reason that a peer returned no status or state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum StateError {
    #[error("the connection failed or timed out")]
    Unreachable,
    #[error("the peer runs an older version")]
    Unsupported,
    #[error(
        "the peer is busy with another edge, or lacks cluster.share_state, node.state_dir or a signed log position"
    )]
    Unavailable,
    #[error("the response is malformed or too large")]
    Malformed,
}

impl EdgeStatus {
    pub(crate) fn applied(&self) -> Position {
        self.position.into()
    }
}

impl Peers {
    /// Returns a peer that gossip reports as live.
    pub(crate) fn live(&self, node: &NodeId) -> Option<Arc<Peer>> {
        self.shared.known.load().get(node).cloned()
    }

    /// Returns a page of the warm index from the first peer that has applied the log up to `at`.
    pub(crate) async fn warm_index_page(
        &self,
        after: Bytes,
        at: Position,
    ) -> Option<ListWarmChangesResponse> {
        let path = format!("{WARM_INDEX_PREFIX}{}", URL_SAFE_NO_PAD.encode(after));
        for peer in self.healthy_first().into_iter().take(MAX_PEERS) {
            let page = read_message::<ListWarmChangesResponse>(&peer, &path, MAX_WARM_PAGE_BYTES);
            if let Ok(page) = page.await
                && Position::from(page.position) >= at
            {
                return Some(page);
            }
        }
        None
    }

    /// Requests the status of a member. It need not be live, because gossip takes several rounds to establish that.
    pub(crate) async fn status(
        &self,
        node: &NodeId,
        address: SocketAddr,
    ) -> Result<EdgeStatus, StateError> {
        let context = Arc::clone(&self.shared.context);
        let peer =
            self.live(node).unwrap_or_else(|| Arc::new(Peer::new(node.clone(), address, context)));
        read_message(&peer, STATUS_PATH, MAX_STATUS_BYTES).await
    }
}

impl Peer {
    /// Downloads the peer's state.
    pub(crate) async fn state(&self) -> Result<EdgeState, StateError> {
        read_message(self, STATE_PATH, MAX_STATE_BYTES).await
    }
}

/// Returns the key in a request for a page of the warm index, or `None` for any other request.
pub(crate) fn parse_warm_index_path(path: &str) -> Option<Bytes> {
    URL_SAFE_NO_PAD.decode(path.strip_prefix(WARM_INDEX_PREFIX)?).ok().map(Bytes::from)
}

async fn read_message<M: Message + Default>(
    peer: &Peer,
    path: &str,
    max_bytes: usize,
) -> Result<M, StateError> {
    let response = timeout(IDLE_TIMEOUT, Box::pin(peer.send_get(path))).await;
    let response = response.ok().flatten().ok_or(StateError::Unreachable)?;
    let mut body = match response.status() {
        StatusCode::OK => response.into_body(),
        StatusCode::BAD_REQUEST => return Err(StateError::Unsupported),
        _ => return Err(StateError::Unavailable),
    };
    let mut bytes = BytesMut::new();
    while let Some(frame) =
        timeout(IDLE_TIMEOUT, body.frame()).await.map_err(|_| StateError::Unreachable)?
    {
        let data = frame.map_err(|_| StateError::Unreachable)?.into_data().unwrap_or_default();
        if bytes.len() + data.len() > max_bytes {
            return Err(StateError::Malformed);
        }
        bytes.extend_from_slice(&data);
    }
    M::decode(bytes.freeze()).map_err(|_| StateError::Malformed)
}
