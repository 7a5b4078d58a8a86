//! Reads of pending files over the connections of open sessions.

use std::{error::Error as _, sync::Arc, time::Duration};

use bytes::Bytes;
use tokio::time::{sleep, timeout};
use tonic::{Code, Request, Status};
use wcdn_types::pb::edge::v1::{LeasePendingRequest, pending_service_client::PendingServiceClient};

use super::{OpenSessions, bulk::OnProgress, hosting::SESSION_TIMEOUT};
use crate::pending::{ChunkRead, PendingError};

/// Attempts at each control plane for a chunk whose connection drops or stalls.
const MAX_ATTEMPTS: usize = 3;

/// Delay before a retry. If the session's connection has dropped too, the edge knows it by then.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Time that a retry waits for a session to reconnect.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout for a lease at one control plane. It leaves time to try another within the 3 seconds for which an overwritten entry is kept.
const LEASE_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Tries each connected control plane in order of preference, and retries an interrupted transfer.
pub(crate) async fn read(sessions: OpenSessions, read: ChunkRead) -> Result<Bytes, PendingError> {
    let ChunkRead { request, progress } = read;
    let on_progress = OnProgress(Arc::new(move || progress.record()));
    let mut error = PendingError::Unavailable;
    let mut session_timeout = SESSION_TIMEOUT;
    for _ in 0..MAX_ATTEMPTS {
        let mut was_interrupted = false;
        let transports = timeout(session_timeout, sessions.bulk_transports()).await;
        for (number, transport) in transports.unwrap_or_default() {
            let mut request = Request::new(request.clone());
            request.extensions_mut().insert(on_progress.clone());
            let mut client = PendingServiceClient::new(transport);
            match client.read_pending(request).await {
                Ok(response) => {
                    sessions.prefer(number);
                    return Ok(response.into_inner().data);
                }
                // After a rollback, a new lookup returns the certified version.
                Err(status) if matches!(status.code(), Code::NotFound | Code::Unimplemented) => {
                    error = PendingError::Gone;
                }
                Err(status) => {
                    tracing::debug!(?status, "cannot read a pending file");
                    was_interrupted |= is_interruption(&status);
                }
            }
        }
        if !was_interrupted || error == PendingError::Gone {
            break;
        }
        sleep(RETRY_DELAY).await;
        session_timeout = RECONNECT_TIMEOUT;
    }
    Err(error)
}

/// Returns whether the connection dropped or stalled.
fn is_interruption(status: &Status) -> bool {
    // Only transport errors have a source. A message that a proxy cuts short is `INTERNAL`.
    status.source().is_some() || matches!(status.code(), Code::DeadlineExceeded | Code::Internal)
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
