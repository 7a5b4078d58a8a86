//! Reading part of a blob, and its length, from an aggregator that may be behind a cache.
//!
//! Most public aggregators are behind a caching proxy. The proxy removes the `Range` header, so the
//! aggregator reads the whole blob and the proxy returns all of it with status 200. The
//! `/byte-range` route (Walrus 1.38 and later) has the range in its URL and works through any cache.

use std::{
    ops::RangeInclusive,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use http::{HeaderMap, Response, StatusCode, header};
use tokio::time::{Instant, sleep};
use wcdn_types::{BlobId, QuiltPatchId};

use super::{
    Aggregator, AggregatorError, BlobResponse, InvalidAnswer, error::reason, etag,
    response::content_length,
};
use crate::http::{Body, error_text};

/// An aggregator's support for partial reads, as observed in its responses.
#[derive(Debug, Default)]
pub(super) struct RangeSupport {
    ignores_range: AtomicBool,
    honours_range: AtomicBool,
    route: Mutex<ByteRangeRouteState>,
}

/// Observed state of the `/byte-range` route.
#[derive(Debug, Default)]
struct ByteRangeRouteState {
    has_worked: bool,
    unusable_until: Option<Instant>,
    /// Until when responses without an `ETag` are trusted to be the requested part.
    confirmed_until: Option<Instant>,
}

/// Time until a missing `/byte-range` route is tried again. The operator may have upgraded.
const MISSING_ROUTE_RETRY_DELAY: Duration = Duration::from_secs(600);

/// Retry delay after a rejection by a route that has worked, which is probably a firewall's rate limit.
const REJECTION_RETRY_DELAY: Duration = Duration::from_secs(2);

/// Time after which a `Range` request is assumed to have become a read of a whole large blob. A cold
/// read of a small blob takes about 2.3 s on mainnet.
const SLOW_RANGE_THRESHOLD: Duration = Duration::from_secs(3);

/// An offset beyond the end of every blob. The largest has about 14 GB.
const OUT_OF_RANGE_OFFSET: u64 = 1 << 40;

impl Aggregator {
    /// Reads `range` of a blob in the cheapest way that the aggregator supports. `total` is the
    /// blob's length, if the caller knows it.
    ///
    /// If no partial read works, the response carries the whole blob, and
    /// [`BlobResponse::offset`] is 0 instead of the start of `range`.
    ///
    /// # Errors
    /// [`AggregatorError`].
    pub async fn blob_part(
        &self,
        id: &BlobId,
        range: RangeInclusive<u64>,
        total: Option<u64>,
    ) -> Result<BlobResponse, AggregatorError> {
        let total = match total {
            Some(total) => Some(total),
            None if self.ignores_range() => self.reported_length(id).await?,
            // A 206 has both the bytes and the length, so `Range` saves a request where it works.
            None => tokio::select! {
                response = self.fetch_range_or_whole_blob(id, &range) => return response,
                Ok(Some(total)) = async {
                    sleep(SLOW_RANGE_THRESHOLD).await;
                    self.reported_length(id).await
                } => {
                    self.ranges.observe_range_response(StatusCode::OK);
                    Some(total)
                }
            },
        };
        if let Some(total) = total.filter(|_| self.has_byte_range()) {
            match self.byte_range(id, range.clone(), total).await {
                Err(error) if error.is_byte_range_unusable() => {}
                response => return response,
            }
        }
        self.fetch_range_or_whole_blob(id, &range).await
    }

    /// Reads `range` of a blob of `total` bytes through `/v1/blobs/{id}/byte-range`, with no fallback.
    ///
    /// The response does not state the blob's length; [`BlobResponse::total`] returns `total`.
    ///
    /// # Errors
    /// [`AggregatorError`]. [`AggregatorError::is_byte_range_unusable`] is true if the aggregator
    /// or its proxy does not support the route.
    pub async fn byte_range(
        &self,
        id: &BlobId,
        range: RangeInclusive<u64>,
        total: u64,
    ) -> Result<BlobResponse, AggregatorError> {
        if range.is_empty() || *range.end() >= total {
            return Err(AggregatorError::RangeNotSatisfiable);
        }
        let (start, length) = (*range.start(), range.end() - range.start() + 1);
        let response = self.get_via_byte_range_route(id, start, length).await?;
        let status = response.status();
        let result = match status {
            StatusCode::OK => {
                match self.is_requested_part(response.headers(), id, start, length, total).await? {
                    true => BlobResponse::byte_range(response, start, length, total),
                    false => Err(InvalidAnswer::IgnoredRange.into()),
                }
            }
            _ => Err(AggregatorError::read(response).await),
        };
        match &result {
            Ok(_) => self.ranges.record_route_success(),
            // A proxy's size limit applies to this request only.
            Err(_) if status == StatusCode::PAYLOAD_TOO_LARGE => {}
            Err(error) => self.ranges.record_route_failure(error),
        }
        result
    }

    /// Checks that a 200 from `/byte-range` is not a proxy's error page, or another part from a cache whose
    /// key omits the query string.
    async fn is_requested_part(
        &self,
        headers: &HeaderMap,
        id: &BlobId,
        start: u64,
        length: u64,
        total: u64,
    ) -> Result<bool, AggregatorError> {
        if let Some(tagged) = parse_part_etag(headers, id) {
            return Ok(tagged == (start, length));
        }
        if content_length(headers) != Some(length) {
            return Ok(false);
        }
        let is_confirmed = self
            .ranges
            .lock_byte_range_route_state()
            .confirmed_until
            .is_some_and(|end| Instant::now() < end);
        if length == total || is_confirmed {
            return Ok(true);
        }
        // Once one byte has been read completely, such a cache returns it for an invalid range too.
        let first = self.get_via_byte_range_route(id, start, 1).await?;
        if first.status() != StatusCode::OK {
            return Err(AggregatorError::read(first).await);
        }
        error_text(first.into_body()).await;
        let invalid = self.get_via_byte_range_route(id, OUT_OF_RANGE_OFFSET, 1).await?;
        match invalid.status() {
            StatusCode::OK => Ok(false),
            StatusCode::BAD_REQUEST | StatusCode::RANGE_NOT_SATISFIABLE => {
                self.ranges.lock_byte_range_route_state().confirmed_until =
                    Some(Instant::now() + MISSING_ROUTE_RETRY_DELAY);
                Ok(true)
            }
            _ => Err(AggregatorError::read(invalid).await),
        }
    }

    /// Reads `range` of a blob with a `Range` header, with no fallback. The range must end within
    /// the blob.
    ///
    /// # Errors
    /// [`AggregatorError`]; [`InvalidAnswer::IgnoredRange`] if the response carries the whole blob.
    pub async fn blob_range(
        &self,
        id: &BlobId,
        range: RangeInclusive<u64>,
    ) -> Result<BlobResponse, AggregatorError> {
        let response = self.get_with_range_header(id, &range).await?;
        match response.status() {
            StatusCode::PARTIAL_CONTENT => BlobResponse::part(response, &range),
            StatusCode::OK => Err(InvalidAnswer::IgnoredRange.into()),
            _ => Err(AggregatorError::read(response).await),
        }
    }

    /// Reads `range` of a file in a quilt. The range must end within the file.
    ///
    /// WCDN edges support ranges on this route. Other servers may return the whole file, and
    /// [`BlobResponse::offset`] is then 0.
    ///
    /// # Errors
    /// [`AggregatorError`].
    pub async fn file_part(
        &self,
        id: &QuiltPatchId,
        range: RangeInclusive<u64>,
    ) -> Result<BlobResponse, AggregatorError> {
        let response = self.get(&format!("/v1/blobs/by-quilt-patch-id/{id}"), Some(&range)).await?;
        match response.status() {
            StatusCode::PARTIAL_CONTENT => BlobResponse::part(response, &range),
            StatusCode::OK => BlobResponse::whole(response),
            _ => Err(AggregatorError::read(response).await),
        }
    }

    /// Returns the length of a blob, if possible without making the aggregator read the blob.
    ///
    /// # Errors
    /// [`AggregatorError`].
    pub async fn blob_length(&self, id: &BlobId) -> Result<u64, AggregatorError> {
        if let Some(length) = self.reported_length(id).await? {
            return Ok(length);
        }
        match self.fetch_range_or_whole_blob(id, &(0..=0)).await {
            // An empty blob has no first byte.
            Err(AggregatorError::RangeNotSatisfiable) => Ok(self.blob(id).await?.total()),
            response => Ok(response?.total()),
        }
    }

    /// Reads the first byte of a blob, as a health check. If the response carries the whole blob,
    /// its body is not read.
    ///
    /// # Errors
    /// [`AggregatorError`]; [`InvalidAnswer::Page`] if the response is an HTML page.
    pub async fn first_byte(&self, id: &BlobId) -> Result<(), AggregatorError> {
        // The length is not needed here: any blob that has a first byte is at least one byte long.
        let mut part = match self.byte_range(id, 0..=0, 1).await {
            Err(error) if error.is_byte_range_unusable() => {
                let response = self.get_with_range_header(id, &(0..=0)).await?;
                let media = response.headers().get(header::CONTENT_TYPE);
                if media.is_some_and(|media| media.as_bytes().starts_with(b"text/html")) {
                    return Err(InvalidAnswer::Page.into());
                }
                match response.status() {
                    StatusCode::OK => return BlobResponse::whole(response).map(drop),
                    StatusCode::PARTIAL_CONTENT => BlobResponse::part(response, &(0..=0))?,
                    _ => return Err(AggregatorError::read(response).await),
                }
            }
            part => part?,
        };
        while part.chunk().await.map_err(|_| InvalidAnswer::Short)?.is_some() {}
        Ok(())
    }

    /// Returns false if `/byte-range` was recently found to be unusable.
    pub fn has_byte_range(&self) -> bool {
        self.ranges
            .lock_byte_range_route_state()
            .unusable_until
            .is_none_or(|end| Instant::now() >= end)
    }

    /// Returns true if the last `Range` request got a partial response.
    pub fn honours_range(&self) -> bool {
        self.ranges.honours_range.load(Relaxed)
    }

    /// Returns true if the last `Range` request appeared to cause a read of the whole blob.
    pub fn ignores_range(&self) -> bool {
        self.ranges.ignores_range.load(Relaxed)
    }

    /// Requests a byte beyond the end of the blob. The aggregator rejects that after reading only
    /// the blob's status and metadata, and its error message ends with the length.
    ///
    /// Returns `None` if the route is missing or the message has another format.
    ///
    /// # Errors
    /// [`AggregatorError`].
    pub async fn reported_length(&self, id: &BlobId) -> Result<Option<u64>, AggregatorError> {
        if !self.has_byte_range() {
            return Ok(None);
        }
        let response = self.get_via_byte_range_route(id, OUT_OF_RANGE_OFFSET, 1).await?;
        if response.status() == StatusCode::BAD_REQUEST {
            let (_, message) = reason(&error_text(response.into_body()).await);
            return Ok(message
                .rsplit_once("blob size is ")
                .and_then(|(_, size)| size.parse().ok()));
        }
        let error = AggregatorError::read(response).await;
        self.ranges.record_route_failure(&error);
        if error.is_byte_range_unusable() { Ok(None) } else { Err(error) }
    }

    async fn fetch_range_or_whole_blob(
        &self,
        id: &BlobId,
        range: &RangeInclusive<u64>,
    ) -> Result<BlobResponse, AggregatorError> {
        let response = self.get_with_range_header(id, range).await?;
        match response.status() {
            StatusCode::PARTIAL_CONTENT => BlobResponse::part(response, range),
            StatusCode::OK => match BlobResponse::whole(response)? {
                whole if *range.end() < whole.total() => Ok(whole),
                _ => Err(AggregatorError::RangeNotSatisfiable),
            },
            _ => Err(AggregatorError::read(response).await),
        }
    }

    async fn get_with_range_header(
        &self,
        id: &BlobId,
        range: &RangeInclusive<u64>,
    ) -> Result<Response<Body>, AggregatorError> {
        let response = self.get(&format!("/v1/blobs/{id}"), Some(range)).await?;
        self.ranges.observe_range_response(response.status());
        Ok(response)
    }

    async fn get_via_byte_range_route(
        &self,
        id: &BlobId,
        start: u64,
        length: u64,
    ) -> Result<Response<Body>, AggregatorError> {
        self.get(&format!("/v1/blobs/{id}/byte-range?start={start}&length={length}"), None).await
    }
}

impl RangeSupport {
    /// Records the status of a response to a request with a `Range` header.
    pub(super) fn observe_range_response(&self, status: StatusCode) {
        if status.is_success() {
            self.ignores_range.store(status == StatusCode::OK, Relaxed);
            self.honours_range.store(status == StatusCode::PARTIAL_CONTENT, Relaxed);
        }
    }

    fn lock_byte_range_route_state(&self) -> MutexGuard<'_, ByteRangeRouteState> {
        self.route.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn record_route_success(&self) {
        let mut route = self.lock_byte_range_route_state();
        (route.has_worked, route.unusable_until) = (true, None);
    }

    fn record_route_failure(&self, error: &AggregatorError) {
        if error.is_byte_range_unusable() {
            let mut route = self.lock_byte_range_route_state();
            let is_rejection = match error {
                AggregatorError::Unexpected { status } => status.is_client_error(),
                error => matches!(error, AggregatorError::BadRequest { .. }),
            };
            let delay = if is_rejection && route.has_worked {
                REJECTION_RETRY_DELAY
            } else {
                MISSING_ROUTE_RETRY_DELAY
            };
            route.unusable_until = Some(Instant::now() + delay);
        }
    }
}

/// Returns the start and length in the `ETag` of a part, which Walrus sets to `{id}-{start}-{length}`.
fn parse_part_etag(headers: &HeaderMap, id: &BlobId) -> Option<(u64, u64)> {
    let mut numbers = etag(headers)?.strip_prefix(&format!("{id}-"))?.split('-');
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

#[cfg(test)]
mod tests;
