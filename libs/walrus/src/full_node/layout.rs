//! BCS layout of the Walrus contract's objects, up to the last field that WCDN uses.
//!
//! Numbers are little-endian. `[…]` is a length-prefixed list. `…?` is an option: the byte 0, or 1 and the value.
//!
//! ```text
//! staking    = id (32) | version u64 | …
//! its field  = id (32) | version u64 | shards u16 | epoch duration u64 ms | start of the first epoch u64 ms
//!            | pools (40) | epoch u32 | active set (32) | next committee? | committee | previous committee
//!            | parameters (24)? | epoch state | …
//! committee  = [node id (32) | [shard u16]]
//! state      = 0 | u16: a change is under way; 1 or 2 | start of the epoch u64 ms
//! a node     = id (32) | 0, 1 | u32, or 2 | 3 × u64 | name | node id (32) | address | [BLS key u8]
//!            | [next BLS key u8]? | [network key u8] | …
//! ```

use wcdn_types::ObjectId;

use crate::bcs::Reader;

/// The dynamic field of the staking object that holds the committees.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct StakingState {
    pub(super) n_shards: u16,
    pub(super) epoch: u32,
    pub(super) epoch_duration_ms: u64,
    pub(super) committee: Vec<CommitteeSeat>,
    pub(super) previous: Vec<CommitteeSeat>,
    /// End of the epoch in Unix milliseconds. `None` during an epoch change.
    pub(super) ends_at_ms: Option<u64>,
}

/// A node in a committee.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CommitteeSeat {
    pub(super) node: ObjectId,
    pub(super) shards: Vec<u16>,
}

/// A storage node's registration, as its operator wrote it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NodeRegistration {
    pub(super) id: ObjectId,
    pub(super) name: String,
    pub(super) address: String,
    pub(super) network_key: Vec<u8>,
}

/// Reads the contract version, which is the key of the dynamic field that holds the rest of the state.
pub(super) fn read_contract_version(staking: &[u8]) -> Option<u64> {
    let mut reader = Reader::new(staking);
    read_object_id(&mut reader)?;
    reader.u64()
}

impl StakingState {
    pub(super) fn from_bcs(field: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(field);
        let (_id, _version) = (read_object_id(&mut reader)?, reader.u64()?);
        let n_shards = reader.u16()?;
        let epoch_duration_ms = reader.u64()?;
        let _first_start = reader.u64()?;
        let _pools = (read_object_id(&mut reader)?, reader.u64()?);
        let epoch = reader.u32()?;
        let _active_set = read_object_id(&mut reader)?;
        let _next = reader.option(read_committee)?;
        let (committee, previous) = (read_committee(&mut reader)?, read_committee(&mut reader)?);
        let _parameters = reader.option(Reader::array::<24>)?;
        let ends_at_ms = match reader.u8()? {
            0 => reader.u16().map(|_| None)?,
            1 | 2 => Some(reader.u64()?.saturating_add(epoch_duration_ms)),
            _ => return None,
        };
        let shards = committee.iter().chain(&previous).flat_map(|seat| &seat.shards);
        let is_valid = shards.into_iter().all(|shard| *shard < n_shards);
        is_valid.then_some(Self {
            n_shards,
            epoch,
            epoch_duration_ms,
            committee,
            previous,
            ends_at_ms,
        })
    }
}

impl NodeRegistration {
    pub(super) fn from_bcs(pool: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(pool);
        let pool_id = read_object_id(&mut reader)?;
        match reader.u8()? {
            0 | 2 => {}
            1 => reader.u32().map(drop)?,
            _ => return None,
        }
        reader.array::<24>()?;
        let name = reader.string()?;
        let node_id = read_object_id(&mut reader)?;
        let address = reader.string()?;
        let _bls_key = reader.list(Reader::u8)?;
        let _next_bls_key = reader.option(|reader| reader.list(Reader::u8))?;
        let network_key = reader.list(Reader::u8)?;
        (pool_id == node_id).then_some(Self { id: node_id, name, address, network_key })
    }
}

fn read_object_id(reader: &mut Reader<'_>) -> Option<ObjectId> {
    reader.array().map(ObjectId::from_bytes)
}

