//! The simulator's on-chain state: its storage nodes, in the layout of the Walrus contract, and a ledger of other objects.

pub(super) mod blob_object;
mod epochs;
pub(super) mod field;
mod history;
pub(super) mod layout;
pub(super) mod ledger;

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use wcdn_proto::ObjectId;
use wcdn_walrus::field_id;

use self::{
    history::History,
    ledger::{ChainObject, Ledger, Owner},
};
use super::saved;

/// The simulated blockchain. Tests can modify it while the full node serves it.
#[derive(Debug)]
pub struct Chain {
    state: Mutex<State>,
    history: Mutex<History>,
    /// The time of creation, on the monotonic clock and as Unix time in milliseconds.
    created: (Instant, u64),
    /// The file that holds the [`SavedState`], if there is a data directory.
    file: Option<PathBuf>,
}

/// The part of [`State`] that survives a restart. No time passes while the simulator is stopped, because no control
/// plane could renew blobs then: the saved epoch starts again.
#[derive(Debug, Serialize, Deserialize)]
struct SavedState {
    epoch: u32,
    prices: Prices,
}

/// Prices in FROST per MiB of encoded data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prices {
    /// Price of storage for one epoch.
    pub storage: u64,
    /// One-time fee for each purchase.
    pub write: u64,
}

impl Prices {
    /// Returns the cost of storing one MiB of encoded data for `epochs`.
    pub const fn unit_cost(self, epochs: u32) -> u64 {
        self.storage.saturating_mul(epochs as u64).saturating_add(self.write)
    }
}

/// The state of the chain at one checkpoint.
#[derive(Debug, Clone)]
pub struct Snapshot {
    pub(super) ledger: Arc<Ledger>,
    /// The checkpoint height, which rises with time and with each transaction.
    pub checkpoint: u64,
    /// The time of the checkpoint, in milliseconds since the Unix epoch.
    pub timestamp_ms: u64,
}

/// The on-chain state of the Walrus contract.
#[derive(Debug, Clone)]
pub struct State {
    /// All storage nodes, whether or not they are in a committee.
    pub nodes: Vec<ChainNode>,
    /// Indexes of the nodes that own shards. Shard `s` belongs to entry `s` modulo the length.
    pub committee: Vec<usize>,
    /// The committee of the previous epoch.
    pub previous: Vec<usize>,
    /// Current epoch of the network.
    pub epoch: u32,
    /// Whether the change to this epoch is still in progress.
    pub is_changing: bool,
    /// Duration of an epoch.
    pub epoch_duration: Duration,
    /// The prices that the publisher pays, and that the system object shows.
    pub prices: Prices,
    /// Number of shards in the network.
    pub n_shards: u16,
    /// Contract version, which is the key of the dynamic field that holds the rest of the state.
    pub contract: u64,
    started_ms: u64,
    /// The start of the epoch on the clock that the blob store uses.
    started: Instant,
    /// Object version, incremented on each change.
    version: u64,
}

/// A storage node's registration, as its operator wrote it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChainNode {
    /// Display name.
    pub name: String,
    /// Network address. It is not validated.
    pub address: String,
    /// Compressed public key.
    pub network_key: Vec<u8>,
}

/// ID of the staking object, from which all other state is reached.
pub const STAKING_OBJECT: ObjectId = ObjectId::from_bytes([0x57; 32]);

/// ID of the system object, which has the committee's keys and the prices.
pub const SYSTEM_OBJECT: ObjectId = ObjectId::from_bytes([0x53; 32]);

/// ID of the package that defines the types of the staking object and of `Blob` objects.
pub const WALRUS_PACKAGE: ObjectId = ObjectId::from_bytes([0x77; 32]);

/// The epoch in which a new simulator starts.
pub const FIRST_EPOCH: u32 = 34;

/// The longest storage period that Walrus sells, in epochs.
pub(super) const MAX_EPOCHS_AHEAD: u32 = 53;

/// The prices with which a new simulator starts. Mainnet's have the same ratio.
pub const FIRST_PRICES: Prices = Prices { storage: 100_000, write: 180_000 };

/// Time between two checkpoints without transactions.
const CHECKPOINT_INTERVAL_MS: u64 = 250;

/// The version of the contract in August 2026.
const CONTRACT_VERSION: u64 = 3;

impl Chain {
    /// Creates a chain at the start of an epoch, with all `nodes` in the committee. The epoch and the prices are those
    /// that were saved in `dir`, if any.
    pub(super) fn open(
        nodes: Vec<ChainNode>,
        n_shards: u16,
        epoch_duration: Duration,
        dir: Option<&Path>,
    ) -> io::Result<Self> {
        let file = dir.map(|dir| dir.join("chain.json"));
        let found = match &file {
            Some(file) => saved::load(file)?,
            None => None,
        };
        let SavedState { epoch, prices } =
            found.unwrap_or(SavedState { epoch: FIRST_EPOCH, prices: FIRST_PRICES });
        let committee: Vec<_> = (0..nodes.len()).collect();
        let state = State {
            previous: committee.clone(),
            committee,
            nodes,
            epoch,
            is_changing: false,
            epoch_duration,
            prices,
            n_shards,
            contract: CONTRACT_VERSION,
            started_ms: now_ms(),
            started: Instant::now(),
            version: 1,
        };
        let created = (state.started, state.started_ms);
        let history = Mutex::new(History::new(Ledger::new(state.clone())));
        Ok(Self { state: Mutex::new(state), history, created, file })
    }

    /// Returns the current state, which a full node can later serve as a lagging replica.
    pub fn snapshot(&self) -> Snapshot {
        self.snapshot_behind(Duration::ZERO)
    }

