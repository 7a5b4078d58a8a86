//! The write-ahead journal, `events.journal`. An edge syncs every event to it before confirming the event.
//!
//! ```text
//! journal = records
//! record  = "WCJ1" | length u32 | !length u32 | first 16 bytes of the payload's BLAKE3 | payload
//! payload = the protobuf message `Record`
//! ```
//!
//! Each append is one record, so a crash can tear only the last one, which was never confirmed. Any other invalid
//! bytes are damage, and may have held confirmed events. A lock file serializes writers, because two processes share the
//! directory during a handover. Every function blocks on disk I/O.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

use prost::Message as _;
use wcdn_types::{ContentId, Events, Position, pb::event::v1 as event};

use super::blocks;
use crate::{
    event_log::{proof::PositionProof, words::Word},
    state_file,
};

pub(super) const FILE: &str = "events.journal";
const LOCK_FILE: &str = "events.lock";

const MARKER: &[u8; 4] = b"WCJ1";
const CHECKSUM_BYTES: usize = 16;
const HEADER_BYTES: usize = 12 + CHECKSUM_BYTES;

/// Upper bound on the size of the first record after a compaction, which holds only the base.
const BASE_RECORD_BYTES: u64 = 64;

/// One atomic write.
#[derive(Clone, prost::Message)]
pub(super) struct Record {
    /// See [`Contents::base`].
    #[prost(message, optional, tag = "1")]
    pub(super) base: Option<event::Position>,
    /// Encoded blocks. The journal repeats those of `events.state`, so that they survive the loss of either file.
    #[prost(bytes = "vec", tag = "2")]
    pub(super) blocks: Vec<u8>,
    /// Encoded [`Events`], in the order of their arrival.
    #[prost(bytes = "vec", repeated, tag = "3")]
    pub(super) events: Vec<Vec<u8>>,
    /// The latest proof at the time of the write, which covers `events`.
    #[prost(message, optional, tag = "4")]
    pub(super) proof: Option<PositionProof>,
}

/// The valid records of a journal.
#[derive(Debug, Default)]
pub(super) struct Contents {
    /// The journal has every confirmed event after this position. `events.state` must cover those up to it.
    pub(super) base: Position,
    pub(super) blocks: Vec<(ContentId, Word)>,
    pub(super) events: Vec<Events>,
    pub(super) proof: Option<PositionProof>,
    /// Whether a record that may have been synced is unreadable.
    pub(super) is_damaged: bool,
}

/// Exclusive access to a journal.
pub(super) struct Journal<'a> {
    dir: &'a Path,
    _lock: File,
}

impl<'a> Journal<'a> {
    /// Waits for other writers.
    pub(super) fn lock(dir: &'a Path) -> io::Result<Self> {
        let lock = File::options().create(true).append(true).open(dir.join(LOCK_FILE))?;
        lock.lock()?;
        Ok(Self { dir, _lock: lock })
    }

    /// Reads the journal and removes a torn record. Syncs the rest, because a killed process may not have.
    pub(super) fn read(&self) -> io::Result<Contents> {
        let path = self.dir.join(FILE);
        let bytes = state_file::read(&path)?;
        let (contents, length) = decode(&bytes);
        if !bytes.is_empty() {
            state_file::truncate(&path, length as u64)?;
        }
        Ok(contents)
    }

    /// Appends a record and syncs it.
    pub(super) fn append(&self, record: &Record) -> io::Result<()> {
        state_file::append(self.dir, FILE, &encode(record)?)
    }

    /// Replaces the journal with one that omits the events up to `contents.base`.
    pub(super) fn rewrite(&self, contents: &Contents) -> io::Result<()> {
        let later = contents.events.iter().filter(|events| events.last() > contents.base);
        let (blocks, events) =
            (blocks::encode(&contents.blocks), later.map(Events::encode).collect());
        let mut bytes = encode(&Record { base: Some(contents.base.into()), ..Record::default() })?;
        bytes.extend(encode(&Record {
            base: None,
            blocks,
            events,
            proof: contents.proof.clone(),
        })?);
        state_file::replace(self.dir, FILE, &bytes)
    }
}

