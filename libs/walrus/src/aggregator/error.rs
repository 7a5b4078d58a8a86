//! Every answer of an aggregator that is not the blob.

use std::time::{Duration, SystemTime};

use http::{HeaderMap, Response, StatusCode};
use serde::Deserialize;
use wcdn_types::parse_retry_after;

use crate::{
    http::{
        Body,
        dns::Unresolved,
        error_text,
        outage::{Outage, Unanswered},
    },
    quilt::QuiltError,
};

/// Why an aggregator did not answer with the blob. Statuses and reasons as of version 1.56.
#[derive(Debug, thiserror::Error)]
pub enum AggregatorError {
    /// No connection, or it broke before a head came.
    #[error("the origin cannot be reached")]
    Connect {
        /// What happened.
        #[source]
        cause: Unanswered,
    },
    /// Nobody says where it is.
    #[error(transparent)]
    Unresolved(#[from] Unresolved),
    /// 400: it does not understand the request.
    #[error("the origin rejected the request: {message}")]
    BadRequest {
        /// Its words.
        message: String,
    },
    /// 403 `BLOB_TOO_LARGE`: larger than this one serves; another may.
    #[error("the origin rejected the blob as too large")]
    TooLarge,
    /// 404 `BLOB_NOT_FOUND`: not certified, expired, deleted, or not yet seen.
    #[error("the origin did not find the blob")]
    BlobNotFound,
    /// 404 `QUILT_PATCH_NOT_FOUND`: the quilt has no such file.
    #[error("the origin did not find the file in the quilt (a Walrus bundle of small files)")]
    PatchNotFound,
    /// 404 `OBJECT_ID_RESOLUTION_FAILED`: no such Sui object.
    #[error("the origin did not find the Sui object")]
    ObjectNotFound,
    /// 404 `NOT_A_QUILT`, which only a WCDN edge returns: the blob has no valid quilt index.
    #[error("the origin reported that the blob is not a quilt")]
    NotAQuilt,
    /// 404 without a reason: the path is unknown, so this is no aggregator, or an old one.
    #[error(
        "the origin does not recognize the API path; check that the origin's URL points to a Walrus aggregator"
    )]
    UnknownPath,
    /// 416, or 400 `INVALID_BYTE_RANGE` from `/byte-range`: the range is outside the blob.
    #[error("the origin reported that the requested byte range is outside the blob")]
    RangeNotSatisfiable,
    /// 429: shedding load.
    #[error("the origin is rate limiting requests")]
    TooManyRequests {
        /// When to come back, if it says so.
        retry_after: Option<Duration>,
    },
    /// 451: withheld for legal reasons.
    #[error("the origin blocks the blob for legal reasons")]
    Blocked,
    /// 500: an error of its own; also blobs that were encoded inconsistently.
    #[error("the origin returned an internal error ({reason})")]
    Internal {
        /// Its word for it.
        reason: String,
    },
    /// 503 without a reason: it, or a proxy before it, has no room.
    #[error("the origin is overloaded or unavailable")]
    Unavailable {
        /// When to come back, if it says so.
        retry_after: Option<Duration>,
    },
    /// 503 `BLOB_UNAVAILABLE`: storage nodes do not give enough of this blob.
    #[error("the origin cannot retrieve enough of the blob from Walrus storage nodes")]
    BlobUnavailable,
    /// 502, 504, 520 to 530: a proxy in front of it fails.
    #[error("a proxy in front of the origin returned {status}")]
    Gateway {
        /// The status.
        status: StatusCode,
    },
    /// A status that aggregators do not use.
    #[error("the origin returned {status}")]
    Unexpected {
        /// The status.
        status: StatusCode,
    },
    /// A success whose head makes no sense.
    #[error(transparent)]
    Invalid(#[from] InvalidAnswer),
}

/// A success that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidAnswer {
    /// It does not say how long the body is.
    #[error("the origin did not report the size of the blob")]
    LengthUnknown,
    /// The whole was sent where a range was asked for.
    #[error("the origin ignored the Range header")]
    IgnoredRange,
    /// `Content-Range` is missing, malformed, or of another range.
    #[error("the origin returned a different byte range than requested ({0:?})")]
    ContentRange(String),
    /// `Content-Length` and `Content-Range` contradict each other.
    #[error("the origin returned conflicting Content-Length and Content-Range headers")]
    Contradiction,
    /// It is a page for people.
    #[error("the origin returned a web page instead of the blob")]
    Page,
    /// The body has fewer or more bytes than announced.
    #[error("the origin sent a response body that does not match its declared length")]
    Short,
    /// The `ETag` of an object is no blob id.
    #[error("the origin did not return the Sui object's blob ID in the ETag header")]
    Etag,
    /// What should be the list of a quilt's files is none.
    #[error("the origin returned an invalid list of the files in a Walrus bundle: {0}")]
    List(QuiltError),
}

