//! BCS encoding of the on-chain objects.

use wcdn_proto::ObjectId;

use super::{ChainNode, MAX_EPOCHS_AHEAD, State, WALRUS_PACKAGE, millis, node_id};

/// Filler for fields that readers skip.
const UNUSED_FIELD_BYTES: [u8; 32] = [0x0f; 32];

/// Filler for BLS public keys. The simulated nodes sign nothing.
const BLS_KEY: [u8; 96] = [0xb1; 96];

/// Capacity of the network in bytes.
const CAPACITY: u64 = 1 << 50;

/// The stake of each node: a million WAL.
const STAKE_FROST: u64 = 1_000_000_000_000_000;

#[derive(Debug, Default)]
pub(in crate::standin) struct BcsWriter(pub(in crate::standin) Vec<u8>);

impl BcsWriter {
    pub(in crate::standin) fn put(&mut self, bytes: impl AsRef<[u8]>) -> &mut Self {
        self.0.extend_from_slice(bytes.as_ref());
        self
    }

    pub(in crate::standin) fn u8(&mut self, value: u8) -> &mut Self {
        self.put([value])
    }

    pub(in crate::standin) fn u16(&mut self, value: u16) -> &mut Self {
        self.put(value.to_le_bytes())
    }

    pub(in crate::standin) fn u32(&mut self, value: u32) -> &mut Self {
        self.put(value.to_le_bytes())
    }

    pub(in crate::standin) fn u64(&mut self, value: u64) -> &mut Self {
        self.put(value.to_le_bytes())
    }

    /// Appends a length as ULEB128.
    pub(in crate::standin) fn put_length(&mut self, length: usize) -> &mut Self {
        let mut rest = length;
        while rest >= 0x80 {
            self.u8(rest.to_le_bytes()[0] | 0x80);
            rest >>= 7;
        }
        self.u8(rest.to_le_bytes()[0])
    }

    fn bytes(&mut self, bytes: &[u8]) -> &mut Self {
        self.put_length(bytes.len()).put(bytes)
    }

    pub(in crate::standin) fn string(&mut self, text: &str) -> &mut Self {
        self.bytes(text.as_bytes())
    }

    pub(in crate::standin) fn string_map(&mut self, entries: &[(String, String)]) -> &mut Self {
        self.put_length(entries.len());
        for (key, value) in entries {
            self.string(key).string(value);
        }
        self
    }

    fn put_committee(&mut self, members: &[usize], n_shards: u16) -> &mut Self {
        self.put_length(members.len());
        for (index, member) in members.iter().enumerate() {
            let shards = shards_of(index, members.len(), n_shards);
            self.put(node_id(*member).as_bytes()).put_length(shards.len());
            for shard in shards {
                self.u16(shard);
            }
        }
        self
    }
}

/// Returns the type of a dynamic field object, as full nodes print it.
pub(in crate::standin) fn field_type(key_type: &str, value_type: &str) -> String {
    format!("0x{:064x}::dynamic_field::Field<{key_type},{value_type}>", 2)
}

/// Encodes `staking::Staking` or `system::System`. Both have an ID, a version, a package and an optional new package.
pub(super) fn encode_root(state: &State, id: &ObjectId) -> Vec<u8> {
    let mut out = BcsWriter::default();
    out.put(id.as_bytes()).u64(state.contract).put(WALRUS_PACKAGE.as_bytes()).u8(0);
    out.0
}

/// Encodes `dynamic_field::Field<u64, staking_inner::StakingInnerV1>`.
pub(super) fn encode_staking_field(state: &State, id: &ObjectId) -> Vec<u8> {
    let duration = millis(state.epoch_duration);
    let mut out = BcsWriter::default();
    out.put(id.as_bytes()).u64(state.contract).u16(state.n_shards).u64(duration);
    // Start of the first epoch, pool table, epoch, active set.
    out.u64(1)
        .put(UNUSED_FIELD_BYTES)
        .u64(state.nodes.len() as u64)
        .u32(state.epoch)
        .put(UNUSED_FIELD_BYTES);
    // In the first half of an epoch there is no next committee yet.
    out.u8(0);
    out.put_committee(&state.committee, state.n_shards)
        .put_committee(&state.previous, state.n_shards);
    // Prices and capacity of the next epoch.
    out.u8(1).u64(1).u64(2).u64(3);
    match state.is_changing {
        // Number of shards that have reported being in sync.
        true => out.u8(0).u16(state.n_shards / 3),
        false => out.u8(1).u64(state.started_ms),
    };
    out.put(UNUSED_FIELD_BYTES);
    out.0
}

/// Encodes `dynamic_field::Field<u64, system_state_inner::SystemStateInnerV1>`.
pub(super) fn encode_system_field(state: &State, id: &ObjectId) -> Vec<u8> {
    let mut out = BcsWriter::default();
    out.put(id.as_bytes()).u64(state.contract).put_length(state.committee.len());
    for (index, member) in state.committee.iter().enumerate() {
        let shards = shards_of(index, state.committee.len(), state.n_shards);
        let weight = u16::try_from(shards.len()).unwrap_or(u16::MAX);
        out.bytes(&BLS_KEY).u16(weight).put(node_id(*member).as_bytes());
    }
    out.u16(state.n_shards).u32(state.epoch).bytes(&BLS_KEY);
    // Total and used capacity, storage price and write price.
    out.u64(CAPACITY).u64(0).u64(state.prices.storage).u64(state.prices.write);
    // A ring buffer with the used capacity and the rewards of each future epoch.
    out.u32(0).u32(MAX_EPOCHS_AHEAD).put_length(MAX_EPOCHS_AHEAD as usize);
    for ahead in 0..MAX_EPOCHS_AHEAD {
        out.u32(state.epoch.saturating_add(ahead)).u64(0).u64(0);
    }
    // No certified or pending event blobs, and the ID of the deny list sizes.
    out.u8(0).put_length(0).put(UNUSED_FIELD_BYTES);
    out.0
}

/// Encodes `staking_pool::StakingPool`, whose ID is also the node's ID.
pub(super) fn encode_staking_pool(state: &State, id: &ObjectId, node: &ChainNode) -> Vec<u8> {
    let mut out = BcsWriter::default();
    out.put(id.as_bytes());
    // The state (active), and the node's votes on prices and capacity.
    out.u8(0).u64(state.prices.storage).u64(state.prices.write).u64(CAPACITY);
    out.bytes(node.name.as_bytes()).put(id.as_bytes()).bytes(node.address.as_bytes());
    out.bytes(&BLS_KEY).u8(0).bytes(&node.network_key);
    // The ID of the metadata, the activation epoch, the latest epoch, the stake and its shares.
    out.put(UNUSED_FIELD_BYTES).u32(1).u32(state.epoch).u64(STAKE_FROST).u64(STAKE_FROST);
    // No pending withdrawals of either kind, no pending commission rate, and no commission.
    out.put_length(0).put_length(0).put_length(0).u16(0);
    // An empty table of exchange rates, no pending stake, no rewards and no collected commission.
    out.put(UNUSED_FIELD_BYTES).u64(0).put_length(0).u64(0).u64(0);
    // The addresses that receive the commission and that may vote, and an empty bag of extra fields.
    out.u8(0).put(UNUSED_FIELD_BYTES).u8(0).put(UNUSED_FIELD_BYTES);
    out.put(UNUSED_FIELD_BYTES).u64(0);
    out.0
}

/// Returns the shards of the committee member at `index`.
fn shards_of(index: usize, members: usize, n_shards: u16) -> Vec<u16> {
    (0..n_shards).filter(|shard| usize::from(*shard) % members == index).collect()
}
