//! One try at one origin, with its deadlines.

use std::{
    ops::{Range, RangeInclusive},
    pin::pin,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use tokio::time::{Instant, timeout};
use wcdn_types::{BlobId, QuiltPatchId};
use wcdn_walrus::{AggregatorError, BlobResponse, BodyError, InvalidAnswer};

use super::{
    Origin, Permit,
    min_rate::{MinRate, Trickle},
    outlier_detection::Verdict,
    speed::{SAMPLE_BYTES, Speed},
};
use crate::{config::Fetch, origin::metrics::Outcome, storage_nodes::PendingHashes};

/// Why a try at an origin gave no (further) bytes.
#[derive(Debug, thiserror::Error)]
pub enum AttemptError {
    /// It answered something else than the blob, or could not be reached.
    #[error(transparent)]
    Refused(#[from] AggregatorError),
    /// It did not begin to answer.
    #[error("the origin did not respond within {0:?}")]
    Silent(Duration),
    /// It stopped sending.
    #[error("the origin stalled for {0:?}")]
    Stalled(Duration),
    /// It sends, but hardly.
    #[error(transparent)]
    Trickling(#[from] Trickle),
    /// The body broke off.
    #[error(transparent)]
    Broken(#[from] BodyError),
    /// It says that the blob has another length than the bytes so far came with.
    #[error(
        "the origin reported a blob size of {says} bytes, but the size reported at the start of the transfer \
         was {began} bytes"
    )]
    OtherLength {
        /// The length said now.
        says: u64,
        /// The length said first.
        began: u64,
    },
    /// It says a length that no blob of this network can have.
    #[error("the origin reported a blob size of {0} bytes, which exceeds the Walrus maximum")]
    ImpossibleLength(u64),
    /// Its bytes are not the blob.
    #[error("the origin sent data that does not match the blob ID")]
    Lied,
}

impl AttemptError {
    /// What it says about the origin.
    pub fn verdict(&self) -> Verdict {
        match self {
            _ if self.is_busy() => Verdict::Busy(self.retry_after()),
            _ if self.is_timeout() => Verdict::Outage,
            Self::Refused(error) if error.is_outage() => Verdict::Outage,
            Self::Refused(error) if !error.is_fault_of_origin() => Verdict::Answered,
            Self::Lied => Verdict::Lie,
            _ => Verdict::Fault,
        }
    }

    /// Whether it says that there is no such thing.
    pub fn is_not_found(&self) -> bool {
        matches!(self, Self::Refused(refused) if refused.is_not_found())
    }

    /// Whether it refuses the blob as too large.
    pub fn is_too_large(&self) -> bool {
        matches!(self, Self::Refused(AggregatorError::TooLarge))
    }

    /// Whether an origin that was to go on where another broke off contradicts that other, or
    /// cannot go on in the middle: it may still give the whole.
    pub fn contradicts_beginning(&self) -> bool {
        matches!(
            self,
            Self::OtherLength { .. }
                | Self::Refused(
                    AggregatorError::RangeNotSatisfiable
                        | AggregatorError::Invalid(
                            InvalidAnswer::IgnoredRange | InvalidAnswer::ContentRange(_)
                        )
                )
        )
    }

    /// Whether it may be the blob that is at fault: its slivers contradict each other, or too few are to be had.
    pub fn may_be_about_blob(&self) -> bool {
        matches!(
            self,
            Self::Refused(AggregatorError::Internal { .. } | AggregatorError::BlobUnavailable)
        )
    }

    /// When the origin wishes to be asked again.
    pub fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::Refused(error) => error.retry_after(),
            _ => None,
        }
    }

    /// Whether waiting, rather than an answer, ended the try.
    pub fn is_timeout(&self) -> bool {
        matches!(self, Self::Silent(_) | Self::Stalled(_) | Self::Trickling(_))
    }

    /// Whether the origin is there but has no room for us now.
    pub fn is_busy(&self) -> bool {
        matches!(
            self,
            Self::Refused(
                AggregatorError::TooManyRequests { .. }
                    | AggregatorError::Unavailable { .. }
                    | AggregatorError::BlobUnavailable
            )
        )
    }

    /// The label to count it under.
    pub fn outcome(&self) -> Outcome {
        match self {
            _ if self.is_not_found() => Outcome::NotFound,
            Self::Refused(error) if error.is_outage() => Outcome::Unreachable,
            _ if self.is_busy() => Outcome::Busy,
            Self::Refused(_) => Outcome::Refused,
            _ if self.is_timeout() => Outcome::TimedOut,
            Self::Broken(_) | Self::OtherLength { .. } | Self::ImpossibleLength(_) => {
                Outcome::Broken
            }
            _ => Outcome::Lied,
        }
    }
}

