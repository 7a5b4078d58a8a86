//! Blobs too large to hold: read slice by slice, each slice a fill of its own.

use std::{mem, ops::Range, sync::Arc, time::Duration};

use futures_util::stream;
use rand::RngExt as _;
use tokio::time::{Instant, sleep};
use wcdn_types::BlobId;

use super::read_ahead::ReadAhead;
use crate::{
    cache::{
        Cache, Lookup,
        disk::{Object, stream::DiskStream},
        fill::{Fills, Joined, Obtained, Reader, Ready, Want, error::FillError},
        payload::PayloadSource,
    },
    clients::Account,
    edge::Edge,
    entry::{Key, Part},
    event_log::metrics::Tier,
    overload::ShedReason,
};

/// A range of a large blob, read with some slices fetched ahead. Viewers who watch the same scene share the slices, and
/// an origin that fails costs one slice.
pub(super) struct Reading {
    cache: Arc<Cache>,
    fills: Fills,
    patience: Duration,
    id: BlobId,
    account: Account,
    total: u64,
    /// Whether the head of the response promised it: then nothing else is sent.
    is_proved: bool,
    /// If not, the whole blob is the only slice.
    is_sliced: bool,
    range: Range<u64>,
    /// The rest of the current slice, if it streams from disk.
    from_disk: Option<DiskStream>,
    ahead: ReadAhead,
}

/// What a wait for a fill is prolonged by: many may wait for the same room, which comes and goes
/// within milliseconds.
const RETRY_AFTER: Range<Duration> = Duration::from_millis(20)..Duration::from_millis(100);

impl Reading {
    /// Creates a reader for `range` of a blob of `total` bytes.
    pub(super) fn new(
        edge: &Edge,
        fills: Fills,
        (id, account): (BlobId, Account),
        (total, is_proved): (u64, bool),
        is_sliced: bool,
        range: Range<u64>,
    ) -> Self {
        Self {
            cache: Arc::clone(&edge.cache),
            fills,
            patience: edge.patience,
            id,
            account,
            total,
            is_proved,
            is_sliced,
            range,
            from_disk: None,
            ahead: ReadAhead::default(),
        }
    }

    /// Starts the fills of the first slices, so that they run while the response's headers are determined.
    pub(super) fn start(mut self) -> ReadAhead {
        if let Some((n, range)) = self.slice_at(self.range.start)
            && let Some(joined) = self.join_unless_on_disk(range.start, true)
        {
            self.prefetch(range.end, &joined);
            self.ahead.push_front(n, joined);
        }
        self.ahead
    }

    /// Returns the bytes, starting with the slices in `ahead`.
    pub(super) fn into_payload(self, ahead: ReadAhead) -> PayloadSource {
        let reading = Self { ahead, ..self };
        PayloadSource::from_payload_stream(stream::try_unfold(reading, |mut reading| async move {
            Ok(reading.next().await?.map(|slice| (slice, reading)))
        }))
    }

