//! Delta encoding of manifests, for `HostingService.SyncManifests`.
//!
//! Both sides split an encoded manifest into content-defined chunks, so a changed file alters only the chunks around it.
//! The edge lists the chunks that it has, and the control plane sends the rest. Versions that split differently still
//! interoperate, but transfer whole manifests.

use std::{collections::HashMap, iter, mem};

use bytes::Bytes;

use crate::pb::edge::v1::{ManifestChunk, SyncManifestsRequest, SyncManifestsResponse};

/// Maximum number of manifests in one request.
pub const MAX_BATCH: usize = 256;

/// Minimum size of a chunk, except for the last one of a manifest.
pub const MIN_CHUNK_BYTES: usize = 2 << 10;

const MAX_CHUNK_BYTES: usize = 64 << 10;

/// Leading zero bits of the rolling hash that end a chunk. That adds 4 KiB to the minimum size on average.
const BOUNDARY_BITS: u32 = 12;

/// New bytes after which a message ends.
const MESSAGE_BYTES: usize = 64 << 10;

/// Memory for one request's known chunks.
const MAX_KNOWN_BYTES: usize = 32 << 20;

/// Pseudorandom values for the Gear rolling hash, from a xorshift generator.
static GEAR: [u64; 256] = {
    let mut table = [0; 256];
    let mut state: u64 = 0x9e37_79b9_7f4a_7c15;
    let mut index = 0;
    while index < table.len() {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        table[index] = state;
        index += 1;
    }
    table
};

/// The start of a chunk's BLAKE3 hash.
type ChunkId = [u8; 16];

/// An encoded manifest that is ready to be sent to any edge.
#[derive(Debug)]
pub struct ChunkedManifest {
    bytes: Bytes,
    digest: Bytes,
    chunks: Vec<(ChunkId, Bytes)>,
}

impl ChunkedManifest {
    /// Splits and hashes an encoded manifest.
    pub fn new(bytes: Bytes) -> Self {
        let digest = Bytes::copy_from_slice(blake3::hash(&bytes).as_bytes());
        let chunks = split(bytes.clone()).collect();
        Self { bytes, digest, chunks }
    }

    /// Returns the encoded manifest.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }
}

/// The sender's state for one request.
#[derive(Debug)]
pub struct DeltaEncoder {
    known: HashMap<ChunkId, u32>,
    new_bytes_left: u64,
}

impl DeltaEncoder {
    /// Creates an encoder with the request's known chunks and size limit.
    pub fn new(request: &SyncManifestsRequest) -> Self {
        let (ids, _) = request.known_chunks.as_chunks::<16>();
        Self {
            known: ids.iter().copied().zip(0..).collect(),
            new_bytes_left: request.max_new_bytes.unwrap_or(u64::MAX),
        }
    }

    /// Returns the messages for one manifest.
    pub fn encode(&mut self, id: &str, manifest: &ChunkedManifest) -> Vec<SyncManifestsResponse> {
        let empty = || SyncManifestsResponse { manifest: id.to_owned(), ..Default::default() };
        let digest = manifest.digest.clone();
        let new = manifest.chunks.iter().filter(|(chunk, _)| !self.known.contains_key(chunk));
        let new_bytes: u64 = new.map(|(_, data)| data.len() as u64).sum();
        if new_bytes > self.new_bytes_left {
            return vec![SyncManifestsResponse { digest, omitted: true, ..empty() }];
        }
        self.new_bytes_left -= new_bytes;

        let mut messages = Vec::new();
        let mut chunks = Vec::new();
        let mut message_bytes = 0;
        for (chunk_id, data) in &manifest.chunks {
            if message_bytes >= MESSAGE_BYTES {
                messages.push(SyncManifestsResponse { chunks: mem::take(&mut chunks), ..empty() });
                message_bytes = 0;
            }
            let chunk = match self.known.get(chunk_id) {
                Some(&known) => ManifestChunk { data: Bytes::new(), known },
                None => ManifestChunk { data: data.clone(), known: 0 },
            };
            message_bytes += chunk.data.len();
            chunks.push(chunk);
        }
        messages.push(SyncManifestsResponse { chunks, digest, ..empty() });
        messages
    }
}