/// The bytes of a blob to request.
#[derive(Debug, Clone)]
pub(crate) struct ByteRange {
    pub(crate) range: RangeInclusive<u64>,
    /// The length of the whole blob, if known.
    pub(crate) total: Option<u64>,
}

/// A response being read, under the deadlines of [`Fetch`].
#[derive(Debug)]
pub struct Download {
    response: BlobResponse,
    permit: Permit,
    idle: Duration,
    meter: MinRate,
    /// The requested bytes, relative to the unread rest of the body. Set only if the origin sends the
    /// whole blob instead of a part.
    window: Option<Range<u64>>,
    /// Start time and bytes of the current rate sample.
    sample: (Instant, u64),
}

impl Download {
    /// Asks for a blob, or for `range` of it. The permit is held until the body has ended.
    ///
    /// # Errors
    /// Those of the origin's answer, and [`AttemptError::Silent`] when there is none in time.
    pub async fn open(
        permit: Permit,
        id: &BlobId,
        range: Option<RangeInclusive<u64>>,
        fetch: &Fetch,
    ) -> Result<Self, AttemptError> {
        Self::open_proved(permit, id, range, fetch, None).await
    }

    /// The same for a blob whose hashes are asked for: they tell how long it is, and so how long a head may take.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub async fn open_proved(
        permit: Permit,
        id: &BlobId,
        range: Option<RangeInclusive<u64>>,
        fetch: &Fetch,
        hashes: Option<PendingHashes>,
    ) -> Result<Self, AttemptError> {
        let part = range.map(|range| ByteRange { range, total: None });
        Self::open_part(permit, id, part, fetch, hashes).await
    }

    /// Requests `part` of a blob, or the whole blob if that is `None`.
    pub(crate) async fn open_part(
        permit: Permit,
        id: &BlobId,
        part: Option<ByteRange>,
        fetch: &Fetch,
        hashes: Option<PendingHashes>,
    ) -> Result<Self, AttemptError> {
        let aggregator = permit.aggregator();
        let asked = Instant::now();
        let proved = || hashes.as_ref()?.now().map(|hashes| hashes.length());
        let (response, window) = match part {
            None => (in_time_for(&permit, fetch, proved, pin!(aggregator.blob(id))).await?, None),
            Some(ByteRange { range, total }) => {
                let window = *range.start()..range.end().saturating_add(1);
                let length = window.end.saturating_sub(window.start);
                let to_read = || match aggregator.has_byte_range() {
                    true => Some(length),
                    false => total.or_else(proved),
                };
                // Boxed because most requests are for whole blobs, and this future is much larger.
                let request = Box::pin(aggregator.blob_part(id, range, total));
                let response = in_time_for(&permit, fetch, to_read, request).await?;
                let is_whole = response.body_length() > length;
                (response, is_whole.then_some(window))
            }
        };
        Ok(Self { window, ..Self::new(response, permit, asked, fetch) })
    }

    /// Requests `range` of a blob of `total` bytes through `/byte-range` only. Unlike
    /// [`Self::open_part`], this never makes the origin read the whole blob.
    pub(crate) async fn open_byte_range(
        permit: Permit,
        id: &BlobId,
        range: Range<u64>,
        total: u64,
        fetch: &Fetch,
    ) -> Result<Self, AttemptError> {
        let (asked, length) = (Instant::now(), range.end - range.start);
        let request = permit.aggregator().byte_range(id, range.start..=range.end - 1, total);
        let response = in_time_for(&permit, fetch, || Some(length), pin!(request)).await?;
        Ok(Self::new(response, permit, asked, fetch))
    }

    fn new(response: BlobResponse, permit: Permit, asked: Instant, fetch: &Fetch) -> Self {
        permit.origin().began(response.total(), response.body_length(), asked.elapsed());
        let (idle, meter) = (fetch.idle_timeout.duration(), MinRate::new(fetch));
        let (length, now) = (response.body_length(), Instant::now());
        let reading = permit.origin().record.lock().speed.record_head(length, now - asked);
        Self { response, permit, idle, meter, window: None, sample: (now - reading, 0) }
    }

    /// Asks for a file of a quilt, which has `most` bytes at most. The permit is held until the body has ended.
    ///
    /// # Errors
    /// As of [`Self::open`].
    pub async fn open_file(
        permit: Permit,
        id: &QuiltPatchId,
        most: u64,
        fetch: &Fetch,
    ) -> Result<Self, AttemptError> {
        let (aggregator, asked) = (permit.aggregator(), Instant::now());
        let response =
            in_time_for(&permit, fetch, || Some(most), pin!(aggregator.file(id))).await?;
        if response.total() > most {
            return Err(AttemptError::ImpossibleLength(response.total()));
        }
        Ok(Self::new(response, permit, asked, fetch))
    }

    /// Bytes of the whole blob, as this origin says.
    pub fn total(&self) -> u64 {
        self.response.total()
    }

    /// Who is asked.
    pub fn origin(&self) -> &Arc<Origin> {
        self.permit.origin()
    }

    /// Waits no longer than this for the next piece, if that is less than `fetch.idle_timeout`.
    pub fn hurry(&mut self, idle: Duration) {
        self.idle = self.idle.min(idle);
    }

    /// The next piece of the body; `None` at its proper end.
    ///
    /// # Errors
    /// When the body stalls, trickles or breaks off.
    ///
    /// # Cancel safety
    /// Cancel safe: no byte is lost.
    pub async fn next(&mut self) -> Result<Option<Bytes>, AttemptError> {
        while self.window.as_ref().is_none_or(|window| !window.is_empty()) {
            let Some(piece) = self.chunk().await? else { break };
            let Some(window) = &mut self.window else { return Ok(Some(piece)) };
            let clamp = |at: u64| usize::try_from(at).unwrap_or(usize::MAX).min(piece.len());
            let wanted = piece.slice(clamp(window.start)..clamp(window.end));
            let read = piece.len() as u64;
            *window = window.start.saturating_sub(read)..window.end.saturating_sub(read);
            if !wanted.is_empty() {
                return Ok(Some(wanted));
            }
        }
        Ok(None)
    }

    async fn chunk(&mut self) -> Result<Option<Bytes>, AttemptError> {
        let piece = timeout(self.idle, self.response.chunk())
            .await
            .map_err(|_| AttemptError::Stalled(self.idle))??;
        let bytes = piece.as_ref().map_or(0, Bytes::len);
        self.origin().received(bytes);
        let (now, (since, sampled)) = (Instant::now(), &mut self.sample);
        *sampled += bytes as u64;
        if *sampled >= SAMPLE_BYTES {
            self.permit.origin().record.lock().speed.record_transfer(*sampled, now - *since);
            self.sample = (now, 0);
        }
        self.meter.count(bytes, now)?;
        Ok(piece)
    }
}