fn read_committee(reader: &mut Reader<'_>) -> Option<Vec<CommitteeSeat>> {
    reader.list(|reader| {
        Some(CommitteeSeat { node: read_object_id(reader)?, shards: reader.list(Reader::u16)? })
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn corrupted_field_never_yields_an_out_of_range_shard(at in 0_usize..400, bytes: Vec<u8>) {
            let mut field = field("00", "00", "00 9a02");
            field.iter_mut().skip(at).zip(bytes).for_each(|(place, byte)| *place = byte);
            if let Some(StakingState { n_shards, committee, previous, .. }) = StakingState::from_bcs(&field) {
                let mut shards = committee.iter().chain(&previous).flat_map(|seat| &seat.shards);
                prop_assert!(shards.all(|shard| *shard < n_shards));
            }
            prop_assert_eq!(NodeRegistration::from_bcs(&field), None, "it is no node");
        }
    }

    /// Bytes, written as hexadecimal digits with blanks.
    fn hex(text: &str) -> Vec<u8> {
        let digits: Vec<u8> = text.split_whitespace().flat_map(str::bytes).collect();
        let byte = |pair: &[u8]| u8::from_str_radix(str::from_utf8(pair).unwrap(), 16).unwrap();
        digits.chunks(2).map(byte).collect()
    }

    fn filled(byte: &str) -> String {
        byte.repeat(32)
    }

    fn seat(node: u8, shards: &[u16]) -> CommitteeSeat {
        CommitteeSeat { node: ObjectId::from_bytes([node; 32]), shards: shards.to_vec() }
    }

    /// The field: shards 0 to 2 of 1000 in this epoch, with what stands for the next committee, for parameters
    /// and for the state of the epoch.
    fn field(next: &str, parameters: &str, state: &str) -> Vec<u8> {
        hex(&format!(
            "{own} 0300000000000000 e803 0008194800000000 00a0724e95010000
             {pools} 7800000000000000 22000000 {set} {next}
             02 {a1} 02 0000 0200 {b2} 01 0100
             01 {c3} 03 0000 0100 0200
             {parameters} {state} {last}",
            own = filled("0f"),
            pools = filled("0e"),
            set = filled("0d"),
            a1 = filled("a1"),
            b2 = filled("b2"),
            c3 = filled("c3"),
            last = filled("0c"),
        ))
    }

    #[test]
    fn the_field_of_the_staking_object_is_read_as_it_is_written() {
        let duration = 1_209_600_000;
        let start = 1_739_000_000_000;
        let next = format!("01 01 {} 01 e703", filled("d4"));
        let parameters = format!("01 {}", "11".repeat(24));
        let started = "02 002e7ae494010000";
        for (field, ends_at_ms) in [
            (field("00", "00", "00 9a02"), None),
            (field(&next, &parameters, started), Some(start + duration)),
            (field("00", &parameters, &started.replace("02 ", "01 ")), Some(start + duration)),
        ] {
            let staking = StakingState {
                n_shards: 1000,
                epoch: 34,
                epoch_duration_ms: duration,
                committee: vec![seat(0xa1, &[0, 2]), seat(0xb2, &[1])],
                previous: vec![seat(0xc3, &[0, 1, 2])],
                ends_at_ms,
            };
            assert_eq!(StakingState::from_bcs(&field), Some(staking));
        }
        let whole = field("00", "00", started);
        // The id at its end is of no use here.
        for length in 0..whole.len() - 32 {
            assert_eq!(StakingState::from_bcs(&whole[..length]), None, "{length}");
        }
        assert_eq!(StakingState::from_bcs(&field("02", "00", started)), None);
        assert_eq!(StakingState::from_bcs(&field("00", "00", "03")), None);
        let beyond = field(&next.replace("e703", "e803"), "00", started);
        assert!(StakingState::from_bcs(&beyond).is_some(), "the next committee is not looked at");
    }

    #[test]
    fn out_of_range_shard_invalidates_the_field() {
        let mut field = field("00", "00", "00 9a02");
        let shard = field.windows(2).rposition(|two| two == [2, 0]).unwrap();
        field[shard..shard + 2].copy_from_slice(&1000_u16.to_le_bytes());
        assert_eq!(StakingState::from_bcs(&field), None);
    }

    #[test]
    fn operator_supplied_node_info_is_parsed_verbatim() {
        let pool = |state: &str, next: &str, inner: &str| {
            hex(&format!(
                "{id} {state} {numbers} 05 4e6f646520 {inner} 0b 612e6578616d706c653a31
                 60 {bls} {next} 21 02{x} ffffffff",
                id = filled("a1"),
                numbers = "07".repeat(24),
                inner = filled(inner),
                bls = "b1".repeat(96),
                x = "99".repeat(32),
            ))
        };
        let node = NodeRegistration {
            id: ObjectId::from_bytes([0xa1; 32]),
            name: "Node ".into(),
            address: "a.example:1".into(),
            network_key: [vec![2], vec![0x99; 32]].concat(),
        };
        let next = format!("01 60 {}", "b2".repeat(96));
        for (state, next) in [("00", "00"), ("01 22000000", &next), ("02", "00")] {
            assert_eq!(
                NodeRegistration::from_bcs(&pool(state, next, "a1")),
                Some(node.clone()),
                "{state}"
            );
        }
        assert_eq!(
            NodeRegistration::from_bcs(&pool("00", "00", "a2")),
            None,
            "it is of another node"
        );
        let whole = pool("00", "00", "a1");
        for length in 0..whole.len() - 4 {
            assert_eq!(NodeRegistration::from_bcs(&whole[..length]), None, "{length}");
        }
    }

    #[test]
    fn contract_version_is_read_after_the_id() {
        let staking = hex(&format!("{} 0400000000000000 {} 00", filled("a1"), filled("b2")));
        assert_eq!(read_contract_version(&staking), Some(4));
        assert_eq!(read_contract_version(&staking[..39]), None);
    }
}
