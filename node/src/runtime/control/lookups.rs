//! Lookups that a viewer waits for, with failover between control planes.

use std::time::Duration;

use tokio::time::timeout;
use tonic::Code;
use wcdn_types::{
    Liveness,
    pb::edge::v1::{FindCopyRequest, FindCopyResponse, FindNamesRequest, FindNamesResponse},
};

use super::{Client, OpenSessions, hosting::SESSION_TIMEOUT};
use crate::names;

/// Minimum timeout for one control plane.
const MIN_ATTEMPT_TIMEOUT: Duration = Duration::from_millis(500);

/// Returns the first response that has all its content keys, or else one from a control plane that lacks the master key.
pub(crate) async fn find_names(
    open_sessions: OpenSessions,
    request: FindNamesRequest,
    liveness: Liveness,
) -> Option<FindNamesResponse> {
    let clients = connected(&open_sessions, SESSION_TIMEOUT).await;
    let count = u32::try_from(clients.len()).unwrap_or(u32::MAX).max(1);
    let limit = liveness.scale(names::attempt_timeout(&request, count).max(MIN_ATTEMPT_TIMEOUT));
    let mut without_keys = None;
    for (number, mut client) in clients {
        if let Ok(Ok(response)) = timeout(limit, client.find_names(request.clone())).await {
            let response = response.into_inner();
            if response.content_keys.iter().all(|key| !key.sealed.is_empty()) {
                open_sessions.prefer(number);
                return Some(response);
            }
            without_keys = Some(response);
        }
    }
    without_keys
}

/// Returns the CID of a blob, or the blob of a CID.
pub(crate) async fn find_copy(
    open_sessions: OpenSessions,
    request: FindCopyRequest,
) -> Option<FindCopyResponse> {
    for (_, mut client) in connected(&open_sessions, Duration::ZERO).await {
        match timeout(MIN_ATTEMPT_TIMEOUT, client.find_copy(request.clone())).await {
            Ok(Ok(response)) => return Some(response.into_inner()),
            // The others know no more.
            Ok(Err(status)) if status.code() == Code::NotFound => return None,
            Ok(Err(_)) | Err(_) => {}
        }
    }
    None
}

/// Returns a client for each open session. Waits up to `limit` if there is none.
async fn connected(open_sessions: &OpenSessions, limit: Duration) -> Vec<(u64, Client)> {
    timeout(limit, open_sessions.clients()).await.unwrap_or_default()
}
