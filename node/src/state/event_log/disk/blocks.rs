//! The encoding of blocks, unblocks and revoked API keys. A reader skips the kinds of record that it does not know.

use wcdn_types::{ContentId, KeyId, Position, QuiltPatchId};

use crate::event_log::words::Word;

/// Bytes of a record.
pub(super) const RECORD: usize = 64;

const SUMMED: usize = 56;
const ID: usize = QuiltPatchId::BYTES;

/// The kind of a revoked API key's record.
const REVOKED_KEY: u8 = 5;

/// A record each.
pub(super) fn encode(words: &[(ContentId, Word)]) -> Vec<u8> {
    words.iter().flat_map(|(id, word)| record(id, *word)).collect()
}

/// Encodes one record for each revoked API key.
pub(super) fn encode_revoked_keys(keys: &[(KeyId, Position)]) -> Vec<u8> {
    keys.iter().flat_map(|(id, at)| pack(REVOKED_KEY, id.as_str().as_bytes(), *at)).collect()
}

fn record(id: &ContentId, word: Word) -> [u8; RECORD] {
    let kind = match (id, word.is_set) {
        (ContentId::Blob(_), true) => 1,
        (ContentId::Patch(_), true) => 2,
        (ContentId::Blob(_), false) => 3,
        (ContentId::Patch(_), false) => 4,
    };
    pack(kind, &id.to_vec(), word.at)
}

fn pack(kind: u8, id: &[u8], at: Position) -> [u8; RECORD] {
    let mut record = [0; RECORD];
    record[0] = kind;
    record[1..=id.len()].copy_from_slice(id);
    record[1 + ID..9 + ID].copy_from_slice(&at.epoch.to_le_bytes());
    record[9 + ID..17 + ID].copy_from_slice(&at.seq.to_le_bytes());
    let sum = sum(&record);
    record[SUMMED..].copy_from_slice(&sum);
    record
}

fn sum(record: &[u8]) -> [u8; RECORD - SUMMED] {
    let [a, b, c, d, e, f, g, h, ..] = *blake3::hash(&record[..SUMMED]).as_bytes();
    [a, b, c, d, e, f, g, h]
}

/// The records that are whole, in order.
pub(super) fn decode(bytes: &[u8]) -> Vec<(ContentId, Word)> {
    bytes.as_chunks::<RECORD>().0.iter().filter_map(word).collect()
}

/// Decodes the revoked API keys among the records.
pub(super) fn decode_revoked_keys(bytes: &[u8]) -> Vec<(KeyId, Position)> {
    let key = |record: &[u8; RECORD]| {
        let id = str::from_utf8(&record[1..=KeyId::DIGITS]).ok()?.parse().ok()?;
        Some((id, verified_position(record)?))
    };
    let records = bytes.as_chunks::<RECORD>().0.iter();
    records.filter(|record| record[0] == REVOKED_KEY).filter_map(key).collect()
}

fn word(record: &[u8; RECORD]) -> Option<(ContentId, Word)> {
    let (length, is_set) = match record[0] {
        1 => (32, true),
        2 => (ID, true),
        3 => (32, false),
        4 => (ID, false),
        _ => return None,
    };
    let id = ContentId::try_from(&record[1..=length]).ok()?;
    Some((id, Word { at: verified_position(record)?, is_set }))
}

/// Returns a record's position, or `None` if the record is damaged.
fn verified_position(record: &[u8; RECORD]) -> Option<Position> {
    if record.get(SUMMED..)? != sum(record) {
        return None;
    }
    let number = |at: usize| record[at..at + 8].try_into().ok().map(u64::from_le_bytes);
    Some(Position { epoch: number(1 + ID)?, seq: number(9 + ID)? })
}
