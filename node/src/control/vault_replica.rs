//! Loads the replica of vaults and API keys in the background, over bulk connections.

use std::{sync::Arc, time::Duration};

use tokio::time::sleep;
use tonic::{Code, Status};
use wcdn_types::{
    Backoff, Jitter,
    pb::edge::v1::{
        ListReplicaRecordsRequest, vault_replica_service_client::VaultReplicaServiceClient,
    },
};

use super::OpenSessions;
use crate::names::NameCache;

/// Minimum pause after a call, so that a burst of changes shares few calls.
const MIN_INTERVAL: Duration = Duration::from_millis(100);

const BACKOFF: Backoff =
    Backoff::new(Duration::from_millis(200), Duration::from_secs(30)).with_jitter(Jitter::Half);

/// Maximum size of a page. It fits vaults and keys that all have the longest allowed lists.
const MAX_RESPONSE_BYTES: usize = 64 << 20;

/// Loads the records that `names` requests. Never returns.
pub(crate) async fn replicate_vaults(names: Arc<NameCache>, sessions: OpenSessions) {
    let mut backoff = BACKOFF;
    loop {
        let requests = names.replica_requests();
        if requests.is_empty() {
            names.replica_work_queued().notified().await;
        }
        for request in requests {
            let Err(error) = Box::pin(load(&names, &sessions, &request)).await else {
                backoff = BACKOFF;
                sleep(MIN_INTERVAL).await;
                continue;
            };
            // An older control plane lacks the service, and a lost session is logged elsewhere.
            if error.code() != Code::Unimplemented && !sessions.is_empty() {
                tracing::warn!(%error, "cannot load every vault in advance; retrying");
            }
            sleep(backoff.next_delay()).await;
        }
    }
}

/// Sends a request to each control plane until one succeeds. Without a session, it waits for one, and may do nothing.
async fn load(
    names: &NameCache,
    sessions: &OpenSessions,
    request: &ListReplicaRecordsRequest,
) -> Result<(), Status> {
    let mut failure = None;
    for (_, transport) in sessions.bulk_transports().await {
        let mut client =
            VaultReplicaServiceClient::new(transport).max_decoding_message_size(MAX_RESPONSE_BYTES);
        let response = client.list_replica_records(request.clone()).await;
        failure = match response.map(|it| names.insert_replica_response(request, it.into_inner())) {
            Ok(true) => return Ok(()),
            Ok(false) => Some(Status::unavailable("the control plane is behind this edge")),
            Err(status) => Some(status),
        };
    }
    failure.map_or(Ok(()), Err)
}
