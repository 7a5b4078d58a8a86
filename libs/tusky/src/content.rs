//! File downloads from Tusky.

use bytes::Bytes;
use http::{HeaderMap, HeaderName, Response, header};
use http_body_util::BodyExt as _;
use wcdn_walrus::{Body, Unanswered};

use crate::TuskyError;

/// A response whose body is still to be read.
#[derive(Debug)]
pub struct Content {
    /// Content length in bytes, if the response states it.
    pub length: Option<u64>,
    /// Headers needed for decryption, unchanged: `Encrypted-Aes-Key`, `Encrypted-Vault-Keys` and `Chunk-Size`. Empty if
    /// the file is not encrypted.
    pub sealing: HeaderMap,
    body: Body,
}

/// Response headers of files that Tusky's clients encrypted.
const ENCRYPTION_HEADERS: [HeaderName; 3] = [
    HeaderName::from_static("encrypted-aes-key"),
    HeaderName::from_static("encrypted-vault-keys"),
    HeaderName::from_static("chunk-size"),
];

impl Content {
    pub(crate) fn from_response(response: Response<Body>) -> Self {
        let (head, body) = response.into_parts();
        let text = |name: HeaderName| head.headers.get(name)?.to_str().ok();
        let length = text(header::CONTENT_LENGTH).and_then(|length| length.parse().ok());
        let sealing = ENCRYPTION_HEADERS.into_iter().filter_map(|name| {
            let value = head.headers.get(&name)?.clone();
            Some((name, value))
        });
        Self { length, sealing: sealing.collect(), body }
    }

    /// Returns the next chunk, or `None` at the end of the body.
    ///
    /// # Errors
    /// [`TuskyError::Connect`] if the connection drops.
    ///
    /// # Cancel safety
    /// Cancel safe: no data is lost.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, TuskyError> {
        while let Some(frame) = self.body.frame().await {
            let broken = |cause| TuskyError::Connect { cause: Unanswered::Broken(cause) };
            if let Ok(data) = frame.map_err(broken)?.into_data() {
                return Ok(Some(data));
            }
        }
        Ok(None)
    }
}
