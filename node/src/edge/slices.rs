//! Blobs too large to hold: read slice by slice, each slice a fill of its own.

use std::{ops::Range, sync::Arc, time::Duration};

use futures_util::stream;
use rand::RngExt as _;
use tokio::time::{Instant, sleep};
use wcdn_types::BlobId;

use crate::{
    cache::{
        Cache, Lookup,
        fill::{Fills, Joined, Obtained, Reader, Ready, Want, error::FillError},
        payload::PayloadSource,
    },
    clients::Account,
    edge::Edge,
    entry::{Key, Part},
    overload::ShedReason,
};

/// A range of a large blob, read with one slice fetched ahead: memory stays at two slices a
/// viewer, viewers who watch the same scene share them, and an origin that fails costs one slice.
struct Reading {
    cache: Arc<Cache>,
    fills: Fills,
    patience: Duration,
    id: BlobId,
    account: Account,
    total: u64,
    /// Whether the head of the response promised it: then nothing else is sent.
    is_proved: bool,
    range: Range<u64>,
    ahead: Option<(u32, Joined)>,
}

/// What a wait for a fill is prolonged by: many may wait for the same room, which comes and goes
/// within milliseconds.
const RETRY_AFTER: Range<Duration> = Duration::from_millis(20)..Duration::from_millis(100);

/// The bytes of `range` of a blob of `total` bytes, which these fills get.
pub(super) fn content(
    edge: &Edge,
    fills: Fills,
    (id, account): (BlobId, Account),
    (total, is_proved): (u64, bool),
    range: Range<u64>,
) -> PayloadSource {
    let reading = Reading {
        cache: Arc::clone(&edge.cache),
        fills,
        patience: edge.patience,
        id,
        account,
        total,
        is_proved,
        range,
        ahead: None,
    };
    PayloadSource::from_payload_stream(stream::try_unfold(reading, |mut reading| async move {
        Ok(reading.next().await?.map(|slice| (slice, reading)))
    }))
}

impl Reading {
    /// The part of the next slice that is in the range.
    async fn next(&mut self) -> Result<Option<PayloadSource>, Arc<FillError>> {
        if self.range.is_empty() {
            return Ok(None);
        }
        let size = self.fills.slice_of(self.total);
        let number = self.range.start / size;
        let base = number * size;
        let within = self.range.start - base..(self.range.end - base).min(size);
        self.range.start = base + within.end;
        let n = u32::try_from(number).map_err(|_| Arc::new(FillError::Abandoned))?;
        let joined = match self.ahead.take() {
            Some((ready, joined)) if ready == n => joined,
            _ => self.join_in_time(n).await?,
        };
        self.ahead = match n.checked_add(1) {
            Some(after) if !self.range.is_empty() => self.join(after).ok().map(|it| (after, it)),
            _ => None,
        };
        match joined {
            Joined::Hit(entry) if self.is_proved && !entry.record().level.is_verified() => {
                Err(Arc::new(FillError::Unverifiable { total: self.total }))
            }
            Joined::Hit(entry) => Ok(Some(PayloadSource::Entry(entry, within))),
            Joined::Reader { mut reader, .. } => match reader.ready(self.patience).await {
                Ok(ready) => self.slice(ready, reader, within),
                Err(error) if matches!(*error, FillError::Overtaken) => self.anew(n, within).await,
                Err(error) => Err(error),
            },
        }
    }

    /// The slice from another fill: the blob was purged while this response runs, which goes on.
    async fn anew(
        &self,
        n: u32,
        within: Range<u64>,
    ) -> Result<Option<PayloadSource>, Arc<FillError>> {
        let (key, want) = (self.key(n), Want::Beginning);
        match self.fills.obtain(key, Some(self.total), &self.account, want, self.patience).await? {
            Obtained::Hit(entry) => Ok(Some(PayloadSource::Entry(entry, within))),
            Obtained::Filled { ready, reader, .. } => self.slice(ready, reader, within),
        }
    }

    fn key(&self, n: u32) -> Key {
        Key { id: self.id, part: Part::Slice(n) }
    }

    /// Joins the fill of a slice. Where the budget is spent, the viewer's or the node's, or too many
    /// fills are under way, it waits for more: the response has begun, and would else be cut for
    /// being fast.
    async fn join_in_time(&self, n: u32) -> Result<Joined, Arc<FillError>> {
        let end = Instant::now() + self.patience;
        loop {
            let error = match self.join(n) {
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

    fn join(&self, n: u32) -> Result<Joined, Arc<FillError>> {
        let key = self.key(n);
        match self.cache.lookup(&key) {
            // It came when nothing could prove it.
            Lookup::Hit(entry) if self.is_proved && !entry.record().level.is_verified() => {
                self.cache.remove(&key);
            }
            Lookup::Hit(entry) => return Ok(Joined::Hit(entry)),
            Lookup::Refused(_) | Lookup::Miss => {}
        }
        self.fills.join(key, Some(self.total), &self.account).map_err(Arc::new)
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
