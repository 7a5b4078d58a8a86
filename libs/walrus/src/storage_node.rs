//! A storage node client. A node serves the hashes of any blob, and the slivers that it stores, without authentication.

use bytes::Bytes;
use http::{Request, StatusCode};
use http_body_util::{BodyExt, Full};
use wcdn_encoding::{Encoding, InvalidMetadata, SliverHashes};
use wcdn_types::BlobId;

use crate::{
    BaseUrl, HttpClient, Member, NetworkKey,
    http::{Body, outage::Unanswered},
};

mod health;
mod row;
mod status;
mod symbols;

pub use self::{row::shard_of, status::BlobStatus};

/// A client for one storage node. Cheap to clone.
///
/// Only connecting has a timeout, as with an [`Aggregator`](crate::Aggregator).
#[derive(Debug, Clone)]
pub struct StorageNode {
    http: HttpClient,
    base: BaseUrl,
    key: Option<NetworkKey>,
}

/// An error from a storage node request.
#[derive(Debug, thiserror::Error)]
pub enum StorageNodeError {
    /// The connection failed or dropped.
    #[error("the storage node cannot be reached")]
    Connect {
        /// The underlying error.
        #[source]
        cause: Unanswered,
    },
    /// 404: this node does not have the blob. Other nodes may, if the blob is new.
    #[error("the storage node did not find the blob")]
    NotHere,
    /// 451: this node's operator blocks the blob. Other nodes may serve it.
    #[error("the storage node blocks the blob")]
    Withheld,
    /// Any other status.
    #[error("the storage node returned {status}")]
    Refused {
        /// The status.
        status: StatusCode,
    },
    /// The body was truncated, or has the wrong length for the requested hashes or sliver.
    #[error("the storage node sent a response of the wrong size; expected {expected} bytes")]
    Length {
        /// Expected length in bytes.
        expected: usize,
    },
    /// The hashes do not match the blob ID.
    #[error(transparent)]
    Invalid(#[from] InvalidMetadata),
    /// A row failed verification.
    #[error("the storage node sent invalid data for part of the blob (row {row})")]
    OtherRow {
        /// Row index.
        row: u16,
    },
    /// The node sent no valid symbols.
    #[error("the storage node sent no valid recovery data for the blob")]
    NoSymbols,
    /// 400: another node owns the shard of the row or column.
    #[error("the storage node does not store this part of the blob")]
    Elsewhere,
}

impl StorageNodeError {
    /// Returns whether the error concerns the blob rather than the node's health.
    pub fn is_about_blob(&self) -> bool {
        matches!(self, Self::NotHere | Self::Withheld)
    }
}

impl StorageNode {
    /// Creates a client for the node at `base`.
    pub fn new(http: HttpClient, base: BaseUrl) -> Self {
        Self { http, base, key: None }
    }

    /// Creates a client for a committee member, pinned to its network key if that is known.
    pub fn for_member(http: &HttpClient, member: &Member) -> Self {
        let http = member.key.map_or_else(|| http.clone(), |key| http.pinned(key));
        Self { http, base: member.url.clone(), key: member.key }
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `for_member`")]
    pub fn of(http: &HttpClient, member: &Member) -> Self {
        Self::for_member(http, member)
    }

    /// Returns the node's base URL.
    pub fn url(&self) -> &BaseUrl {
        &self.base
    }

    /// Returns whether both clients refer to the same node.
    pub fn is_same(&self, other: &Self) -> bool {
        (&self.base, self.key) == (&other.base, other.key)
    }

    /// Fetches a blob's sliver hashes and verifies them against its ID.
    ///
    /// # Errors
    /// [`StorageNodeError`].
    pub async fn hashes(
        &self,
        encoding: Encoding,
        id: &BlobId,
    ) -> Result<SliverHashes, StorageNodeError> {
        let body = self.get_body(&format!("/v1/blobs/{id}/metadata")).await?;
        let expected = SliverHashes::bcs_len(encoding);
        let metadata = read_exact_body(body, expected).await;
        let metadata = metadata.ok_or(StorageNodeError::Length { expected })?;
        Ok(SliverHashes::from_bcs(encoding, id, &metadata)?)
    }

    async fn get_body(&self, path: &str) -> Result<Body, StorageNodeError> {
        let mut request = Request::new(Full::<Bytes>::default());
        *request.uri_mut() = self.base.join(path);
        let response = self.http.send(request).await;
        let response = response.map_err(|cause| StorageNodeError::Connect { cause })?;
        match response.status() {
            StatusCode::OK => Ok(response.into_body()),
            StatusCode::BAD_REQUEST => Err(StorageNodeError::Elsewhere),
            StatusCode::NOT_FOUND => Err(StorageNodeError::NotHere),
            StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS => Err(StorageNodeError::Withheld),
            status => Err(StorageNodeError::Refused { status }),
        }
    }

    /// Fetches a source column without verifying it. Only one node has it: the owner of the shard ([`shard_of`]) of row
    /// `n_shards - 1 - column`. Verify it with [`SliverHashes::check_columns`], which takes a few milliseconds of CPU.
    ///
    /// # Errors
    /// [`StorageNodeError`].
    pub async fn column(
        &self,
        hashes: &SliverHashes,
        id: &BlobId,
        column: u16,
    ) -> Result<Bytes, StorageNodeError> {
        let pair = hashes.encoding().n_shards() - 1 - column;
        let body = self.get_body(&format!("/v1/blobs/{id}/slivers/{pair}/secondary")).await?;
        // The data follows a ULEB128 length, and is followed by the symbol size and the sliver index.
        let length = hashes.column_len();
        let prefix_len = length.max(1).ilog2() as usize / 7 + 1;
        let expected = prefix_len + length + 4;
        let sliver =
            read_exact_body(body, expected).await.ok_or(StorageNodeError::Length { expected })?;
        Ok(Bytes::from(sliver).slice(prefix_len..prefix_len + length))
    }
}

/// Reads a body of exactly `length` bytes.
async fn read_exact_body(body: Body, length: usize) -> Option<Vec<u8>> {
    read_limited_body(body, length).await.filter(|bytes| bytes.len() == length)
}

/// Reads a body of at most `max_bytes` bytes.
async fn read_limited_body(mut body: Body, max_bytes: usize) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(max_bytes);
    while let Some(frame) = body.frame().await {
        if let Ok(data) = frame.ok()?.into_data() {
            bytes.extend_from_slice(data.get(..data.len().min(max_bytes + 1 - bytes.len()))?);
        }
        if bytes.len() > max_bytes {
            return None;
        }
    }
    Some(bytes)
}

#[cfg(test)]
mod tests;
