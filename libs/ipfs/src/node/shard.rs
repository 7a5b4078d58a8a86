//! Sharded folders: a tree keyed by the hashes of names (a HAMT).

use super::{
    Entry, InvalidNode,
    unixfs::{MURMUR3, UnixFs},
};
use crate::{Cid, murmur3};

/// One node of a sharded folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shard {
    /// Number of hash bits that select a slot.
    bits: u32,
    /// Entries with their slots.
    entries: Vec<(u64, Entry)>,
    /// Child shards with their slots.
    children: Vec<(u64, Cid)>,
}

/// The state of a name lookup in a sharded folder, starting at the root shard.
#[derive(Debug, Clone)]
pub struct ShardPath {
    name: Box<str>,
    hash: u64,
    /// Number of hash bits consumed so far.
    used_bits: u32,
}

/// The result of one lookup step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ShardStep {
    /// The entry was found.
    Entry(Cid),
    /// The lookup continues in this child shard.
    Deeper(Cid),
}

/// Maximum number of slots in a shard. Larger shards have been used in memory exhaustion attacks.
const MAX_FANOUT: u64 = 1024;

impl Shard {
    /// Parses a shard. Each link name starts with its slot in fixed-width hexadecimal. A name with nothing after the
    /// slot links to a child shard.
    pub(super) fn new(links: Vec<Entry>, unixfs: &UnixFs<'_>) -> Result<Self, InvalidNode> {
        let UnixFs { fanout, hash, .. } = *unixfs;
        if hash != MURMUR3 || !fanout.is_power_of_two() || !(8..=MAX_FANOUT).contains(&fanout) {
            return Err(InvalidNode::Fanout { fanout, hash });
        }
        if links.len() as u64 > fanout {
            return Err(InvalidNode::Malformed);
        }
        let bits = fanout.trailing_zeros();
        let mut shard = Self { bits, entries: Vec::new(), children: Vec::new() };
        for link in links {
            let (slot, name) = split_slot_prefix(&link.name, bits).ok_or(InvalidNode::Malformed)?;
            if name.is_empty() {
                shard.children.push((slot, link.cid));
            } else {
                shard.entries.push((slot, Entry { name: name.into(), ..link }));
            }
        }
        Ok(shard)
    }

    /// Returns the entries stored directly in this shard.
    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.entries.iter().map(|(_, entry)| entry)
    }

    /// Returns the child shards, which hold the remaining entries.
    pub fn child_shards(&self) -> impl Iterator<Item = &Cid> {
        self.children.iter().map(|(_, cid)| cid)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `child_shards`")]
    pub fn deeper(&self) -> impl Iterator<Item = &Cid> {
        self.child_shards()
    }
}

fn split_slot_prefix(name: &str, bits: u32) -> Option<(u64, &str)> {
    let width = usize::try_from(bits.div_ceil(4)).ok()?;
    let (slot, name) = name.split_at_checked(width)?;
    let slot = u64::from_str_radix(slot, 16).ok()?;
    (slot >> bits == 0).then_some((slot, name))
}

impl ShardPath {
    /// Starts a lookup of `name`.
    pub fn new(name: &str) -> Self {
        Self { name: name.into(), hash: murmur3::hash(name.as_bytes()), used_bits: 0 }
    }

    /// Takes the next step in `shard`, which the previous step pointed to. Returns `None` if the name does not exist.
    /// The length of the hash limits a lookup to 21 steps.
    pub fn next(&mut self, shard: &Shard) -> Option<ShardStep> {
        let used_bits =
            Some(self.used_bits + shard.bits).filter(|used_bits| *used_bits <= u64::BITS)?;
        let slot = self.hash << self.used_bits >> (u64::BITS - shard.bits);
        self.used_bits = used_bits;
        let mut entries = shard.entries.iter();
        let entry = entries.find(|(at, entry)| *at == slot && entry.name == self.name);
        if let Some((_, entry)) = entry {
            return Some(ShardStep::Entry(entry.cid.clone()));
        }
        let (_, child) = shard.children.iter().find(|(at, _)| *at == slot)?;
        Some(ShardStep::Deeper(child.clone()))
    }
}
