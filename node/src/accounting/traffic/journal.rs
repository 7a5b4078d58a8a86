//! On-disk format of pending traffic records.
//!
//! ```text
//! traffic = "wcdn traffic 1\n" | entries
//! entry   = kind u8 | length u32 | bytes | first 8 bytes of the BLAKE3 of kind and bytes
//! kind    = 1 series | number of the first record | count sent | count removed from the front
//!         | 2 message wcdn.edge.v1.Traffic: one part of the open record
//!         | 3 length u32 and the same message, per closed record; these replace all open parts
//! ```
//!
//! Numbers are little-endian, and 64 bits unless stated. Decoding stops at a corrupt entry, which was being written
//! when the node crashed.

use bytes::Bytes;
use prost::Message as _;
use wcdn_types::pb::edge::v1::Traffic;

use super::records::{ClosedRecord, RecordQueue, SequenceNumbering};

const MAGIC: &[u8] = b"wcdn traffic 1\n";

const NUMBERING_ENTRY_KIND: u8 = 1;
const RECORD_PART_ENTRY_KIND: u8 = 2;
const CLOSED_RECORDS_ENTRY_KIND: u8 = 3;

/// Encodes a complete journal file.
pub(super) fn encode_journal(records: &RecordQueue) -> Vec<u8> {
    let closed = records
        .closed_records()
        .map(|record| encode_closed_records_entry(std::slice::from_ref(record)));
    let parts = records.open_record_parts().iter().map(|part| self::encode_record_part_entry(part));
    let mut bytes = MAGIC.to_vec();
    closed.for_each(|entry| bytes.extend(entry));
    bytes.extend(encode_numbering_entry(records.numbering(), 0));
    parts.for_each(|entry| bytes.extend(entry));
    bytes
}

/// Encodes an entry that sets the numbering and removes the first `removed` records.
pub(super) fn encode_numbering_entry(
    SequenceNumbering { series, first, sent }: SequenceNumbering,
    gone: usize,
) -> Vec<u8> {
    let numbers = [series, first, sent as u64, gone as u64].map(u64::to_le_bytes);
    encode_entry(NUMBERING_ENTRY_KIND, numbers.as_flattened())
}

/// Encodes an entry that adds a part to the open record.
pub(super) fn encode_record_part_entry(part: &[u8]) -> Vec<u8> {
    encode_entry(RECORD_PART_ENTRY_KIND, part)
}

/// Encodes an entry that replaces the open record with these closed ones.
pub(super) fn encode_closed_records_entry(records: &[ClosedRecord]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for record in records {
        bytes.extend_from_slice(&length_prefix(&record.encoded).to_le_bytes());
        bytes.extend_from_slice(&record.encoded);
    }
    encode_entry(CLOSED_RECORDS_ENTRY_KIND, &bytes)
}

fn encode_entry(kind: u8, bytes: &[u8]) -> Vec<u8> {
    let mut entry = vec![kind];
    entry.extend_from_slice(&length_prefix(bytes).to_le_bytes());
    entry.extend_from_slice(bytes);
    entry.extend_from_slice(&checksum(kind, bytes));
    entry
}

fn length_prefix(bytes: &[u8]) -> u32 {
    u32::try_from(bytes.len()).expect("records have some megabytes at most")
}

fn checksum(kind: u8, bytes: &[u8]) -> [u8; 8] {
    let hash = blake3::Hasher::new().update(&[kind]).update(bytes).finalize();
    let [a, b, c, d, e, f, g, h, ..] = *hash.as_bytes();
    [a, b, c, d, e, f, g, h]
}

/// Decodes a journal up to its first corrupt entry. Returns `None` if it has no numbering entry.
pub(super) fn decode_journal(bytes: &[u8]) -> Option<RecordQueue> {
    let mut rest = bytes.strip_prefix(MAGIC)?;
    let unset = SequenceNumbering { series: 0, first: 0, sent: 0 };
    let mut records = RecordQueue::new(unset);
    while read_next_entry(&mut rest)
        .and_then(|(kind, bytes)| apply_entry(&mut records, kind, bytes))
        .is_some()
    {}
    (records.numbering() != unset).then_some(records)
}