/// Why a body ended before its end.
#[derive(Debug, thiserror::Error)]
pub enum BodyError {
    /// The connection broke.
    #[error("the connection dropped after {received} of {length} bytes")]
    Broken {
        /// Bytes that came.
        received: u64,
        /// Bytes that were announced.
        length: u64,
        /// What happened.
        #[source]
        cause: hyper::Error,
    },
    /// The body ended early.
    #[error("the response body ended after {received} of {length} bytes")]
    Short {
        /// Bytes that came.
        received: u64,
        /// Bytes that were announced.
        length: u64,
    },
    /// More came than was announced.
    #[error("the response body is longer than the declared {length} bytes")]
    Long {
        /// Bytes that were announced.
        length: u64,
    },
}

/// The part of an AIP-193 error that tells errors apart.
#[derive(Debug, Default, Deserialize)]
struct Aip193 {
    error: AipError,
}

#[derive(Debug, Default, Deserialize)]
struct AipError {
    #[serde(default)]
    message: String,
    #[serde(default)]
    details: Vec<AipDetail>,
}

#[derive(Debug, Default, Deserialize)]
struct AipDetail {
    #[serde(default)]
    reason: String,
}

impl AggregatorError {
    pub(super) fn from_send(cause: Unanswered) -> Self {
        match Unresolved::among(&cause) {
            Some(unresolved) => Self::Unresolved(unresolved.clone()),
            None => Self::Connect { cause },
        }
    }

    /// Reads an answer that is no success.
    pub(super) async fn read(response: Response<Body>) -> Self {
        let (head, body) = response.into_parts();
        Self::from_parts(head.status, &head.headers, &error_text(body).await)
    }

    /// What an answer says that is no success.
    pub fn from_parts(status: StatusCode, headers: &HeaderMap, body: &str) -> Self {
        let retry_after = parse_retry_after(headers, SystemTime::now());
        let (reason, message) = reason(body);
        match (status.as_u16(), reason.as_str()) {
            (400, "INVALID_BYTE_RANGE") | (416, _) => Self::RangeNotSatisfiable,
            (400, _) => Self::BadRequest { message },
            (403, "BLOB_TOO_LARGE") => Self::TooLarge,
            (404, "BLOB_NOT_FOUND") => Self::BlobNotFound,
            (404, "QUILT_PATCH_NOT_FOUND") => Self::PatchNotFound,
            (404, "OBJECT_ID_RESOLUTION_FAILED") => Self::ObjectNotFound,
            (404, "NOT_A_QUILT") => Self::NotAQuilt,
            (404, _) => Self::UnknownPath,
            (429, _) => Self::TooManyRequests { retry_after },
            (451, _) => Self::Blocked,
            (500, _) => Self::Internal { reason },
            (503, "BLOB_UNAVAILABLE") if retry_after.is_none() => Self::BlobUnavailable,
            (503, _) => Self::Unavailable { retry_after },
            (502 | 504 | 520..=530, _) => Self::Gateway { status },
            _ => Self::Unexpected { status },
        }
    }

    /// Whether it says that there is no such thing.
    pub fn is_not_found(&self) -> bool {
        matches!(self, Self::BlobNotFound | Self::PatchNotFound | Self::ObjectNotFound)
    }

    /// Whether it withholds the blob.
    pub fn is_blocked(&self) -> bool {
        matches!(self, Self::Blocked)
    }

    /// Whether the answer speaks against the aggregator, rather than about the blob or the
    /// request.
    pub fn is_fault_of_origin(&self) -> bool {
        !matches!(
            self,
            Self::BadRequest { .. }
                | Self::TooLarge
                | Self::BlobNotFound
                | Self::PatchNotFound
                | Self::ObjectNotFound
                | Self::RangeNotSatisfiable
                | Self::Blocked
                | Self::Invalid(InvalidAnswer::IgnoredRange | InvalidAnswer::Etag)
        )
    }

    /// Returns true if, as the result of a `/byte-range` request, this means that the aggregator is
    /// too old to have the route or that its proxy blocks or mishandles it.
    pub fn is_byte_range_unusable(&self) -> bool {
        matches!(
            self,
            Self::UnknownPath
                | Self::BadRequest { .. }
                | Self::Unexpected { .. }
                | Self::Invalid(InvalidAnswer::IgnoredRange)
        )
    }

    /// Why it could not be asked at all, if that is what happened.
    pub fn outage(&self) -> Option<Outage> {
        match self {
            Self::Connect { cause } => Some(Outage::of(cause)),
            Self::Unresolved(_) => Some(Outage::Name),
            _ => None,
        }
    }

    /// Whether it could not be asked at all.
    pub fn is_outage(&self) -> bool {
        matches!(self, Self::Connect { .. } | Self::Unresolved(_))
    }

    /// When it wishes to be asked again.
    pub fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::TooManyRequests { retry_after } | Self::Unavailable { retry_after } => {
                *retry_after
            }
            _ => None,
        }
    }
}

/// Reason and message of an error's body: of JSON as AIP-193 has it, or the text as it is.
pub(super) fn reason(body: &str) -> (String, String) {
    match serde_json::from_str::<Aip193>(body) {
        Ok(Aip193 { error }) => {
            let reason = error.details.into_iter().map(|detail| detail.reason);
            (
                reason.into_iter().find(|reason| !reason.is_empty()).unwrap_or_default(),
                error.message,
            )
        }
        Err(_) => (String::new(), body.chars().take(200).collect()),
    }
}
