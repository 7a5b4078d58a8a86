//! A client of a storage node, which gives the hashes of any blob to anybody, and those parts that it keeps.

use bytes::Bytes;
use http::{Request, StatusCode};
use http_body_util::{BodyExt, Full};
use wcdn_encoding::{Encoding, InvalidMetadata, SliverHashes};
use wcdn_proto::BlobId;

use crate::{
    BaseUrl, HttpClient, Member, NetworkKey,
    http::{Body, outage::Unanswered},
};

mod row;
mod status;
mod symbols;

pub use self::{row::shard_of, status::BlobStatus};

/// One storage node. Cheap to clone.
///
/// No deadline but that of connecting, as with an [`Aggregator`](crate::Aggregator).
#[derive(Debug, Clone)]
pub struct StorageNode {
    http: HttpClient,
    base: BaseUrl,
    key: Option<NetworkKey>,
}

/// Why a storage node did not give the hashes of a blob, or a column.
#[derive(Debug, thiserror::Error)]
pub enum StorageNodeError {
    /// No connection, or it broke.
    #[error("the storage node cannot be reached")]
    Connect {
        /// What happened.
        #[source]
        cause: Unanswered,
    },
    /// 404: it is not here. Others may have it, if the blob is fresh.
    #[error("the storage node did not find the blob")]
    NotHere,
    /// 451: its operator withholds the blob. Others may not.
    #[error("the storage node blocks the blob")]
    Withheld,
    /// It answers something else.
    #[error("the storage node returned {status}")]
    Refused {
        /// The status.
        status: StatusCode,
    },
    /// The body broke off, or is not as long as the hashes of a blob, or its columns, are.
    #[error("the storage node sent a response of the wrong size; expected {expected} bytes")]
    Length {
        /// How long it should be.
        expected: usize,
    },
    /// They are not those of the blob.
    #[error(transparent)]
    Invalid(#[from] InvalidMetadata),
    /// A row is not the blob's.
    #[error("the storage node sent invalid data for part of the blob (row {row})")]
    OtherRow {
        /// The row.
        row: u16,
    },
    /// It sends no symbols that are the blob's.
    #[error("the storage node sent no valid recovery data for the blob")]
    NoSymbols,
    /// 400: the shard of the row or column is another node's.
    #[error("the storage node does not store this part of the blob")]
    Elsewhere,
}

impl StorageNodeError {
    /// Whether it says something about the blob, not about the node.
    pub fn is_about_blob(&self) -> bool {
        matches!(self, Self::NotHere | Self::Withheld)
    }
}

impl StorageNode {
    /// The storage node at this URL.
    pub fn new(http: HttpClient, base: BaseUrl) -> Self {
        Self { http, base, key: None }
    }

    /// A member of a committee, which is believed by its key, if that is known.
    pub fn of(http: &HttpClient, member: &Member) -> Self {
        let http = member.key.map_or_else(|| http.clone(), |key| http.pinned(key));
        Self { http, base: member.url.clone(), key: member.key }
    }

    /// Where it answers.
    pub fn url(&self) -> &BaseUrl {
        &self.base
    }

    /// Whether both are the same node.
    pub fn is_same(&self, other: &Self) -> bool {
        (&self.base, self.key) == (&other.base, other.key)
    }

    /// Asks for the hashes of a blob, and proves that they are.
    ///
    /// # Errors
    /// [`StorageNodeError`].
    pub async fn hashes(
        &self,
        encoding: Encoding,
        id: &BlobId,
    ) -> Result<SliverHashes, StorageNodeError> {
        let body = self.open(&format!("/v1/blobs/{id}/metadata")).await?;
        let expected = SliverHashes::bcs_len(encoding);
        let metadata = read(body, expected).await;
        let metadata = metadata.ok_or(StorageNodeError::Length { expected })?;
        Ok(SliverHashes::from_bcs(encoding, id, &metadata)?)
    }

    async fn open(&self, path: &str) -> Result<Body, StorageNodeError> {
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

    /// Asks for a column of the source of a blob. Only the node keeps it that has the shard of the row of its number
    /// from the end: [`shard_of`]. That it is the column, [`SliverHashes::check_columns`] proves, which takes a core some milliseconds.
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
        let body = self.open(&format!("/v1/blobs/{id}/slivers/{pair}/secondary")).await?;
        // The count of its bytes in front, seven bits a byte; the size of a symbol and the number behind.
        let length = hashes.column_len();
        let front = length.max(1).ilog2() as usize / 7 + 1;
        let expected = front + length + 4;
        let sliver = read(body, expected).await.ok_or(StorageNodeError::Length { expected })?;
        Ok(Bytes::from(sliver).slice(front..front + length))
    }
}

/// A body of just so many bytes.
async fn read(body: Body, length: usize) -> Option<Vec<u8>> {
    read_most(body, length).await.filter(|bytes| bytes.len() == length)
}

/// A body of no more bytes than that.
async fn read_most(mut body: Body, most: usize) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(most);
    while let Some(frame) = body.frame().await {
        if let Ok(data) = frame.ok()?.into_data() {
            bytes.extend_from_slice(data.get(..data.len().min(most + 1 - bytes.len()))?);
        }
        if bytes.len() > most {
            return None;
        }
    }
    Some(bytes)
}

#[cfg(test)]
mod tests;
