//! Reads of a blob slice by slice. Viewers share the fill of each slice, and a failed origin delays only one slice.

use std::{mem, ops::Range, sync::Arc, time::Duration};

use futures_util::stream;
use rand::RngExt as _;
use tokio::time::{Instant, sleep};
use wcdn_types::BlobId;

use super::{
    read_ahead::ReadAhead,
    source::{RangeReader, ReadRequest},
};
use crate::{
    cache::{
        Cache, Lookup,
        disk::{Object, stream::DiskStream},
        fill::{Fills, Joined, Obtained, Reader, Ready, Want, error::FillError},
        payload::PayloadSource,
    },
    clients::Account,
    entry::{Key, Part, cost},
    event_log::metrics::Tier,
    overload::ShedReason,
};

/// The random delay before a slice is requested again. Many responses may wait for capacity that frees up within milliseconds.
const RETRY_JITTER: Range<Duration> = Duration::from_millis(20)..Duration::from_millis(100);

/// Maximum time that a response that has begun waits for the edge to compute a blob's hashes. The computation can take hours
/// with a slow aggregator, and continues without the response.
const MAX_HASH_WAIT: Duration = Duration::from_mins(5);

/// A blob, and how it is divided.
#[derive(Clone, Copy)]
pub(super) struct SliceLayout {
    pub(super) id: BlobId,
    pub(super) total: u64,
    /// If false, the blob is on disk, and is fetched whole if a read fails.
    pub(super) is_sliced: bool,
}

/// A reader that takes each slice from memory, from disk or from a cache fill, and fetches some slices ahead.
pub(super) struct SliceReader {
    cache: Arc<Cache>,
    fills: Fills,
    timeout: Duration,
    account: Account,
    blob: SliceLayout,
    /// The bytes that remain to be read.
    range: Range<u64>,
    /// The rest of the current slice, if it streams from disk.
    from_disk: Option<DiskStream>,
    ahead: ReadAhead,
}

impl RangeReader for SliceReader {
    fn read(&mut self, range: Range<u64>) -> PayloadSource {
        let reader = Self {
            cache: Arc::clone(&self.cache),
            fills: self.fills.clone(),
            account: self.account.clone(),
            range,
            from_disk: None,
            ahead: mem::take(&mut self.ahead),
            ..*self
        };
        PayloadSource::from_payload_stream(stream::try_unfold(reader, |mut reader| async move {
            Ok(reader.next().await?.map(|slice| (slice, reader)))
        }))
    }
}

impl SliceReader {
    pub(super) fn new(read: &ReadRequest<'_>, fills: &Fills, blob: SliceLayout) -> Self {
        Self {
            cache: Arc::clone(&read.edge.cache),
            fills: fills.clone(),
            timeout: read.edge.patience,
            account: read.account.clone(),
            blob,
            range: 0..0,
            from_disk: None,
            ahead: ReadAhead::default(),
        }
    }

    /// Starts the fills of the first slices of `range`, so that they run while the response's headers are determined.
    pub(super) fn start(&mut self, range: Range<u64>) {
        self.range = range;
        if let Some((n, range)) = self.slice_at(self.range.start)
            && let Some(joined) = self.join_unless_on_disk(range.start, true)
        {
            self.prefetch(range.end, &joined);
            self.ahead.push_front(n, joined);
        }
    }

