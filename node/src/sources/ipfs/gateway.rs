//! Requests to one IPFS gateway, with the configured timeouts.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use http::{HeaderMap, HeaderValue, Request, Response, StatusCode, header};
use http_body_util::{BodyExt as _, Full};
use tokio::time::{Instant, timeout};
use wcdn_types::BlobId;
use wcdn_walrus::{AggregatorError, Body, BodyError, HttpClient, InvalidAnswer};

use crate::{
    config::Fetch,
    origin::{
        Origin, Permit,
        attempt::{AttemptError, in_time},
        min_rate::MinRate,
    },
};

/// A gateway response whose headers have arrived. Holds its permit until dropped.
#[derive(Debug)]
pub(super) struct GatewayResponse {
    permit: Permit,
    body: Body,
    /// The `Content-Length`, if present.
    length: Option<u64>,
    received: u64,
    idle_timeout: Duration,
    min_rate: MinRate,
}

/// Media type of a single block.
pub(super) const RAW_MEDIA_TYPE: &str = "application/vnd.ipld.raw";

/// Media type of a CAR stream with blocks in read order, including duplicates.
pub(super) const CAR_MEDIA_TYPE: &str = "application/vnd.ipld.car; version=1; order=dfs; dups=y";

impl GatewayResponse {
    /// Requests `path` with `accept` as the accepted media type. The query must name the format too: older gateways read
    /// it there, and intermediate caches key on it.
    ///
    /// # Errors
    /// The gateway's error, [`InvalidAnswer::Page`] for the wrong media type, or a timeout.
    pub(super) async fn open(
        http: &HttpClient,
        permit: Permit,
        path: &str,
        accept: &'static str,
        fetch: &Fetch,
    ) -> Result<Self, AttemptError> {
        let mut request = Request::new(Full::<Bytes>::default());
        *request.uri_mut() = permit.origin().url().join(path);
        request.headers_mut().insert(header::ACCEPT, HeaderValue::from_static(accept));
        let started_at = Instant::now();
        let response = in_time(&permit, fetch, send_request(http, request, accept)).await?;
        let length = response.headers().get(header::CONTENT_LENGTH);
        let length = length.and_then(|length| length.to_str().ok()?.parse().ok());
        // A gateway streams, so the time to its head does not depend on the length.
        permit.origin().began(length.unwrap_or_default(), 0, started_at.elapsed());
        let (idle_timeout, min_rate) = (fetch.idle_timeout.duration(), MinRate::new(fetch));
        Ok(Self { permit, body: response.into_body(), length, received: 0, idle_timeout, min_rate })
    }

    /// Returns the responding gateway.
    pub(super) fn origin(&self) -> &Arc<Origin> {
        self.permit.origin()
    }

    /// Lowers the idle timeout to `idle_timeout`, if that is less than `fetch.idle_timeout`.
    pub(super) fn limit_idle_timeout(&mut self, idle_timeout: Duration) {
        self.idle_timeout = self.idle_timeout.min(idle_timeout);
    }

    /// Returns the announced length, or `max_bytes` if none was announced.
    ///
    /// # Errors
    /// If the announced length exceeds `max_bytes`.
    pub(super) fn checked_content_length(&self, max_bytes: usize) -> Result<usize, AttemptError> {
        let Some(length) = self.length else { return Ok(max_bytes) };
        let length = usize::try_from(length).ok().filter(|length| *length <= max_bytes);
        length.ok_or_else(|| BodyError::Long { length: max_bytes as u64 }.into())
    }

    /// Returns the next chunk, or `None` at the end.
    ///
    /// # Errors
    /// If the body stalls, falls below the minimum rate, or is cut off.
    pub(super) async fn next_chunk(&mut self) -> Result<Option<Bytes>, AttemptError> {
        loop {
            let frame = timeout(self.idle_timeout, self.body.frame()).await;
            let Some(frame) = frame.map_err(|_| AttemptError::Stalled(self.idle_timeout))? else {
                return Ok(None);
            };
            let received = self.received;
            let length = self.length.unwrap_or(received);
            let frame = frame.map_err(|cause| BodyError::Broken { received, length, cause })?;
            let Ok(bytes) = frame.into_data() else { continue };
            self.received += bytes.len() as u64;
            self.permit.origin().received(bytes.len());
            self.min_rate.count(bytes.len(), Instant::now())?;
            return Ok(Some(bytes));
        }
    }

