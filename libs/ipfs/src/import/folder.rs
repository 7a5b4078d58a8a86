//! Encodes a folder as one block, or as a tree sharded by name hash.

use bytes::Bytes;

use super::emit_node;
use crate::{
    Cid, Entry, murmur3,
    node::unixfs::{Kind, MURMUR3, UnixFs},
};

/// Maximum total size in bytes of the names and CIDs in an unsharded folder.
const MAX_UNSHARDED_BYTES: usize = 256 << 10;

/// Number of slots in a shard: one per byte value.
const FANOUT: usize = 256;

/// Number of hash bits consumed per shard level.
const HASH_BITS_PER_LEVEL: u32 = 8;

/// Returns the CID of a folder, sharding it if it is too large for one block. Each entry is a name, a CID and the total
/// size of its blocks in bytes. `emit` receives the folder's own blocks.
pub fn folder(entries: &[(String, Cid, u64)], emit: &mut dyn FnMut(Cid, Bytes)) -> Cid {
    let size: usize =
        entries.iter().map(|(name, cid, _)| name.len() + cid.to_original_bytes().len()).sum();
    if size > MAX_UNSHARDED_BYTES {
        return sharded(entries, emit);
    }
    let mut links: Vec<Entry> =
        entries.iter().map(|entry| link_with_slot_prefix("", entry)).collect();
    links.sort_by(|one, other| one.name.cmp(&other.name));
    emit_node("", &links, &UnixFs::new(Kind::Folder), emit).cid
}

/// Returns the CID of a sharded folder, regardless of size. If names have the same 64-bit hash, which takes a
/// deliberate collision, only the first is kept.
pub fn sharded(entries: &[(String, Cid, u64)], emit: &mut dyn FnMut(Cid, Bytes)) -> Cid {
    let hashed = entries.iter().map(|entry| (murmur3::hash(entry.0.as_bytes()), entry));
    let mut hashed: Vec<HashedEntry<'_>> = hashed.collect();
    hashed.sort_by_key(|(hash, _)| *hash);
    build_shard("", &hashed, 0, emit).cid
}

/// An entry, with the hash of its name.
type HashedEntry<'a> = (u64, &'a (String, Cid, u64));

/// Builds the shard for entries that are sorted by hash and share its first `shared` bits.
fn build_shard(
    name: &str,
    entries: &[HashedEntry<'_>],
    shared: u32,
    emit: &mut dyn FnMut(Cid, Bytes),
) -> Entry {
    let slot_of = |(hash, _): &HashedEntry<'_>| (hash << shared).to_be_bytes()[0];
    let (mut links, mut bitmap) = (Vec::new(), [0_u8; FANOUT / 8]);
    for group in entries.chunk_by(|one, other| slot_of(one) == slot_of(other)) {
        let slot = slot_of(&group[0]);
        let label = format!("{slot:02X}");
        links.push(match group {
            [_, _, ..] if shared + HASH_BITS_PER_LEVEL < u64::BITS => {
                build_shard(&label, group, shared + HASH_BITS_PER_LEVEL, emit)
            }
            _ => link_with_slot_prefix(&label, group[0].1),
        });
        bitmap[FANOUT / 8 - 1 - usize::from(slot / 8)] |= 1 << (slot % 8);
    }
    // The bitmap is big-endian, without leading zero bytes.
    let zeros = bitmap.iter().take_while(|byte| **byte == 0).count();
    let shard = UnixFs {
        data: &bitmap[zeros..],
        hash: MURMUR3,
        fanout: FANOUT as u64,
        ..UnixFs::new(Kind::Shard)
    };
    emit_node(name, &links, &shard, emit)
}

fn link_with_slot_prefix(label: &str, (name, cid, size): &(String, Cid, u64)) -> Entry {
    Entry { name: format!("{label}{name}").into(), cid: cid.clone(), size: *size }
}
