//! Downloads one origin's copy of a blob into a temporary file.

use std::{ops::Range, sync::Arc};

use bytes::BytesMut;
use futures_util::{TryStreamExt as _, stream};
use tokio::time::{Instant, sleep};
use wcdn_types::{BlobId, Span};

use super::{CopyError, POLL_INTERVAL, files::ScratchFile};
use crate::{
    cache::fill::{Shared, error::FillError},
    config::Fetch,
    origin::{
        Need, Origin, Permit,
        attempt::{AttemptError, ByteRange, Download},
        speed::Speed,
    },
    overload::ShedReason,
};

/// Length of one range request. An aggregator sends nothing until it has read the whole range.
const RANGE_BYTES: u64 = 8 << 20;

const CONCURRENT_RANGES: usize = 4;

/// Attempts for one range. Giving up discards everything that the origin has sent.
const RANGE_ATTEMPTS: u32 = 3;

/// Bytes that are collected for one write.
const WRITE_BYTES: usize = 256 << 10;

impl Shared {
    /// Returns the blob's length according to one origin.
    pub(super) async fn reported_length(
        &self,
        id: &BlobId,
        permit: Permit,
    ) -> Result<u64, AttemptError> {
        let first_byte = Some(ByteRange { range: 0..=0, total: None });
        let total =
            Download::open_part(permit, id, first_byte, self.pool.fetch(), None).await?.total();
        if total > self.limits.encodable {
            return Err(AttemptError::ImpossibleLength(total));
        }
        Ok(total)
    }

    pub(super) async fn download_copy(
        &self,
        id: &BlobId,
        origin: &Arc<Origin>,
        file: &ScratchFile,
    ) -> Result<(), CopyError> {
        let total = file.blob_length();
        // Any other origin reads the whole blob for each range.
        let step = if origin.aggregator().has_byte_range() { RANGE_BYTES } else { total.max(1) };
        let starts = stream::iter((0..total.div_ceil(step)).map(move |n| Ok(n * step)));
        let download = |start: u64| async move {
            let mut attempts = 1;
            loop {
                match self.download_range(id, origin, start..total.min(start + step), file).await {
                    Err(CopyError::Origin(_)) if attempts < RANGE_ATTEMPTS => attempts += 1,
                    result => return result,
                }
            }
        };
        starts.try_for_each_concurrent(CONCURRENT_RANGES, download).await
    }

    async fn download_range(
        &self,
        id: &BlobId,
        origin: &Arc<Origin>,
        range: Range<u64>,
        file: &ScratchFile,
    ) -> Result<(), CopyError> {
        let total = file.blob_length();
        let permit = self.wait_for_permit(origin).await?;
        let permit = permit.bypassing_cached_404(self.cache.is_recently_certified(id));
        let part = ByteRange { range: range.start..=range.end - 1, total: Some(total) };
        let part = (range != (0..total)).then_some(part);
        let timeouts = self.timeouts_for(range.end - range.start);
        let mut download = Download::open_part(permit, id, part, &timeouts, None).await?;
        if download.total() != total {
            return Err(AttemptError::OtherLength { says: download.total(), began: total }.into());
        }
        let mut offset = range.start;
        let mut buffer = BytesMut::new();
        while let Some(bytes) = download.next().await? {
            self.metrics.origin.bytes.inc_by(bytes.len() as u64);
            buffer.extend_from_slice(&bytes);
            if buffer.len() >= WRITE_BYTES {
                offset = file.write(offset, buffer.split().freeze()).await?;
            }
        }
        file.write(offset, buffer.freeze()).await?;
        Ok(())
    }

    /// Returns timeouts that let an origin read `length` bytes before it responds, however long viewers wait.
    fn timeouts_for(&self, length: u64) -> Fetch {
        let fetch = self.pool.fetch();
        let head = fetch.head_timeout.duration() + Speed::ASSUMED.transfer_time(length);
        let millis = u64::try_from(head.as_millis()).unwrap_or(u64::MAX);
        Fetch { head_timeout: Span::millis(millis), ..fetch.clone() }
    }

    async fn wait_for_permit(&self, origin: &Arc<Origin>) -> Result<Permit, CopyError> {
        let deadline = Instant::now() + self.pool.fetch().first_byte_timeout.duration();
        while Instant::now() < deadline {
            if let Ok(permit) = origin.acquire(Need::Part) {
                return Ok(permit);
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(CopyError::Local(FillError::Shed(ShedReason::Fills)))
    }
}
