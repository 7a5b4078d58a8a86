//! The audit log as a chain: each entry's hash covers the one before, so that none can be changed,
//! removed or moved unnoticed.
//!
//! ```text
//! hash = BLAKE3("wcdn audit 1\n" | hash of the entry before (32) | seq | at_ms | count
//!              | class | action | outcome | key_id | key_name | address | request_id | target | detail)
//! head = "wcdn audit head 2\n" | seq | at_ms | hash (32) | floor: seq | hash (32)
//!              signed by the control plane (Ed25519); version 1 ends before the floor
//! ```
//!
//! Numbers are little-endian, of 64 bits; each text stands behind its length. Before the first entry the
//! hash is all zero. As text the log is an object a line, the oldest entry first, and the signed head at the
//! end: without it, entries missing at the end would not show, and without the floor, the last entry that was
//! forgotten because of its age, those missing at the beginning.
//!
//! The chain has no key: it shows what was changed in a file, and that a file follows another one. Whoever can
//! write to the store can write another history of what nobody has exported or seen, and the control plane
//! signs that as it signs the true one. Against that there are heads and files that are kept elsewhere, and
//! what running control planes have seen: they sign nothing that does not go on from there.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use serde_json::value::RawValue;

const CONTEXT: &[u8] = b"wcdn audit 1\n";
const HEAD_CONTEXT: &[u8] = b"wcdn audit head 2\n";

/// Of heads that say nothing of where the chain begins.
const FORMER_HEAD_CONTEXT: &[u8] = b"wcdn audit head 1\n";

/// A hash of the chain: 64 hexadecimal digits as text.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub struct AuditHash(pub [u8; 32]);

/// One entry, as a line of text has it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuditEntry {
    /// From 1, without gaps.
    pub seq: u64,
    /// Unix time in milliseconds.
    pub at_ms: u64,
    /// "authentication", "operation" or "system".
    pub class: String,
    /// What, such as "purge" or "key.rotate".
    pub action: String,
    /// "done", "refused" or "failed".
    pub outcome: String,
    /// The id of the API key; empty if there was none.
    pub key_id: String,
    /// Its name, or the part of the program.
    pub key_name: String,
    /// From where; empty if it was the program.
    pub address: String,
    /// By which the request is found in other logs.
    pub request_id: String,
    /// What it was done to.
    pub target: String,
    /// How many such things the entry stands for.
    pub count: u64,
    /// More: an object.
    pub detail: Box<RawValue>,
    /// The hash of the entry before.
    pub previous: AuditHash,
    /// Of all this.
    pub hash: AuditHash,
}

/// An entry, as far as the next one knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuditLink {
    /// Its number; 0 for none.
    pub seq: u64,
    /// Its hash.
    pub hash: AuditHash,
}

/// How far a chain reaches.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuditHead {
    /// The last entry.
    pub seq: u64,
    /// When this was signed: Unix time in milliseconds.
    pub at_ms: u64,
    /// Of the last entry.
    pub hash: AuditHash,
    /// The last entry that was forgotten, which the first one follows; of former heads it is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub floor: Option<AuditLink>,
    /// The public key of whoever signed: 64 hexadecimal digits.
    pub issuer: String,
    /// Ed25519 over [`AuditHead::message`]: 128 hexadecimal digits.
    pub signature: String,
}

/// A line of an exported log.
#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub enum AuditLine {
    /// The last one.
    Head {
        /// How far the chain reaches.
        head: AuditHead,
    },
    /// An entry.
    Entry(AuditEntry),
}

/// A chain that is being followed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuditChain {
    /// An entry that was seen elsewhere.
    known: Option<AuditLink>,
    /// The first entry that was seen, and what it follows.
    first: Option<(u64, AuditHash)>,
    /// The last entry.
    last: Option<AuditLink>,
}

