//! The read queue, and the threads that read and verify records.
//!
//! The caller's thread allocates the memory for each result. Allocators keep freed memory in the heap of the thread that
//! allocated it, so cached results from these threads would each grow a heap that nothing else can reuse.

use std::{collections::VecDeque, io, mem, ops::Range, sync::Arc};

use bytes::Bytes;
use parking_lot::{Condvar, Mutex};
use tokio::sync::oneshot;
use wcdn_types::Position;

use crate::{
    Chunk, Key, MAX_RECORD,
    catalog::Found,
    device::{Buffer, Device},
    format::{BLOCK, DIGEST_SPAN, Header, MAX_EXTENT, blocks, extent, header_len},
    segment::{Volume, is_erased},
    store::Shared,
};

pub(crate) const THREADS: usize = 8;
const MAX_QUEUED: usize = 4096;
const MAX_IDLE_BUFFERS: usize = 16;
/// The index does not store the size of the metadata. More than this costs a second read.
const EXPECTED_METADATA: usize = 512;
/// The blocks that a full record with the expected metadata can span.
const POOLED_BUFFER: u64 = extent(MAX_RECORD, EXPECTED_METADATA) + 2 * BLOCK;

struct Request {
    key: Key,
    range: Range<u64>,
    destination: Destination,
    reply: oneshot::Sender<Chunk>,
}

/// Memory for the result of a read.
enum Destination {
    /// A full record is read in place.
    InPlace(PooledBuffer),
    /// A shorter result is copied, because the caller accounts only for its length.
    Copy(Vec<u8>),
}

type Pool = Arc<Mutex<Vec<Buffer>>>;

#[derive(Default)]
pub(crate) struct ReadQueue {
    requests: Mutex<VecDeque<Request>>,
    wakeup: Condvar,
    pool: Pool,
}

impl ReadQueue {
    /// Queues a read, unless the queue is full. A miss drops the sender.
    pub(crate) fn push(&self, key: Key, range: Range<u64>) -> Option<oneshot::Receiver<Chunk>> {
        let (reply, receiver) = oneshot::channel();
        let destination = match (range.end - range.start) as usize {
            MAX_RECORD => Destination::InPlace(self.buffer()),
            len => Destination::Copy(Vec::with_capacity(len)),
        };
        let mut requests = self.requests.lock();
        // Callers no longer account for the memory of reads that they abandoned.
        requests.retain(|request| !request.reply.is_closed());
        if requests.len() >= MAX_QUEUED {
            return None;
        }
        requests.push_back(Request { key, range, destination, reply });
        drop(requests);
        self.wakeup.notify_one();
        Some(receiver)
    }

    /// Turns all queued reads into misses, and lets idle threads check whether to stop.
    pub(crate) fn clear(&self) {
        self.requests.lock().clear();
        self.wakeup.notify_all();
    }

    /// Frees one idle buffer, so that the pool shrinks after a burst.
    pub(crate) fn trim(&self) {
        let buffer = self.pool.lock().pop();
        drop(buffer);
    }

    fn buffer(&self) -> PooledBuffer {
        let idle = self.pool.lock().pop();
        let buffer = idle.unwrap_or_else(|| Buffer::zeroed(POOLED_BUFFER));
        PooledBuffer { buffer, pool: Arc::clone(&self.pool) }
    }
}

/// A buffer for a full record, which returns to its pool when dropped.
struct PooledBuffer {
    buffer: Buffer,
    pool: Pool,
}

impl AsRef<[u8]> for PooledBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.buffer
    }
}

impl Drop for PooledBuffer {
    fn drop(&mut self) {
        let mut pool = self.pool.lock();
        if pool.len() < MAX_IDLE_BUFFERS {
            pool.push(mem::take(&mut self.buffer));
        }
    }
}

