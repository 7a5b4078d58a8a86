//! A blob, or a part of one, as it arrives from an aggregator.

use std::ops::{Range, RangeInclusive};

use bytes::Bytes;
use http::{HeaderMap, Response, header};
use http_body_util::BodyExt;

use super::{AggregatorError, BodyError, InvalidAnswer};
use crate::http::Body;

/// A response whose head made sense, and whose body is still to be read.
#[derive(Debug)]
pub struct BlobResponse {
    total: u64,
    offset: u64,
    length: u64,
    received: u64,
    is_immutable: bool,
    body: Body,
}

impl BlobResponse {
    pub(super) fn whole(response: Response<Body>) -> Result<Self, AggregatorError> {
        let length = content_length(response.headers()).ok_or(InvalidAnswer::LengthUnknown)?;
        Ok(Self::new(response, 0, length, length))
    }

    pub(super) fn part(
        response: Response<Body>,
        asked: &RangeInclusive<u64>,
    ) -> Result<Self, AggregatorError> {
        let text = response.headers().get(header::CONTENT_RANGE);
        let text = text.and_then(|value| value.to_str().ok()).unwrap_or_default();
        let other = || InvalidAnswer::ContentRange(text.chars().take(80).collect());
        let (range, total) = content_range(text).ok_or_else(other)?;
        if range.start != *asked.start() || range.end != asked.end().saturating_add(1) {
            return Err(other().into());
        }
        let length = range.end - range.start;
        if content_length(response.headers()).is_some_and(|said| said != length) {
            return Err(InvalidAnswer::Contradiction.into());
        }
        Ok(Self::new(response, range.start, length, total))
    }

    /// Wraps a response of `/byte-range`, which states neither its position nor the blob's length.
    pub(super) fn byte_range(
        response: Response<Body>,
        offset: u64,
        length: u64,
        total: u64,
    ) -> Result<Self, AggregatorError> {
        if content_length(response.headers()).is_some_and(|stated| stated != length) {
            return Err(InvalidAnswer::IgnoredRange.into());
        }
        Ok(Self::new(response, offset, length, total))
    }

    fn new(response: Response<Body>, offset: u64, length: u64, total: u64) -> Self {
        let cache_control = response.headers().get(header::CACHE_CONTROL);
        let directives = cache_control.and_then(|value| value.to_str().ok()).unwrap_or_default();
        let is_immutable = directives.split(',').any(|directive| directive.trim() == "immutable");
        Self { total, offset, length, received: 0, is_immutable, body: response.into_body() }
    }

    /// Returns whether `Cache-Control` has `immutable`. A WCDN edge sends that only with content that it verifies.
    pub fn is_immutable(&self) -> bool {
        self.is_immutable
    }

    /// Returns the position in the blob of the body's first byte.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Returns the length of the body.
    pub fn body_length(&self) -> u64 {
        self.length
    }

    /// Bytes of the whole blob, as the aggregator says.
    pub fn total(&self) -> u64 {
        self.total
    }

    /// The next piece of the body; `None` once all of it has come.
    ///
    /// # Errors
    /// [`BodyError`] when the body ends early or runs over.
    ///
    /// # Cancel safety
    /// Cancel safe: no byte is lost.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, BodyError> {
        let Self { length, .. } = *self;
        while let Some(frame) = self.body.frame().await {
            let received = self.received;
            let frame = frame.map_err(|cause| BodyError::Broken { received, length, cause })?;
            let Ok(data) = frame.into_data() else {
                continue;
            };
            self.received = self.received.saturating_add(data.len() as u64);
            if self.received > length {
                return Err(BodyError::Long { length });
            }
            return Ok(Some(data));
        }
        match self.received == length {
            true => Ok(None),
            false => Err(BodyError::Short { received: self.received, length }),
        }
    }
}

pub(super) fn content_length(headers: &HeaderMap) -> Option<u64> {
    let text = headers.get(header::CONTENT_LENGTH)?.to_str().ok()?;
    text.bytes().all(|byte| byte.is_ascii_digit()).then(|| text.parse().ok())?
}

/// The range, and the total, of a `Content-Range`: `bytes A-B/total`, with A ≤ B < total.
pub fn content_range(text: &str) -> Option<(Range<u64>, u64)> {
    let (range, total) = text.strip_prefix("bytes ")?.split_once('/')?;
    let (first, last) = range.split_once('-')?;
    let number = |text: &str| -> Option<u64> {
        text.bytes().all(|byte| byte.is_ascii_digit()).then(|| text.parse().ok())?
    };
    let (first, last, total) = (number(first)?, number(last)?, number(total)?);
    (first <= last && last < total).then_some((first..last + 1, total))
}