/// Where a chain is broken.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BrokenChain {
    /// The text of an entry is another one than its hash says.
    #[error("audit entry {seq} was modified: its hash does not match its content")]
    Changed {
        /// Which.
        seq: u64,
    },
    /// Entries are missing, or in another order.
    #[error("audit entry {seq} follows entry {after}: entries were removed or reordered")]
    Gap {
        /// The one before.
        after: u64,
        /// The one that should be the next one.
        seq: u64,
    },
    /// Numbers follow each other, but hashes do not.
    #[error("audit entry {seq} does not match the previous entry's hash: an entry was replaced")]
    Replaced {
        /// Which.
        seq: u64,
    },
    /// It does not begin where it should.
    #[error("the audit log starts at entry {seq} instead of {expected}: entries were removed")]
    Begins {
        /// The first entry there is.
        seq: u64,
        /// The one that should be.
        expected: u64,
    },
    /// It does not begin behind what was forgotten.
    #[error(
        "the audit log was altered: its oldest entry ({seq}) does not match the last expired entry's hash"
    )]
    Floor {
        /// The first entry there is.
        seq: u64,
    },
    /// It is another history than one that was seen.
    #[error("audit entry {seq} differs from a previously recorded copy: the log was rewritten")]
    Rewritten {
        /// Which.
        seq: u64,
    },
    /// It ends before what was seen.
    #[error(
        "the audit log is stale or was truncated: it ends at entry {last}, but is known to have reached entry \
         {known}"
    )]
    Old {
        /// The last entry there is; 0 for none.
        last: u64,
        /// The one that was seen.
        known: u64,
    },
    /// It ends before or beside its head.
    #[error("entries were removed: the audit log is signed up to entry {head} but ends at {last}")]
    Ends {
        /// The last entry there is; 0 for none.
        last: u64,
        /// The one that was signed for.
        head: u64,
    },
    /// The head is of another history.
    #[error("the audit log was altered: its signature does not match its last entry ({seq})")]
    Head {
        /// The last entry.
        seq: u64,
    },
}

impl AuditEntry {
    /// What its hash should be.
    pub fn digest(&self) -> AuditHash {
        let mut hash = blake3::Hasher::new();
        hash.update(CONTEXT).update(&self.previous.0);
        for number in [self.seq, self.at_ms, self.count] {
            hash.update(&number.to_le_bytes());
        }
        for text in [
            &*self.class,
            &self.action,
            &self.outcome,
            &self.key_id,
            &self.key_name,
            &self.address,
            &self.request_id,
            &self.target,
            self.detail.get(),
        ] {
            hash.update(&(text.len() as u64).to_le_bytes()).update(text.as_bytes());
        }
        AuditHash(*hash.finalize().as_bytes())
    }
}

impl AuditLine {
    /// Reads a line.
    ///
    /// # Errors
    /// What it is not, in the words of JSON.
    pub fn parse(line: &str) -> Result<Self, serde_json::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Head {
            head: AuditHead,
        }
        match line.trim_start().starts_with("{\"head\"") {
            true => serde_json::from_str(line).map(|Head { head }| Self::Head { head }),
            false => serde_json::from_str(line).map(Self::Entry),
        }
    }
}

impl AuditHead {
    /// What is signed for it.
    pub fn message(&self) -> Vec<u8> {
        let Self { seq, at_ms, hash, floor, .. } = self;
        let context = if floor.is_some() { HEAD_CONTEXT } else { FORMER_HEAD_CONTEXT };
        let mut message = [context, &seq.to_le_bytes(), &at_ms.to_le_bytes(), &hash.0[..]].concat();
        if let Some(AuditLink { seq, hash }) = floor {
            message.extend(seq.to_le_bytes());
            message.extend(hash.0);
        }
        message
    }
}

impl AuditChain {
    /// One that has this entry, or begins behind it: it was seen elsewhere.
    pub fn after(known: AuditLink) -> Self {
        Self { known: Some(known), first: None, last: None }
    }

    /// The first entry.
    pub fn first(&self) -> Option<u64> {
        self.first.map(|(seq, _)| seq)
    }

    /// The last entry; 0 before any.
    pub fn last(&self) -> u64 {
        self.last.map_or(0, |last| last.seq)
    }