    /// Reads the whole body, adding each chunk's length to `bytes_received`.
    ///
    /// # Errors
    /// The same as [`Self::next_chunk`], or if the body exceeds `max_bytes` bytes.
    pub(super) async fn read_to_end(
        mut self,
        max_bytes: usize,
        bytes_received: &AtomicUsize,
    ) -> Result<Bytes, AttemptError> {
        let mut buffer = BytesMut::with_capacity(if self.length.is_some() { max_bytes } else { 0 });
        while let Some(bytes) = self.next_chunk().await? {
            bytes_received.fetch_add(bytes.len(), Relaxed);
            if buffer.len() + bytes.len() > max_bytes {
                return Err(BodyError::Long { length: max_bytes as u64 }.into());
            }
            buffer.extend_from_slice(&bytes);
        }
        Ok(buffer.freeze())
    }
}

async fn send_request(
    http: &HttpClient,
    request: Request<Full<Bytes>>,
    accept: &str,
) -> Result<Response<Body>, AggregatorError> {
    let response = http.send(request).await;
    let response = response.map_err(|cause| AggregatorError::Connect { cause })?;
    match response.status() {
        StatusCode::OK if has_media_type(accept, response.headers()) => Ok(response),
        StatusCode::OK => Err(InvalidAnswer::Page.into()),
        status => Err(status_error(status, response.headers())),
    }
}

/// Returns whether a response has the requested media type. A raw block is verified by its hash, so any type except
/// HTML is accepted. A CAR stream must be labelled as one.
fn has_media_type(accept: &str, headers: &HeaderMap) -> bool {
    let media = headers.get(header::CONTENT_TYPE).map_or(&b""[..], HeaderValue::as_bytes);
    match accept {
        RAW_MEDIA_TYPE => !media.starts_with(b"text/html"),
        _ => media.starts_with(b"application/vnd.ipld.car"),
    }
}

/// Converts an unsuccessful status into an error.
fn status_error(status: StatusCode, headers: &HeaderMap) -> AggregatorError {
    match status.as_u16() {
        404 => AggregatorError::BlobNotFound,
        // The gateway's denylist, or a legal block.
        410 | 451 => AggregatorError::Blocked,
        _ => AggregatorError::from_parts(status, headers, ""),
    }
}

/// Records a gateway's failure for content `id`. Returns `true` if the content may be the cause, in which case the
/// failure counts only if another gateway serves it.
pub(super) fn record_failure(origin: &Origin, id: &BlobId, error: &AttemptError) -> bool {
    match error {
        AttemptError::Lied => origin.lied(id),
        error if may_be_caused_by_content(error) => {
            origin.failed_with_blob(error);
            return true;
        }
        error => origin.failed(error),
    }
    false
}

/// Returns whether the content, rather than the gateway, may have caused the failure. A gateway that searches for
/// missing content fails late or times out.
fn may_be_caused_by_content(error: &AttemptError) -> bool {
    let is_gateway_error = |error: &AggregatorError| match error {
        AggregatorError::Gateway { status } => matches!(status.as_u16(), 502 | 504),
        _ => false,
    };
    match error {
        AttemptError::Silent(_) => true,
        // The block may match its CID and still exceed the block size limit.
        AttemptError::Broken(BodyError::Long { .. }) => true,
        AttemptError::Refused(refused) if is_gateway_error(refused) => true,
        error => error.may_be_about_blob(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(status: u16) -> AttemptError {
        status_error(StatusCode::from_u16(status).unwrap(), &HeaderMap::new()).into()
    }

    #[test]
    fn content_missing_everywhere_penalizes_no_gateway() {
        assert!(of(404).is_not_found());
        for status in [500, 502, 504] {
            assert!(may_be_caused_by_content(&of(status)), "{status}");
        }
        for status in [301, 400, 429, 503, 520] {
            assert!(!may_be_caused_by_content(&of(status)), "{status}");
        }
        assert!(of(429).is_busy() && of(503).is_busy());
    }

    #[test]
    fn raw_block_accepts_any_type_but_html_and_car_needs_its_own_type() {
        let called = |media: &'static str| {
            HeaderMap::from_iter([(header::CONTENT_TYPE, HeaderValue::from_static(media))])
        };
        assert!(
            has_media_type(RAW_MEDIA_TYPE, &HeaderMap::new())
                && has_media_type(RAW_MEDIA_TYPE, &called("application/octet-stream"))
        );
        assert!(!has_media_type(RAW_MEDIA_TYPE, &called("text/html; charset=utf-8")));
        assert!(has_media_type(
            CAR_MEDIA_TYPE,
            &called("application/vnd.ipld.car; version=1; order=unk")
        ));
        assert!(
            !has_media_type(CAR_MEDIA_TYPE, &called("image/png"))
                && !has_media_type(CAR_MEDIA_TYPE, &HeaderMap::new())
        );
    }
}