    /// The part of the next slice that is in the range.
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
                self.cache.log().admits(&self.id, entry.record().token, Tier::Memory)
            }
            Joined::Reader { .. } => true,
        };
        let mut joined = match self.ahead.take(n).filter(is_current) {
            Some(joined) => joined,
            None => self.join_in_time(n, &within).await?,
        };
        self.prefetch(self.range.start, &joined);
        let deadline = Instant::now() + self.patience;
        loop {
            let mut reader = match joined {
                Joined::Hit(entry) if self.is_proved && !entry.record().level.is_verified() => {
                    return Err(Arc::new(FillError::Unverifiable { total: self.total }));
                }
                Joined::Hit(entry) => return Ok(Some(PayloadSource::Entry(entry, within))),
                Joined::Reader { reader, .. } => reader,
            };
            reader.set_range(within.clone());
            let error = match self.ready(&mut reader).await {
                Ok(ready) => return self.slice(ready, reader, within),
                Err(error) => error,
            };
            match *error {
                FillError::Overtaken => return self.anew(n, within).await,
                // Read-ahead, of this response or of others, releases memory as it is consumed.
                FillError::Shed(ShedReason::Memory) if Instant::now() < deadline => {
                    self.ahead = ReadAhead::default();
                    let delay = rand::rng().random_range(RETRY_AFTER);
                    sleep(delay).await;
                }
                _ => return Err(error),
            }
            joined = self.join_in_time(n, &within).await?;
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
        let (key, object) = (self.key(n), Object::blob(self.id));
        let disk = self.cache.disk().filter(|disk| disk.contains(object, range.clone()))?;
        if matches!(self.cache.lookup(&key), Lookup::Hit(_))
            || self.is_sliced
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
        let (mut ahead, size) = (mem::take(&mut self.ahead), self.slice_size());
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
        if self.cache.disk().is_some_and(|disk| disk.contains(Object::blob(self.id), range.clone()))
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
        if self.is_sliced { self.fills.slice_of(self.total) } else { self.total }
    }

    /// Waits for a fill. A whole blob can be unverified until its end, but the response promised verified bytes.
    async fn ready(&self, reader: &mut Reader) -> Result<Ready, Arc<FillError>> {
        match reader.ready(self.patience).await? {
            Ready::Streaming(head) if !self.is_sliced && !head.level.is_verified() => {
                Ok(Ready::Entry(reader.done().await?, head.source))
            }
            ready => Ok(ready),
        }
    }

    /// The slice from another fill: the blob was purged while this response runs, which goes on.
    async fn anew(
        &self,
        n: u32,
        within: Range<u64>,
    ) -> Result<Option<PayloadSource>, Arc<FillError>> {
        let (key, want) = (self.key(n), if self.is_sliced { Want::Beginning } else { Want::Whole });
        match self
            .fills
            .obtain(key, self.is_sliced.then_some(self.total), &self.account, want, self.patience)
            .await?
        {
            Obtained::Hit(entry) if self.is_proved && !entry.record().level.is_verified() => {
                Err(Arc::new(FillError::Unverifiable { total: self.total }))
            }
            Obtained::Hit(entry) => Ok(Some(PayloadSource::Entry(entry, within))),
            Obtained::Filled { ready, reader, .. } => self.slice(ready, reader, within),
        }
    }

    fn key(&self, n: u32) -> Key {
        Key { id: self.id, part: if self.is_sliced { Part::Slice(n) } else { Part::Whole } }
    }

    /// Joins the fill of a slice. Where the budget is spent, the viewer's or the node's, or too many
    /// fills are under way, it waits for more: the response has begun, and would else be cut for
    /// being fast.
    async fn join_in_time(&self, n: u32, within: &Range<u64>) -> Result<Joined, Arc<FillError>> {
        let end = Instant::now() + self.patience;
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
            let wait = wait + rand::rng().random_range(RETRY_AFTER);
            if Instant::now() + wait >= end {
                return Err(error);
            }
            sleep(wait).await;
        }
    }

    fn join(&self, n: u32, read: Option<Range<u64>>) -> Result<Joined, Arc<FillError>> {
        let key = self.key(n);
        match self.cache.lookup(&key) {
            // It came when nothing could prove it.
            Lookup::Hit(entry) if self.is_proved && !entry.record().level.is_verified() => {
                self.cache.remove(&key);
            }
            Lookup::Hit(entry) => return Ok(Joined::Hit(entry)),
            Lookup::Refused(_) | Lookup::Miss => {}
        }
        self.fills
            .join_to_read(key, self.is_sliced.then_some(self.total), &self.account, read)
            .map_err(Arc::new)
    }

    /// The part of a slice that is wanted.
    fn slice(
        &self,
        ready: Ready,
        reader: Reader,
        within: Range<u64>,
    ) -> Result<Option<PayloadSource>, Arc<FillError>> {
        let (level, content) = match ready {
            Ready::Entry(entry, _) => (entry.record().level, PayloadSource::Entry(entry, within)),
            Ready::Streaming(head) => {
                (head.level, PayloadSource::from_byte_stream(reader.stream(within)))
            }
            Ready::Large { .. } => return Err(Arc::new(FillError::Abandoned)),
        };
        if self.is_proved && !level.is_verified() {
            return Err(Arc::new(FillError::Unverifiable { total: self.total }));
        }
        Ok(Some(content))
    }
}