    /// Returns the part of the next slice that is in the range.
    async fn next(&mut self) -> Result<Option<PayloadSource>, Arc<FillError>> {
        if let Some(bytes) = self.next_from_disk().await {
            return Ok(Some(bytes));
        }
        if self.range.is_empty() {
            return Ok(None);
        }
        let size = self.slice_size();
        let number = self.range.start / size;
        let base = number * size;
        let within = self.range.start - base..(self.range.end - base).min(size);
        self.range.start = base + within.end;
        let n = u32::try_from(number).map_err(|_| Arc::new(FillError::Abandoned))?;
        let is_current = |joined: &Joined| match joined {
            Joined::Hit(entry) => {
                self.cache.log().admits(&self.blob.id, entry.record().token, Tier::Memory)
            }
            Joined::Reader { .. } => true,
        };
        let mut joined = match self.ahead.take(n).filter(is_current) {
            Some(joined) => joined,
            None => self.join_with_retry(n, &within).await?,
        };
        self.prefetch(self.range.start, &joined);
        let started = Instant::now();
        let deadline = started + self.timeout;
        loop {
            let mut reader = match joined {
                Joined::Hit(entry) => return Ok(Some(PayloadSource::Entry(entry, within))),
                Joined::Reader { reader, .. } => reader,
            };
            reader.set_range(within.clone());
            let error = match reader.ready(self.timeout).await {
                Ok(ready) => return payload_of(ready, reader, within),
                Err(error) => error,
            };
            match *error {
                FillError::Overtaken => return self.refetch(n, within).await,
                // The headers were sent, so the edge can no longer return 503.
                FillError::Verifying if started.elapsed() < MAX_HASH_WAIT => {}
                // Read-ahead, of this response or of others, releases memory as it is consumed.
                FillError::Shed(ShedReason::Memory) if Instant::now() < deadline => {
                    self.ahead = ReadAhead::default();
                    self.wait_for_memory(size.min(self.blob.total - base), deadline).await;
                }
                _ => return Err(error),
            }
            joined = self.join_with_retry(n, &within).await?;
        }
    }

    /// Waits until a slice of `length` bytes fits in memory. A fill that fails for lack of memory still costs a miss, and can
    /// cost a request to an origin.
    async fn wait_for_memory(&self, length: u64, deadline: Instant) {
        loop {
            let delay = rand::rng().random_range(RETRY_JITTER);
            sleep(delay).await;
            if Instant::now() >= deadline || self.cache.can_reserve_bulk(cost(length)) {
                return;
            }
        }
    }

    /// Returns the next bytes from disk, or `None` if the rest of the current slice must come from memory or a fill.
    async fn next_from_disk(&mut self) -> Option<PayloadSource> {
        if self.from_disk.as_ref().is_none_or(|stream| stream.remaining().is_empty()) {
            self.from_disk = self.open_disk_stream();
        }
        let stream = self.from_disk.as_mut()?;
        let bytes = stream.next().await;
        self.range.start = stream.remaining().start;
        if bytes.is_none() {
            self.from_disk = None;
        }
        bytes
    }

    /// Starts to stream the current slice, unless it is in memory or should move there.
    fn open_disk_stream(&mut self) -> Option<DiskStream> {
        let (n, range) = self.slice_at(self.range.start)?;
        let key = self.key(n);
        let object = Object::blob(self.blob.id);
        let disk = self.cache.disk().filter(|disk| disk.contains(object, range.clone()))?;
        if matches!(self.cache.lookup(&key), Lookup::Hit(_))
            || self.blob.is_sliced
                && disk.should_promote(key, range.end - range.start, self.slice_size())
        {
            return None;
        }
        self.extend_read_ahead(range.end, false);
        Some(DiskStream::new(Arc::clone(&self.cache), object, range))
    }

    /// Starts the fills of the slices from `offset`, which follow the `current` one.
    fn prefetch(&mut self, offset: u64, current: &Joined) {
        self.extend_read_ahead(offset, matches!(current, Joined::Reader { .. }));
    }

    fn extend_read_ahead(&mut self, offset: u64, is_cold: bool) {
        let mut ahead = mem::take(&mut self.ahead);
        let size = self.slice_size();
        if let Some((first, _)) = self.slice_at(offset)
            && let Some((last, _)) = self.slice_at(self.range.end - 1)
        {
            let join = |n| self.join_unless_on_disk(u64::from(n) * size, false);
            ahead.extend((&self.fills, &self.account), (first..=last, size), is_cold, join);
            self.ahead = ahead;
        }
    }