/// Runs one request up to its response head under the head deadline.
///
/// # Errors
/// The request's own, and [`AttemptError::Silent`].
pub async fn in_time<T>(
    permit: &Permit,
    fetch: &Fetch,
    request: impl Future<Output = Result<T, AggregatorError>>,
) -> Result<T, AttemptError> {
    in_time_for(permit, fetch, || None, pin!(request)).await
}

/// How much longer one is waited for that reads a whole blob: it reads for others, too.
const LEEWAY: f64 = 1.5;

/// The same for a blob whose length may be known by the time the deadline ends: an aggregator sends no head
/// before it has read the whole blob.
async fn in_time_for<T>(
    permit: &Permit,
    fetch: &Fetch,
    length: impl Fn() -> Option<u64>,
    // Pinned by the caller, because pinning it here would store and copy the future twice.
    mut request: impl Future<Output = Result<T, AggregatorError>> + Unpin,
) -> Result<T, AttemptError> {
    let head = fetch.head_timeout.duration();
    if let Ok(answer) = timeout(head, &mut request).await {
        return Ok(answer?);
    }
    let read = length()
        .map_or(Duration::ZERO, |bytes| Speed::ASSUMED.transfer_time(bytes).mul_f64(LEEWAY));
    // Some of the time that a viewer waits is for the body.
    let most = fetch.first_byte_timeout.duration().mul_f64(0.9);
    let all = read.min(most).max(head);
    match timeout(all - head, request).await {
        Ok(answer) => Ok(answer?),
        Err(_) => {
            permit.origin().kept_waiting(all);
            Err(AttemptError::Silent(all))
        }
    }
}