    /// Raises the checkpoint height as if a minute had passed, so that earlier transactions are no longer recent.
    pub fn skip_checkpoints(&self) {
        self.transact(|ledger| ledger.transactions += 60_000 / CHECKPOINT_INTERVAL_MS);
    }

    /// Returns the state as it was `lag` ago, or the oldest state that is kept.
    pub(super) fn snapshot_behind(&self, lag: Duration) -> Snapshot {
        // This adds an epoch that is due to the history.
        drop(self.current());
        let history = self.history.lock();
        let clock_ms = self.clock_ms();
        let (at_ms, ledger) = history.at(clock_ms.saturating_sub(millis(lag)));
        // Counting from the Unix epoch keeps the height rising across restarts.
        let checkpoint = at_ms / CHECKPOINT_INTERVAL_MS + ledger.transactions;
        let timestamp_ms = now_ms().saturating_sub(clock_ms.saturating_sub(at_ms));
        Snapshot { ledger, checkpoint, timestamp_ms }
    }

    /// Keeps each state that is replaced from now on for at least `duration`.
    pub(super) fn keep_history(&self, duration: Duration) {
        self.history.lock().keep_for(millis(duration));
    }

    /// Applies one transaction atomically.
    pub(super) fn transact<T>(&self, transaction: impl FnOnce(&mut Ledger) -> T) -> T {
        let mut history = self.history.lock();
        transaction(history.begin_transaction(self.clock_ms()))
    }

    /// Returns the Unix time in milliseconds, as measured by the monotonic clock.
    fn clock_ms(&self) -> u64 {
        let (created, created_ms) = self.created;
        created_ms.saturating_add(millis(created.elapsed()))
    }

    /// Modifies the on-chain state. If the epoch changes, it starts now, and blobs that end by then expire.
    pub fn change(&self, change: impl FnOnce(&mut State)) {
        let mut state = self.current();
        let epoch = state.epoch;
        change(&mut state);
        if state.epoch != epoch {
            (state.started_ms, state.started) = (now_ms(), Instant::now());
        }
        self.commit(&mut state);
    }

    /// Returns the current prices.
    pub fn prices(&self) -> Prices {
        self.state.lock().prices
    }

    /// Publishes the locked state to full nodes, and saves it.
    fn commit(&self, state: &mut State) {
        state.version += 1;
        self.transact(|ledger| ledger.walrus = Arc::new(state.clone()));
        if let Some(file) = &self.file {
            saved::save(file, &SavedState { epoch: state.epoch, prices: state.prices });
        }
    }

    /// Whether a shard is assigned to a node in the current epoch.
    pub(super) fn is_owner(&self, node: usize, shard: u16) -> bool {
        self.owner(shard) == Some(node)
    }

    /// Returns the index of the node that owns a shard in the current epoch.
    pub(super) fn owner(&self, shard: u16) -> Option<usize> {
        shard_owner(&self.state.lock().committee, shard)
    }

    /// Whether a node has a shard's slivers of a blob that was stored at `stored_at`. `None` if it does not have the shard.
    ///
    /// During an epoch change, older blobs are still at the previous owner, and newer blobs only at the new one.
    pub(super) fn has_slivers(&self, node: usize, shard: u16, stored_at: Instant) -> Option<bool> {
        let state = self.state.lock();
        let current = shard_owner(&state.committee, shard);
        let previous =
            if state.is_changing { shard_owner(&state.previous, shard) } else { current };
        let holder = if stored_at < state.started { previous } else { current };
        [current, previous].contains(&Some(node)).then_some(holder == Some(node))
    }
}

impl State {
    /// Returns the object of the Walrus contract with this ID, if it exists.
    pub(super) fn object(&self, id: &ObjectId) -> Option<ChainObject> {
        let type_name = |name: &str| format!("{WALRUS_PACKAGE}::{name}");
        let field_type = |name: &str| layout::field_type("u64", &type_name(name));
        let (object_type, owner, contents) = if *id == STAKING_OBJECT {
            (type_name("staking::Staking"), Owner::Shared, layout::encode_root(self, id))
        } else if *id == SYSTEM_OBJECT {
            (type_name("system::System"), Owner::Shared, layout::encode_root(self, id))
        } else if *id == field_id(&STAKING_OBJECT, self.contract) {
            let object_type = field_type("staking_inner::StakingInnerV1");
            (object_type, Owner::Object(STAKING_OBJECT), layout::encode_staking_field(self, id))
        } else if *id == field_id(&SYSTEM_OBJECT, self.contract) {
            let object_type = field_type("system_state_inner::SystemStateInnerV1");
            (object_type, Owner::Object(SYSTEM_OBJECT), layout::encode_system_field(self, id))
        } else {
            let number = (0..self.nodes.len()).find(|number| node_id(*number) == *id)?;
            let contents = layout::encode_staking_pool(self, id, &self.nodes[number]);
            (type_name("staking_pool::StakingPool"), Owner::Object(STAKING_OBJECT), contents)
        };
        Some(ChainObject {
            version: self.version,
            ..ChainObject::new(*id, object_type, owner, contents)
        })
    }
}

/// Returns the member of a committee that a shard is assigned to.
fn shard_owner(committee: &[usize], shard: u16) -> Option<usize> {
    Some(committee[usize::from(shard).checked_rem(committee.len())?])
}

/// Returns the object ID of the node with this index.
fn node_id(number: usize) -> ObjectId {
    let mut id = [0x4e; 32];
    id[24..].copy_from_slice(&(number as u64).to_be_bytes());
    ObjectId::from_bytes(id)
}

pub(super) fn now_ms() -> u64 {
    millis(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