    /// Goes on to the next entry. The first one is taken as it is, unless it is entry 1 or follows one that
    /// is known: what came before may have been forgotten as it should, which the head says.
    ///
    /// # Errors
    /// [`BrokenChain`].
    pub fn follow(&mut self, entry: &AuditEntry) -> Result<(), BrokenChain> {
        let seq = entry.seq;
        if entry.digest() != entry.hash {
            return Err(BrokenChain::Changed { seq });
        }
        match self.last {
            Some(last) if seq != last.seq.saturating_add(1) => {
                return Err(BrokenChain::Gap { after: last.seq, seq });
            }
            Some(last) if last.hash != entry.previous => return Err(BrokenChain::Replaced { seq }),
            Some(_) => {}
            None => self.begin(entry)?,
        }
        if self.known.is_some_and(|known| known.seq == seq && known.hash != entry.hash) {
            return Err(BrokenChain::Rewritten { seq });
        }
        self.first.get_or_insert((seq, entry.previous));
        self.last = Some(AuditLink { seq, hash: entry.hash });
        Ok(())
    }

    fn begin(&self, entry: &AuditEntry) -> Result<(), BrokenChain> {
        let seq = entry.seq;
        if seq == 0 || (seq == 1 && entry.previous != AuditHash::default()) {
            return Err(BrokenChain::Replaced { seq });
        }
        let Some(known) = self.known else { return Ok(()) };
        let expected = known.seq.saturating_add(1);
        if seq > expected {
            return Err(BrokenChain::Begins { seq, expected });
        }
        if seq == expected && entry.previous != known.hash {
            return Err(BrokenChain::Replaced { seq });
        }
        Ok(())
    }

    /// Whether it begins and ends where the head says.
    ///
    /// # Errors
    /// [`BrokenChain`].
    pub fn reaches(&self, head: &AuditHead) -> Result<(), BrokenChain> {
        // Without an entry it ends where it would begin.
        let last = self.last.or(self.known).unwrap_or_default();
        if last.seq != head.seq {
            return Err(BrokenChain::Ends { last: last.seq, head: head.seq });
        }
        if last.hash != head.hash {
            return Err(BrokenChain::Head { seq: last.seq });
        }
        if let Some(known) = self.known.filter(|known| known.seq > last.seq) {
            return Err(BrokenChain::Old { last: last.seq, known: known.seq });
        }
        match (self.first, head.floor) {
            (Some((seq, previous)), Some(floor)) => self.stands_on(floor, seq, previous),
            _ => Ok(()),
        }
    }

    /// Whether nothing is missing between what was forgotten and the first entry, unless it was seen before.
    fn stands_on(
        &self,
        floor: AuditLink,
        seq: u64,
        previous: AuditHash,
    ) -> Result<(), BrokenChain> {
        let expected = floor.seq.saturating_add(1);
        if seq > expected && self.known.is_none_or(|known| known.seq.saturating_add(1) != seq) {
            return Err(BrokenChain::Begins { seq, expected });
        }
        if seq == expected && previous != floor.hash {
            return Err(BrokenChain::Floor { seq });
        }
        Ok(())
    }
}

impl fmt::Display for AuditHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for AuditHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "AuditHash({self})")
    }
}

/// A text that is no [`AuditHash`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("an audit hash must be 64 hexadecimal digits")]
pub struct InvalidAuditHash;

impl std::str::FromStr for AuditHash {
    type Err = InvalidAuditHash;

    fn from_str(text: &str) -> Result<Self, InvalidAuditHash> {
        let digit = |byte: u8| char::from(byte).to_digit(16).filter(|_| !byte.is_ascii_uppercase());
        let mut bytes = [0; 32];
        if text.len() != 64 {
            return Err(InvalidAuditHash);
        }
        for (byte, pair) in bytes.iter_mut().zip(text.as_bytes().as_chunks::<2>().0) {
            let (Some(high), Some(low)) = (digit(pair[0]), digit(pair[1])) else {
                return Err(InvalidAuditHash);
            };
            *byte = u8::try_from(high << 4 | low).map_err(|_| InvalidAuditHash)?;
        }
        Ok(Self(bytes))
    }
}

impl Serialize for AuditHash {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for AuditHash {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests;
