//! Tracks the storage node committee that control planes report.
//!
//! The most recently read committee applies, whichever control plane sent it. A wrong committee only costs time: nodes
//! that do not return the blob's hashes are skipped, and the edge computes blob IDs itself. It cannot cause wrong bytes
//! to be served.

use std::{
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use parking_lot::Mutex;
use prost::Message as _;
use wcdn_types::pb::edge::v1::{Committee, StorageNode};
use wcdn_walrus::Member;

use crate::{event_log::disk::Disk, storage_nodes::Membership};

/// Receiver of committee updates from control planes.
#[derive(Debug, Clone)]
pub struct CommitteeUpdater {
    members: Arc<Membership>,
    /// Storage for the current committee.
    disk: Option<Arc<Disk>>,
    current: Arc<Mutex<Committee>>,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `CommitteeUpdater`")]
pub type Committees = CommitteeUpdater;

impl CommitteeUpdater {
    /// Starts from the committee saved on disk, if any.
    pub fn new(members: Arc<Membership>, disk: Option<Arc<Disk>>) -> Self {
        let saved = disk.as_ref().and_then(|disk| Committee::decode(&disk.committee()?[..]).ok());
        let this = Self { members, disk, current: Arc::default() };
        if let Some(saved) = saved {
            this.apply_membership(&saved);
            *this.current.lock() = saved;
        }
        this
    }

    /// Applies a committee from a control plane, unless the current one is newer.
    pub(crate) fn update(&self, mut received: Committee) {
        // Clamp the timestamp, so that a control plane with a fast clock cannot block later updates.
        received.read_at_ms = received.read_at_ms.min(now_ms());
        let mut current = self.current.lock();
        if received.read_at_ms < current.read_at_ms {
            return;
        }
        let previous = std::mem::replace(&mut *current, received);
        let is_same = previous == Committee { read_at_ms: previous.read_at_ms, ..current.clone() };
        if is_same {
            return;
        }
        self.apply_membership(&current);
        if let Some(disk) = &self.disk {
            disk.keep_committee(current.encode_to_vec());
        }
    }

    fn apply_membership(&self, committee: &Committee) {
        let members: Vec<_> = committee.nodes.iter().filter_map(parse_member).collect();
        let (epoch, nodes) = (committee.epoch, members.len());
        let left_out = committee.nodes.len() - nodes;
        tracing::info!(
            epoch,
            nodes,
            left_out,
            "received the storage node list from the control plane"
        );
        let (theirs, own) = (&committee.network, self.members.network().to_string());
        if !theirs.is_empty() && *theirs != own {
            tracing::warn!(
                own,
                theirs,
                "the control plane uses a different Walrus network, so its storage nodes cannot verify this \
                 edge's blobs; check walrus.network"
            );
        }
        self.members.update_members(&members, committee.allow_private);
    }
}

/// Returns the Unix time in milliseconds.
fn now_ms() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(now.as_millis()).unwrap_or(u64::MAX)
}

/// Validates a storage node. The control plane has already done so, but may run another version.
fn parse_member(node: &StorageNode) -> Option<Member> {
    let key = match &node.network_key[..] {
        [] => None,
        key => Some(key.try_into().ok()?),
    };
    let shards = node.shards.iter().filter_map(|shard| u16::try_from(*shard).ok()).collect();
    Member::new(&node.name, &node.address, key, shards)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use tokio::net::TcpListener;
    use tokio_util::{sync::CancellationToken, task::TaskTracker};
    use wcdn_types::BlobId;
    use wcdn_walrus::{Encoding, HttpClient, HttpOptions};

    use super::*;
    use crate::{config, event_log::Log, storage_nodes::StorageNodes};

    /// What an edge keeps in a folder, and whom it asks.
    struct Edge {
        committees: CommitteeUpdater,
        proofs: StorageNodes,
        disk: Arc<Disk>,
    }

    fn edge(folder: &Path, config: &config::Walrus) -> Edge {
        let ends = (TaskTracker::new(), CancellationToken::new());
        let proofs = StorageNodes::new(Vec::new(), Encoding::PUBLIC, &Arc::default(), ends);
        let options = HttpOptions::default();
        let http = HttpClient::new(options.clone());
        let members = Membership::new(config, proofs.nodes(), &Arc::default(), &http, options);
        let disk = Disk::open(folder, &"n".parse().unwrap(), Arc::default()).unwrap().0;
        let disk = Arc::new(disk);
        let committees = CommitteeUpdater::new(Arc::new(members), Some(Arc::clone(&disk)));
        Edge { committees, proofs, disk }
    }

    impl Edge {
        /// Where the node answers that has the first shard.
        fn asks(&self) -> Option<String> {
            Some(self.proofs.nodes().of_shard(0)?.client.url().authority().to_owned())
        }
    }

    fn committee(read_at_ms: u64, address: &str) -> Committee {
        let node =
            StorageNode { address: address.into(), shards: vec![0], ..StorageNode::default() };
        let wrong = [
            StorageNode { address: "a/b".into(), ..node.clone() },
            StorageNode { network_key: vec![1; 33].into(), ..node.clone() },
        ];
        let nodes = wrong.into_iter().chain([node]).collect();
        Committee { epoch: 1, read_at_ms, nodes, ..Committee::default() }
    }

    #[tokio::test]
    async fn newest_committee_applies_and_survives_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let edge_before = edge(folder.path(), &config::Walrus::default());
        assert_eq!(edge_before.asks(), None);
        for (read_at_ms, address, in_force) in [
            (5, "a.example:1", "a.example:1"),
            (4, "old.example:1", "a.example:1"),
            (u64::MAX, "b.example:1", "b.example:1"),
        ] {
            edge_before.committees.update(committee(read_at_ms, address));
            assert_eq!(edge_before.asks().as_deref(), Some(in_force));
        }
        edge_before.committees.update(committee(now_ms() + 1_000, "c.example:1"));
        assert_eq!(
            edge_before.asks().as_deref(),
            Some("c.example:1"),
            "no clock is believed for long"
        );
        edge_before.disk.save(&Log::none()).unwrap();
        assert_eq!(
            edge(folder.path(), &config::Walrus::default()).asks().as_deref(),
            Some("c.example:1")
        );
        // None at all is a word, too.
        edge_before.committees.update(Committee { read_at_ms: u64::MAX, ..Committee::default() });
        assert_eq!(edge_before.asks(), None);
    }

    #[tokio::test]
    async fn private_addresses_require_control_plane_permission() {
        let folder = tempfile::tempdir().unwrap();
        let edge = edge(folder.path(), &config::Walrus::default());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        for (read_at_ms, allow_private) in [(5, false), (6, true), (7, false)] {
            let mut given = Committee { allow_private, ..committee(read_at_ms, &address) };
            given.nodes[2].network_key = vec![2; 33].into();
            edge.committees.update(given);
            let node = edge.proofs.nodes().of_shard(0).unwrap();
            let id = BlobId::from_bytes([7; 32]);
            tokio::select! {
                answer = node.client.hashes(Encoding::PUBLIC, &id) => {
                    assert!(answer.is_err() && !allow_private, "{answer:?}");
                }
                _ = listener.accept() => assert!(allow_private),
            }
        }
    }

    #[tokio::test]
    async fn configured_storage_nodes_take_precedence() {
        let folder = tempfile::tempdir().unwrap();
        let storage_nodes = vec!["http://own.example".parse().unwrap()];
        let own =
            edge(folder.path(), &config::Walrus { storage_nodes, ..config::Walrus::default() });
        own.committees.update(committee(5, "a.example:1"));
        assert_eq!(own.asks(), None);
        own.disk.save(&Log::none()).unwrap();
        assert!(
            edge(folder.path(), &config::Walrus::default()).asks().is_some(),
            "it is known without"
        );
    }
}
