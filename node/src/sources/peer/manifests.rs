//! Requests to peers for manifests. Each manifest has an owner in the region, which downloads it for the others.

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use futures_util::future::join_all;
use tokio::time::timeout;
use wcdn_types::{
    BlobId, NodeId,
    pb::edge::v1::{GetManifestRequest, PeerManifestLoad},
};

use super::{
    Peers,
    client::Peer,
    metadata::{LOAD_MANIFESTS_PREFIX, MANIFESTS_PREFIX, MAX_PEERS, RESPONSE_TIMEOUT, encode_path},
};
use crate::entry::{Key, Part};

const MAX_MANIFEST_BYTES: usize = 256 << 20;

impl Peers {
    /// Returns whether any other edge of the region is known.
    pub(crate) fn can_share_manifests(&self) -> bool {
        !self.shared.known.load().is_empty()
    }

    /// Requests a stored manifest from its owner, and then from one peer after another.
    pub(crate) async fn find_manifest(&self, id: &str) -> Option<Bytes> {
        let path = encode_path(MANIFESTS_PREFIX, &GetManifestRequest { manifest: id.to_owned() });
        let mut peers = self.healthy_first();
        if let Some(owner) = self.manifest_owner(id) {
            peers.sort_by_key(|peer| peer.node() != owner.node());
        }
        peers.truncate(MAX_PEERS);
        for peer in peers {
            let response = timeout(RESPONSE_TIMEOUT, peer.get(path.clone(), MAX_MANIFEST_BYTES));
            if let Ok(Some(bytes)) = response.await {
                return Some(bytes);
            }
        }
        None
    }

    /// Makes each owner download its manifests, and waits until all have finished or failed.
    pub(crate) async fn load_on_owners(&self, ids: &[String], related: &[String]) {
        let mut by_owner: HashMap<NodeId, (Arc<Peer>, Vec<String>)> = HashMap::new();
        for id in ids {
            let Some(owner) = self.manifest_owner(id) else { continue };
            let (_, owned) = by_owner.entry(owner.node().clone()).or_insert((owner, Vec::new()));
            owned.push(id.clone());
        }
        let mut loads = Vec::new();
        for (owner, manifests) in by_owner.into_values() {
            let request = PeerManifestLoad { manifests, related: related.to_vec() };
            loads.push(owner.get(encode_path(LOAD_MANIFESTS_PREFIX, &request), 0));
        }
        join_all(loads).await;
    }

    /// Returns the healthy peer that owns a manifest, or `None` if this edge does.
    fn manifest_owner(&self, id: &str) -> Option<Arc<Peer>> {
        let id = BlobId::from_bytes(*blake3::hash(id.as_bytes()).as_bytes());
        self.route(&Key { id, part: Part::Whole }).into_iter().next()
    }
}