/// Serves reads until the store stops.
pub(crate) fn run(shared: &Shared) {
    #[cfg(target_os = "linux")]
    use_batch_scheduling();
    let mut scratch = Buffer::zeroed(MAX_EXTENT + 2 * BLOCK);
    loop {
        let mut requests = shared.reads.requests.lock();
        shared
            .reads
            .wakeup
            .wait_while(&mut requests, |list| list.is_empty() && !shared.has_stopped());
        let Some(Request { key, range, destination, reply }) = requests.pop_front() else { return };
        drop(requests);
        if !reply.is_closed()
            && let Some(chunk) = serve(shared, &mut scratch, destination, key, &range)
        {
            // The caller may have timed out.
            drop(reply.send(chunk));
        }
    }
}

/// Stops this thread from preempting others when it wakes. It keeps its share of the CPU.
///
/// A busy worker then queues several reads and sends their responses together, instead of being interrupted twice for each.
/// If a container runtime rejects the call, reads only cost more CPU.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "rustix does not wrap `sched_setscheduler`")]
fn use_batch_scheduling() {
    let parameters = libc::sched_param { sched_priority: 0 };
    // SAFETY: The pointer is valid during the call, and the kernel only reads through it.
    unsafe { libc::sched_setscheduler(0, libc::SCHED_BATCH, &raw const parameters) };
}

/// Serves one read on the calling thread.
#[cfg(test)]
pub(crate) fn read_now(
    shared: &Shared,
    scratch: &mut Buffer,
    key: Key,
    range: &Range<u64>,
) -> Option<Chunk> {
    serve(shared, scratch, Destination::Copy(Vec::new()), key, range)
}

enum Failure {
    /// The record is intact, but belongs to another ID with the same fingerprint.
    OtherKey,
    Erased,
    Corrupt,
    BufferTooSmall,
    Io(io::Error),
}

fn serve(
    shared: &Shared,
    scratch: &mut Buffer,
    destination: Destination,
    key: Key,
    range: &Range<u64>,
) -> Option<Chunk> {
    let volume = shared.volume.get().filter(|_| shared.health.is_ready())?;
    let found = shared.catalog.lock().find(key, range)?;
    // Either the edge lags, or the log was rolled back and the writer will discard everything.
    if shared.policy.applied().is_some_and(|applied| applied < found.checkpoint) {
        return None;
    }
    let failure = match read(volume, scratch, destination, key, range, found) {
        Ok(chunk) => return Some(chunk),
        // Anyone can request such an ID, so this must not evict the record.
        Err(Failure::OtherKey) => return None,
        Err(failure) => failure,
    };
    // A record that is no longer indexed was erased or overwritten during the read.
    let was_indexed = shared.catalog.lock().remove_record(found.entry, found.generation);
    match failure {
        Failure::Corrupt if was_indexed => shared.report_corruption(found.entry),
        Failure::Io(error) => shared.fail(&error),
        // A miss would send a reader of pinned or warm content to an origin.
        _ if has_moved(shared, key, range, found) => {
            return serve(shared, scratch, Destination::Copy(Vec::new()), key, range);
        }
        _ => {}
    }
    None
}

/// Returns whether eviction has copied a record to a newer segment, which happens once per pass over the disk.
fn has_moved(shared: &Shared, key: Key, range: &Range<u64>, found: Found) -> bool {
    let current = shared.catalog.lock().find(key, range);
    current.is_some_and(|current| current.generation > found.generation)
}

fn read(
    volume: &Volume,
    scratch: &mut Buffer,
    destination: Destination,
    key: Key,
    range: &Range<u64>,
    found: Found,
) -> Result<Chunk, Failure> {
    let mut copy = match destination {
        Destination::Copy(copy) => copy,
        Destination::InPlace(mut pooled) => {
            match read_record(volume, &mut pooled.buffer, key, range, found) {
                Ok(Verified { body, metadata, token }) => {
                    return Ok(Chunk {
                        bytes: Bytes::from_owner(pooled).slice(body),
                        metadata,
                        token,
                    });
                }
                // The record has unusually large metadata.
                Err(Failure::BufferTooSmall) => Vec::new(),
                Err(failure) => return Err(failure),
            }
        }
    };
    let Verified { body, metadata, token } = read_record(volume, scratch, key, range, found)?;
    copy.extend_from_slice(&scratch[body]);
    Ok(Chunk { bytes: copy.into(), metadata, token })
}