    /// Joins the fill of the slice at `offset`. `is_needed` is whether the response is waiting for that offset.
    fn join_unless_on_disk(&self, offset: u64, is_needed: bool) -> Option<Joined> {
        let (n, range) = self.slice_at(offset)?;
        if self
            .cache
            .disk()
            .is_some_and(|disk| disk.contains(Object::blob(self.blob.id), range.clone()))
        {
            return None;
        }
        let base = u64::from(n) * self.slice_size();
        self.join(n, is_needed.then(|| range.start - base..range.end - base)).ok()
    }

    /// Returns the slice at `offset`, and the response's bytes from there to the end of that slice.
    fn slice_at(&self, offset: u64) -> Option<(u32, Range<u64>)> {
        let size = self.slice_size();
        let range = offset..((offset / size + 1) * size).min(self.range.end);
        Some((u32::try_from(offset / size).ok()?, range)).filter(|(_, range)| !range.is_empty())
    }

    fn slice_size(&self) -> u64 {
        if self.blob.is_sliced { self.fills.slice_of(self.blob.total) } else { self.blob.total }
    }

    /// Reads a slice from a new fill, after a purge has detached the previous one.
    async fn refetch(
        &self,
        n: u32,
        within: Range<u64>,
    ) -> Result<Option<PayloadSource>, Arc<FillError>> {
        let key = self.key(n);
        match self
            .fills
            .obtain(
                key,
                self.blob.is_sliced.then_some(self.blob.total),
                &self.account,
                Want::Beginning,
                self.timeout,
            )
            .await?
        {
            Obtained::Hit(entry) => Ok(Some(PayloadSource::Entry(entry, within))),
            Obtained::Filled { ready, reader, .. } => payload_of(ready, reader, within),
        }
    }

    fn key(&self, n: u32) -> Key {
        Key {
            id: self.blob.id,
            part: if self.blob.is_sliced { Part::Slice(n) } else { Part::Whole },
        }
    }

    /// Joins the fill of a slice. Waits while a miss budget or the fill limit is exhausted, so that a fast download is slowed
    /// down rather than cut.
    async fn join_with_retry(&self, n: u32, within: &Range<u64>) -> Result<Joined, Arc<FillError>> {
        let end = Instant::now() + self.timeout;
        loop {
            let error = match self.join(n, Some(within.clone())) {
                Ok(joined) => return Ok(joined),
                Err(error) => error,
            };
            let wait = match *error {
                FillError::Throttled { retry_after } => retry_after,
                FillError::Shed(ShedReason::Misses | ShedReason::Fills) => Duration::ZERO,
                _ => return Err(error),
            };
            let wait = wait + rand::rng().random_range(RETRY_JITTER);
            if Instant::now() + wait >= end {
                return Err(error);
            }
            sleep(wait).await;
        }
    }

    fn join(&self, n: u32, read: Option<Range<u64>>) -> Result<Joined, Arc<FillError>> {
        let key = self.key(n);
        if let Lookup::Hit(entry) = self.cache.lookup(&key) {
            return Ok(Joined::Hit(entry));
        }
        self.fills
            .join_to_read(key, self.blob.is_sliced.then_some(self.blob.total), &self.account, read)
            .map_err(Arc::new)
    }
}

/// Returns the bytes of a fill that are in `within`.
fn payload_of(
    ready: Ready,
    reader: Reader,
    within: Range<u64>,
) -> Result<Option<PayloadSource>, Arc<FillError>> {
    match ready {
        Ready::Entry(entry, _) => Ok(Some(PayloadSource::Entry(entry, within))),
        Ready::Streaming(_) => Ok(Some(PayloadSource::from_byte_stream(reader.stream(within)))),
        Ready::Large { .. } => Err(Arc::new(FillError::Abandoned)),
    }
}