/// Reads the journal of a volume that is full or read-only. Also returns whether the records are known to be durable.
pub(super) fn read_without_repair(dir: &Path) -> io::Result<(Contents, bool)> {
    // Without a lock file, no process has written the journal.
    let _lock = File::open(dir.join(LOCK_FILE)).and_then(|file| file.lock().map(|()| file));
    let path = dir.join(FILE);
    let contents = decode(&state_file::read(&path)?).0;
    Ok((contents, state_file::sync_path(&path, dir).is_ok()))
}

/// Reads only [`Contents::base`], without the lock.
pub(super) fn base(dir: &Path) -> io::Result<Position> {
    let mut start = Vec::new();
    match File::open(dir.join(FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => 0,
        file => file?.take(BASE_RECORD_BYTES).read_to_end(&mut start)?,
    };
    Ok(decode(&start).0.base)
}

pub(super) fn encode(record: &Record) -> io::Result<Vec<u8>> {
    let payload = record.encode_to_vec();
    let length = u32::try_from(payload.len()).map_err(io::Error::other)?;
    let hash = blake3::hash(&payload);
    let fields = [*MARKER, length.to_le_bytes(), (!length).to_le_bytes()];
    Ok([fields.as_flattened(), &hash.as_bytes()[..CHECKSUM_BYTES], &payload].concat())
}

/// Returns the valid records, and the length of the journal without a torn record.
pub(super) fn decode(bytes: &[u8]) -> (Contents, usize) {
    let (mut contents, mut offset, mut valid_end) = (Contents::default(), 0, 0);
    while offset < bytes.len() {
        let Some((record, length)) = decode_record(&bytes[offset..]) else {
            offset += 1;
            continue;
        };
        contents.is_damaged |= offset > valid_end;
        offset += length;
        valid_end = offset;
        contents.base = contents.base.max(record.base.into());
        contents.blocks.extend(blocks::decode(&record.blocks));
        let proofs = contents.proof.take().into_iter().chain(record.proof);
        contents.proof = proofs.max_by_key(PositionProof::claimed);
        for encoded in &record.events {
            let events = Events::decode(encoded);
            contents.is_damaged |= events.is_err();
            contents.events.extend(events);
        }
    }
    contents.is_damaged |= !is_torn(&bytes[valid_end..], valid_end);
    // Damage must remain detectable until a rewrite accounts for it.
    let length = if contents.is_damaged { bytes.len() } else { valid_end };
    (contents, length)
}

/// Returns whether the end of a journal, from `offset`, is an incomplete record. Unwritten sectors may read as zeroes.
fn is_torn(tail: &[u8], offset: usize) -> bool {
    const SECTOR_BYTES: usize = 512;
    let nonzero = tail.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    let written = tail.len().min((offset + nonzero).next_multiple_of(SECTOR_BYTES) - offset);
    nonzero < HEADER_BYTES || record_length(tail).is_some_and(|length| written < length)
}

fn record_length(bytes: &[u8]) -> Option<usize> {
    let (length, rest) = bytes.strip_prefix(MARKER)?.split_first_chunk()?;
    let (length, inverse) = (u32::from_le_bytes(*length), u32::from_le_bytes(*rest.first_chunk()?));
    (length == !inverse).then(|| HEADER_BYTES + length as usize)
}

fn decode_record(bytes: &[u8]) -> Option<(Record, usize)> {
    let length = record_length(bytes)?;
    let (header, payload) = bytes.get(..length)?.split_at(HEADER_BYTES);
    if !header.ends_with(&blake3::hash(payload).as_bytes()[..CHECKSUM_BYTES]) {
        return None;
    }
    Some((Record::decode(payload).ok()?, length))
}
