//! Reads of pending files over the connections of open sessions.

use std::time::Duration;

use bytes::Bytes;
use tokio::time::timeout;
use tonic::Code;
use wcdn_types::pb::edge::v1::{
    LeasePendingRequest, ReadPendingRequest, pending_service_client::PendingServiceClient,
};

use super::{OpenSessions, hosting::SESSION_TIMEOUT};
use crate::pending::PendingError;

/// Timeout for one control plane.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(8);

/// Timeout for a lease at one control plane. It leaves time to try another within the 3 seconds for which an overwritten entry is kept.
const LEASE_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Tries each connected control plane in order of preference.
pub(crate) async fn read(
    sessions: OpenSessions,
    request: ReadPendingRequest,
) -> Result<Bytes, PendingError> {
    let mut error = PendingError::Unavailable;
    for (number, transport) in
        timeout(SESSION_TIMEOUT, sessions.transports()).await.unwrap_or_default()
    {
        let mut client = PendingServiceClient::new(transport);
        match timeout(RESPONSE_TIMEOUT, client.read_pending(request.clone())).await {
            Ok(Ok(response)) => {
                sessions.prefer(number);
                return Ok(response.into_inner().data);
            }
            // After a rollback, a new lookup returns the certified version.
            Ok(Err(status)) if matches!(status.code(), Code::NotFound | Code::Unimplemented) => {
                error = PendingError::Gone
            }
            failure => tracing::debug!(?failure, "cannot read a pending file"),
        }
    }
    Err(error)
}

/// Sends leases to the first control plane that accepts them, and returns whether one did.
pub(crate) async fn lease(sessions: OpenSessions, request: LeasePendingRequest) -> bool {
    for (_, transport) in timeout(SESSION_TIMEOUT, sessions.transports()).await.unwrap_or_default()
    {
        let mut client = PendingServiceClient::new(transport);
        match timeout(LEASE_TIMEOUT, client.lease_pending(request.clone())).await {
            Ok(Ok(_)) => return true,
            failure => tracing::debug!(?failure, "cannot lease pending files"),
        }
    }
    false
}
