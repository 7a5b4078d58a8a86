//! The body of an S3 request, verified against its declared length and digests while it streams.

use std::{
    fmt,
    pin::Pin,
    sync::{Arc, OnceLock},
    task::{Context, Poll, ready},
};

use aws_lc_rs::digest;
use bytes::{Bytes, BytesMut};
use futures_util::{Stream, StreamExt as _, stream::BoxStream};
use md5::{Digest as _, Md5};
use parking_lot::Mutex;
use wcdn_store::s3::model::{ChecksumAlgorithm, ObjectChecksum};

use super::{
    checksum::ChecksumHasher,
    error::{S3Code, S3Error, S3Result},
};

/// A stream of a request's decoded bytes. If the length, a digest, a signature or a trailer is wrong, its last item is an
/// error, so nothing may be committed before it has ended. The first poll sends `100 Continue`.
pub struct Payload {
    /// The declared length. `None` for a form upload, and for `Transfer-Encoding: chunked` without a length.
    pub size: Option<u64>,
    /// The mutex is never locked. It makes the payload `Sync`, so that handlers can borrow a request across `.await`.
    stream: Mutex<BoxStream<'static, S3Result<Bytes>>>,
    expected: ExpectedDigests,
    received: u64,
    /// `None` once the stream has ended or failed.
    hashers: Option<Box<Hashers>>,
    digests: Option<PayloadDigests>,
}

/// The digests that a client declared for a body.
#[derive(Debug, Clone, Default)]
pub struct ExpectedDigests {
    /// From `Content-MD5`.
    pub md5: Option<[u8; 16]>,
    /// From `x-amz-content-sha256`.
    pub sha256: Option<[u8; 32]>,
    /// The checksum to compute.
    pub checksum_algorithm: Option<ChecksumAlgorithm>,
    /// Its expected value, if any. A value from a trailer is set just before the stream ends.
    pub checksum_value: Arc<OnceLock<String>>,
}

/// The digests of a complete, verified body.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PayloadDigests {
    pub md5: [u8; 16],
    pub checksum: Option<ObjectChecksum>,
}

struct Hashers {
    md5: Md5,
    sha256: Option<digest::Context>,
    checksum: Option<ChecksumHasher>,
}

#[wcdn_boxed::boxed]
impl Payload {
    pub fn new(
        stream: BoxStream<'static, S3Result<Bytes>>,
        size: Option<u64>,
        expected: ExpectedDigests,
    ) -> Self {
        let hashers = Some(Box::new(Hashers {
            md5: Md5::new(),
            sha256: expected.sha256.map(|_| digest::Context::new(&digest::SHA256)),
            checksum: expected.checksum_algorithm.map(ChecksumHasher::new),
        }));
        Self { size, stream: Mutex::new(stream), expected, received: 0, hashers, digests: None }
    }

    /// Returns the algorithm of the checksum that [`Self::digests`] will include.
    pub fn checksum_algorithm(&self) -> Option<ChecksumAlgorithm> {
        self.expected.checksum_algorithm
    }

    /// Computes a checksum with `algorithm`, unless the client chose one. Call this before the first poll.
    pub fn default_checksum(&mut self, algorithm: ChecksumAlgorithm) {
        debug_assert_eq!(self.received, 0, "the checksum would miss the start of the payload");
        if let (None, Some(hashers)) = (self.expected.checksum_algorithm, &mut self.hashers) {
            self.expected.checksum_algorithm = Some(algorithm);
            hashers.checksum = Some(ChecksumHasher::new(algorithm));
        }
    }

    /// Returns the digests of the body.
    ///
    /// # Panics
    /// Unless the stream has ended without an error.
    pub fn digests(&self) -> PayloadDigests {
        self.digests.clone().expect("the payload was read to its end without an error")
    }

    /// Reads and verifies the whole body.
    ///
    /// # Errors
    /// `MaxMessageLengthExceeded` if it is longer than `limit` bytes, and the errors of the stream.
    pub async fn read_all(mut self, limit: usize) -> S3Result<Bytes> {
        let too_long = || {
            S3Code::MaxMessageLengthExceeded
                .error(format!("the request body is larger than the limit of {limit} bytes"))
        };
        if self.size.is_some_and(|size| size > limit as u64) {
            return Err(too_long());
        }
        let mut body = BytesMut::new();
        while let Some(bytes) = self.next().await.transpose()? {
            if bytes.len() > limit - body.len() {
                return Err(too_long());
            }
            body.extend_from_slice(&bytes);
        }
        Ok(body.freeze())
    }

    fn verify(&self, hashers: Hashers) -> S3Result<PayloadDigests> {
        if let Some(size) = self.size.filter(|size| *size != self.received) {
            return Err(wrong_length(size, self.received));
        }
        if let (Some(expected), Some(sha256)) = (self.expected.sha256, hashers.sha256)
            && sha256.finish().as_ref() != expected
        {
            return Err(S3Code::XAmzContentSHA256Mismatch
                .error("the SHA-256 digest of the body does not match x-amz-content-sha256"));
        }
        let md5: [u8; 16] = hashers.md5.finalize().into();
        if self.expected.md5.is_some_and(|expected| expected != md5) {
            return Err(
                S3Code::BadDigest.error("the MD5 digest of the body does not match Content-MD5")
            );
        }
        let checksum = hashers.checksum.map(ChecksumHasher::finish);
        if let (Some(expected), Some(actual)) = (self.expected.checksum_value.get(), &checksum)
            && *expected != actual.value
        {
            let (header, value) = (actual.algorithm.header(), &actual.value);
            return Err(S3Code::BadDigest.error(format!(
                "the checksum of the body is {value}, which does not match {header}"
            )));
        }
        Ok(PayloadDigests { md5, checksum })
    }
}

impl Stream for Payload {
    type Item = S3Result<Bytes>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = self.get_mut();
        if this.hashers.is_none() {
            return Poll::Ready(None);
        }
        let next = ready!(this.stream.get_mut().poll_next_unpin(context));
        let Some(mut hashers) = this.hashers.take() else { return Poll::Ready(None) };
        let Some(bytes) = next.transpose()? else {
            this.digests = Some(this.verify(*hashers)?);
            return Poll::Ready(None);
        };
        this.received += bytes.len() as u64;
        if let Some(size) = this.size.filter(|size| *size < this.received) {
            return Poll::Ready(Some(Err(wrong_length(size, this.received))));
        }
        hashers.md5.update(&bytes);
        if let Some(sha256) = &mut hashers.sha256 {
            sha256.update(&bytes);
        }
        if let Some(checksum) = &mut hashers.checksum {
            checksum.update(&bytes);
        }
        this.hashers = Some(hashers);
        Poll::Ready(Some(Ok(bytes)))
    }
}

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Payload").field("size", &self.size).finish_non_exhaustive()
    }
}

fn wrong_length(declared: u64, received: u64) -> S3Error {
    S3Code::IncompleteBody
        .error(format!("the request declares a body of {declared} bytes, but sent {received}"))
}