/// Reads the next entry, if it is intact.
fn read_next_entry<'a>(rest: &mut &'a [u8]) -> Option<(u8, &'a [u8])> {
    let ([kind], tail) = rest.split_first_chunk::<1>()?;
    let (bytes, tail) = split_length_prefixed(tail)?;
    let (expected, tail) = tail.split_first_chunk::<8>()?;
    (checksum(*kind, bytes) == *expected).then(|| {
        *rest = tail;
        (*kind, bytes)
    })
}

/// Splits off a length-prefixed field, and returns it with the remainder.
fn split_length_prefixed(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, tail) = bytes.split_first_chunk()?;
    tail.split_at_checked(usize::try_from(u32::from_le_bytes(*length)).ok()?)
}

fn apply_entry(records: &mut RecordQueue, kind: u8, mut bytes: &[u8]) -> Option<()> {
    match kind {
        NUMBERING_ENTRY_KIND => {
            let mut numbers = bytes.as_chunks().0.iter().map(|it| u64::from_le_bytes(*it));
            let (series, first) = (numbers.next()?, numbers.next()?);
            let sent = usize::try_from(numbers.next()?).ok()?;
            let removed = usize::try_from(numbers.next()?).ok()?;
            records.renumber(SequenceNumbering { series, first, sent }, removed)
        }
        RECORD_PART_ENTRY_KIND => {
            Traffic::decode(bytes).ok()?;
            records.add_part(Bytes::copy_from_slice(bytes));
            Some(())
        }
        CLOSED_RECORDS_ENTRY_KIND => {
            let mut closed = Vec::new();
            while !bytes.is_empty() {
                let (record, tail) = split_length_prefixed(bytes)?;
                closed.push(ClosedRecord::from_encoded(Bytes::copy_from_slice(record))?);
                bytes = tail;
            }
            records.append_closed(closed);
            Some(())
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn part_of(bytes: u64) -> Vec<u8> {
        Traffic { bytes, ..Traffic::default() }.encode_to_vec()
    }

    fn told(records: &mut RecordQueue) -> Vec<(u64, u64)> {
        records.next_batch().iter().map(|record| (record.number, record.bytes)).collect()
    }

    /// Records, and a journal to which each change was added.
    fn written() -> (RecordQueue, Vec<u8>) {
        let mut records = RecordQueue::new(SequenceNumbering { series: 7, first: 1, sent: 0 });
        let mut journal = encode_journal(&records);
        for n in 1..=4 {
            journal.extend(encode_record_part_entry(&part_of(n)));
            records.add_part(part_of(n).into());
            journal.extend(encode_closed_records_entry(&records.close_open_record()));
        }
        records.next_batch();
        let gone = records.acknowledge(2);
        journal.extend(encode_numbering_entry(records.numbering(), gone));
        journal.extend(encode_record_part_entry(&part_of(9)));
        records.add_part(part_of(9).into());
        (records, journal)
    }

    #[test]
    fn appended_and_rewritten_journals_decode_the_same() {
        let (records, journal) = written();
        for bytes in [journal, encode_journal(&records)] {
            let mut kept = decode_journal(&bytes).unwrap();
            assert_eq!(kept.numbering(), SequenceNumbering { series: 7, first: 3, sent: 2 });
            kept.close_open_record();
            assert_eq!(told(&mut kept), [(3, 3), (4, 4), (5, 9)]);
        }
    }

    #[test]
    fn of_a_torn_journal_all_before_the_tear_counts() {
        let (_, journal) = written();
        let torn = &journal[..journal.len() - 1];
        let mut kept = decode_journal(torn).unwrap();
        kept.close_open_record();
        assert_eq!(told(&mut kept), [(3, 3), (4, 4)]);
    }

    proptest! {
        #[test]
        fn no_bytes_make_the_reader_panic(bytes: Vec<u8>, at: prop::sample::Index, byte: u8) {
            let _some = decode_journal(&[MAGIC, &bytes].concat()).is_some();
            let (_, mut journal) = written();
            let at = at.index(journal.len());
            journal[at] = byte;
            if let Some(mut kept) = decode_journal(&journal) {
                kept.close_open_record();
                prop_assert!(kept.next_batch().len() <= 5);
            }
        }
    }
}