/// A verified part of a record.
struct Verified {
    /// The position of the requested bytes in the buffer.
    body: Range<usize>,
    metadata: Bytes,
    token: Position,
}

fn read_record(
    volume: &Volume,
    buffer: &mut [u8],
    key: Key,
    range: &Range<u64>,
    Found { entry, generation, min_token, .. }: Found,
) -> Result<Verified, Failure> {
    // Both ranges are relative to the body: the requested bytes, and the spans that contain them.
    let wanted = (range.start - entry.offset()) as usize..(range.end - entry.offset()) as usize;
    let spans = if wanted.is_empty() {
        0..0
    } else {
        let end = wanted.end.next_multiple_of(DIGEST_SPAN).min(entry.len());
        wanted.start / DIGEST_SPAN * DIGEST_SPAN..end
    };

    let mut record = PartialRecord {
        device: &volume.device,
        buffer,
        location: entry.location(),
        limit: volume.geometry.segment(generation).end,
        read_until: 0,
    };
    let adjacent_body = if spans.start == 0 { spans.end } else { 0 };
    let bytes = record.fetch(0..header_len(entry.len(), EXPECTED_METADATA) + adjacent_body)?;
    if is_erased(bytes) {
        return Err(Failure::Erased);
    }
    let (body, _) = Header::lengths(bytes).ok_or(Failure::Corrupt)?;
    record.fetch(0..body)?;
    let bytes = record.fetch(body + spans.start..body + spans.end)?;

    let header = Header::decode(bytes, &volume.key, generation, entry.location())
        .filter(|header| (header.record.offset, header.body_len) == (entry.offset(), entry.len()))
        .ok_or(Failure::Corrupt)?;
    if header.record.key != key {
        return Err(Failure::OtherKey);
    }
    if !header.verify(spans.start, &bytes[body + spans.start..]) {
        return Err(Failure::Corrupt);
    }
    let metadata = Bytes::copy_from_slice(header.record.metadata);
    let token = header.record.token.max(min_token);

    let body = (entry.location() % BLOCK) as usize + body;
    Ok(Verified { body: body + wanted.start..body + wanted.end, metadata, token })
}

/// A buffer that mirrors the blocks of one record, of which only some have been read.
struct PartialRecord<'a> {
    device: &'a Device,
    buffer: &'a mut [u8],
    location: u64,
    /// End of the segment, which a damaged length could exceed.
    limit: u64,
    read_until: u64,
}

impl PartialRecord<'_> {
    /// Reads the missing blocks of a range, and returns the record up to the end of that range.
    /// Ranges must be fetched in the order of their start.
    fn fetch(&mut self, range: Range<usize>) -> Result<&[u8], Failure> {
        let base = self.location / BLOCK * BLOCK;
        let needed = blocks(self.location + range.start as u64..self.location + range.end as u64);
        if needed.end > self.limit {
            return Err(Failure::Corrupt);
        }
        let start = needed.start.max(self.read_until);
        if start < needed.end {
            let target = self
                .buffer
                .get_mut((start - base) as usize..(needed.end - base) as usize)
                .ok_or(Failure::BufferTooSmall)?;
            self.device.read_into(target, start).map_err(Failure::Io)?;
            self.read_until = needed.end;
        }
        Ok(&self.buffer[(self.location - base) as usize..][..range.end])
    }
}

#[cfg(test)]
mod tests {
    use wcdn_types::BlobId;

    use super::*;

    #[test]
    fn abandoned_reads_do_not_accumulate_while_the_disk_is_busy() {
        let queue = ReadQueue::default();
        let key = Key { id: BlobId::from_bytes([1; 32]), object: 0 };
        let _waiting = queue.push(key, 0..1).unwrap();
        for _ in 0..100 {
            drop(queue.push(key, 0..MAX_RECORD as u64).unwrap());
        }
        assert_eq!(queue.requests.lock().len(), 2);
    }
}