/// The chunks that a receiver has, sorted by ID.
#[derive(Debug)]
pub struct KnownChunks(Vec<(ChunkId, Bytes)>);

impl KnownChunks {
    /// Splits encoded manifests, or prefixes of them. Stops before they exceed 32 MiB.
    pub fn new(manifests: impl IntoIterator<Item = Bytes>) -> Self {
        let mut total = 0;
        let fitting = manifests.into_iter().take_while(|manifest| {
            total += manifest.len();
            total <= MAX_KNOWN_BYTES
        });
        let mut chunks: Vec<_> = fitting.flat_map(split).collect();
        chunks.sort_unstable_by_key(|(id, _)| *id);
        chunks.dedup_by_key(|(id, _)| *id);
        Self(chunks)
    }

    /// Returns the value of [`SyncManifestsRequest::known_chunks`].
    pub fn to_wire(&self) -> Bytes {
        self.0.iter().flat_map(|(id, _)| *id).collect()
    }

    /// Returns the bytes of a received chunk, or `None` if it refers to no known chunk.
    pub fn resolve(&self, chunk: ManifestChunk) -> Option<Bytes> {
        if !chunk.data.is_empty() {
            return Some(chunk.data);
        }
        self.0.get(chunk.known as usize).map(|(_, data)| data.clone())
    }
}

fn split(mut rest: Bytes) -> impl Iterator<Item = (ChunkId, Bytes)> {
    iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let length = first_chunk_length(&rest);
        let data = rest.split_to(length);
        let id: ChunkId = *blake3::hash(&data).as_bytes().first_chunk()?;
        Some((id, data))
    })
}

fn first_chunk_length(bytes: &[u8]) -> usize {
    let limit = bytes.len().min(MAX_CHUNK_BYTES);
    let mut length = MIN_CHUNK_BYTES.min(limit);
    let mut hash = u64::MAX;
    while length < limit && hash.leading_zeros() < BOUNDARY_BITS {
        hash = (hash << 1).wrapping_add(GEAR[usize::from(bytes[length])]);
        length += 1;
    }
    length
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn noise(length: usize) -> Vec<u8> {
        let mut bytes = vec![0; length];
        blake3::Hasher::new().finalize_xof().fill(&mut bytes);
        bytes
    }

    /// Sends `new` to a receiver that has `old`, checks the result, and returns the number of bytes sent.
    fn transfer(old: &[u8], new: &[u8]) -> usize {
        let known = KnownChunks::new([Bytes::copy_from_slice(old)]);
        let request = SyncManifestsRequest { known_chunks: known.to_wire(), ..Default::default() };
        let manifest = ChunkedManifest::new(Bytes::copy_from_slice(new));
        let messages = DeltaEncoder::new(&request).encode("a", &manifest);
        let mut received = Vec::new();
        let mut sent = 0;
        for chunk in messages.into_iter().flat_map(|message| message.chunks) {
            sent += chunk.data.len();
            received.extend_from_slice(&known.resolve(chunk).unwrap());
        }
        assert_eq!(blake3::hash(&received), blake3::hash(new));
        sent
    }

    #[test]
    fn only_the_chunks_around_a_change_are_sent() {
        let old = noise(1 << 20);
        let mut new = old.clone();
        new.insert(1_000, 7);
        assert_eq!(transfer(&[], &old), old.len());
        assert_eq!(transfer(&old, &old), 0);
        assert!(transfer(&old, &new) <= MAX_CHUNK_BYTES);
    }

    #[test]
    fn the_size_limit_covers_the_whole_request() {
        let request = SyncManifestsRequest { max_new_bytes: Some(100), ..Default::default() };
        let mut encoder = DeltaEncoder::new(&request);
        let omitted = [60, 60, 40, 0].map(|length| {
            encoder.encode("a", &ChunkedManifest::new(noise(length).into()))[0].omitted
        });
        assert_eq!(omitted, [false, true, false, false]);
    }

    proptest! {
        #[test]
        fn any_edit_is_reconstructed(keep in 0..20_000usize, resume in 0..20_000usize, added: Vec<u8>) {
            let old = noise(20_000);
            transfer(&old, &[&old[..keep], &added[..], &old[resume..]].concat());
        }
    }
}
