//! Downloads into the spool's renewal reserve, which pending uploads cannot fill.

use wcdn_proto::BlobId;
use wcdn_walrus::Aggregator;

use super::{FetchError, FetchedBlob, request_verifiable};
use crate::{
    publishing::PublishingLeader,
    refusal::Refusal,
    uploads::spool::{ReserveFailure, ReservedEntry, SpoolError},
};

/// A blob in the renewal reserve. Drop it before the next download, which may wait for its space.
#[derive(Debug)]
pub(in crate::publishing) struct ReservedBlob {
    pub(in crate::publishing) fetched: FetchedBlob,
    pub(in crate::publishing) entry: ReservedEntry,
}

impl PublishingLeader {
    /// Downloads a blob, and verifies it against its BLAKE3 digest if that is known, or else against its ID. Returns `None` if no
    /// source has the blob.
    ///
    /// Uploads use the reserve too. One that needs its quilt frees its own spool entry only afterwards, so it must not wait for
    /// space in the spool.
    ///
    /// # Errors
    /// A source responded, but the control plane could not hold the blob.
    pub(in crate::publishing) async fn fetch_reserved(
        &self,
        blob: &BlobId,
        digest: Option<[u8; 32]>,
    ) -> Result<Option<ReservedBlob>, ReserveFailure> {
        let mut local = None;
        for source in self.sources_of(blob).await {
            match self.fetch_reserved_from(&source, blob, digest).await {
                Ok(reserved) => return Ok(Some(reserved)),
                // A faulty source can cause a local failure with a wrong length, so the others are still tried.
                Err(error) => local = local.or(error.local_cause()),
            }
        }
        local.map_or(Ok(None), Err)
    }

    /// Downloads a blob from one source. A failure leaves nothing in the reserve.
    pub(super) async fn fetch_reserved_from(
        &self,
        source: &Aggregator,
        blob: &BlobId,
        digest: Option<[u8; 32]>,
    ) -> Result<ReservedBlob, FetchError> {
        let result = Box::pin(self.reserve_and_fetch(source, blob, digest)).await;
        if let Err(error) = &result {
            tracing::debug!(%blob, error = error as &dyn std::error::Error, "cannot fetch a blob from this source");
        }
        result
    }

    async fn reserve_and_fetch(
        &self,
        source: &Aggregator,
        blob: &BlobId,
        digest: Option<[u8; 32]>,
    ) -> Result<ReservedBlob, FetchError> {
        let spool = &self.shared.spool;
        let response = request_verifiable(source, blob, digest).await?;
        let length = response.total();
        // The source would time out a response that is not read during the wait for space.
        let response = spool.can_reserve_now(length).then_some(response);
        let entry = spool.reserve_entry(length).await.map_err(|error| match error {
            SpoolError::Full => FetchError::ExceedsSpool,
            error => error.into(),
        })?;
        let response = match response {
            Some(response) => response,
            None => request_verifiable(source, blob, digest).await?,
        };
        let info = self.save_verified(response, entry.name(), blob, digest).await?;
        let fetched = FetchedBlob { spool_name: entry.name().to_owned(), info };
        Ok(ReservedBlob { fetched, entry })
    }
}

impl FetchError {
    /// Returns the cause of a failed download into the reserve, if it is on the control plane.
    pub(super) fn local_cause(&self) -> Option<ReserveFailure> {
        match self {
            Self::ExceedsSpool => Some(ReserveFailure::TooLarge),
            Self::Spool(error) => ReserveFailure::from_spool_error(error),
            // Computing a blob ID writes temporary files.
            Self::Verification(Refusal::DiskFull) => Some(ReserveFailure::DiskFull),
            Self::Verification(Refusal::StoreFailed) => {
                Some(ReserveFailure::Io("a temporary file failed".to_owned()))
            }
            _ => None,
        }
    }
}
