//! What stands on the chain of the stand-in: who its storage nodes are, laid out as Walrus' contract has it.

mod layout;

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;
use tokio::time::Instant;
use wcdn_proto::ObjectId;
use wcdn_walrus::field_id;

use super::EPOCH;

/// The chain, which tests change while the full node tells of it.
#[derive(Debug)]
pub struct Chain {
    state: Mutex<State>,
}

/// All that is on it.
#[derive(Debug, Clone)]
pub struct State {
    /// Every node, in a committee or not.
    pub nodes: Vec<ChainNode>,
    /// Which nodes have shards: by number, from 0. Shard s is at number s modulo their count.
    pub committee: Vec<usize>,
    /// The same in the epoch before.
    pub previous: Vec<usize>,
    /// Of the network.
    pub epoch: u32,
    /// Whether the change to this epoch is still under way.
    pub is_changing: bool,
    /// How long one lasts.
    pub epoch_duration: Duration,
    /// Shards of the network.
    pub n_shards: u16,
    /// Of the contract: the rest stands in a field of this number.
    pub contract: u64,
    started_ms: u64,
    /// The start of the epoch on the clock that the blob store uses.
    started: Instant,
    /// Rises with each change.
    version: u64,
}

/// What a node's operator wrote of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChainNode {
    /// What it is called.
    pub name: String,
    /// Where it answers: whatever the operator wrote.
    pub address: String,
    /// Its public key, compressed.
    pub network_key: Vec<u8>,
}

/// An object as the full node tells it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Stored {
    pub(super) version: u64,
    pub(super) contents: Vec<u8>,
}

/// The object from which all of it is found.
pub const STAKING_OBJECT: ObjectId = ObjectId::from_bytes([0x57; 32]);

/// The version of the contract in August 2026.
const CONTRACT: u64 = 3;

impl Chain {
    /// One with these nodes, all of them with shards, in an epoch that has just begun.
    pub(super) fn new(nodes: Vec<ChainNode>, n_shards: u16, epoch_duration: Duration) -> Self {
        let committee: Vec<_> = (0..nodes.len()).collect();
        let state = State {
            previous: committee.clone(),
            committee,
            nodes,
            epoch: EPOCH,
            is_changing: false,
            epoch_duration,
            n_shards,
            contract: CONTRACT,
            started_ms: now_ms(),
            started: Instant::now(),
            version: 1,
        };
        Self { state: Mutex::new(state) }
    }

    /// Changes what stands on it.
    pub fn change(&self, change: impl FnOnce(&mut State)) {
        let mut state = self.state.lock();
        let epoch = state.epoch;
        change(&mut state);
        state.version += 1;
        if state.epoch != epoch {
            (state.started_ms, state.started) = (now_ms(), Instant::now());
        }
    }

    /// Returns the current epoch.
    pub(super) fn epoch(&self) -> u32 {
        self.state.lock().epoch
    }

    /// Whether a shard is assigned to a node in the current epoch.
    pub(super) fn is_owner(&self, node: usize, shard: u16) -> bool {
        owner(&self.state.lock().committee, shard) == Some(node)
    }

    /// Whether a node has a shard's slivers of a blob that was stored at `stored_at`. `None` if it does not have the shard.
    ///
    /// During an epoch change, older blobs are still at the previous owner, and newer blobs only at the new one.
    pub(super) fn has_slivers(&self, node: usize, shard: u16, stored_at: Instant) -> Option<bool> {
        let state = self.state.lock();
        let current = owner(&state.committee, shard);
        let previous = if state.is_changing { owner(&state.previous, shard) } else { current };
        let holder = if stored_at < state.started { previous } else { current };
        [current, previous].contains(&Some(node)).then_some(holder == Some(node))
    }

    /// An object, if there is one of this id.
    pub(super) fn object(&self, id: &ObjectId) -> Option<Stored> {
        let state = self.state.lock();
        let contents = if *id == STAKING_OBJECT {
            layout::staking(&state)
        } else if *id == field_id(&STAKING_OBJECT, state.contract) {
            layout::field(&state, id)
        } else {
            let number = (0..state.nodes.len()).find(|number| node_id(*number) == *id)?;
            layout::node(id, &state.nodes[number])
        };
        Some(Stored { version: state.version, contents })
    }
}

/// Returns the member of a committee that a shard is assigned to.
fn owner(committee: &[usize], shard: u16) -> Option<usize> {
    Some(committee[usize::from(shard).checked_rem(committee.len())?])
}

/// The object of a node, by its number.
fn node_id(number: usize) -> ObjectId {
    let mut id = [0x4e; 32];
    id[24..].copy_from_slice(&(number as u64).to_be_bytes());
    ObjectId::from_bytes(id)
}

fn now_ms() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(now.as_millis()).unwrap_or(u64::MAX)
}
