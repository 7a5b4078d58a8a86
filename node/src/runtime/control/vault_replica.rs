//! Loads the replica of vaults and API keys, over bulk connections. The name cache's checkpoint saves it.

use std::{sync::Arc, time::Duration};

use tokio::sync::Notify;
use tonic::Status;
use wcdn_types::{
    Backoff, Jitter,
    pb::edge::v1::{
        ListReplicaRecordsRequest, vault_replica_service_client::VaultReplicaServiceClient,
    },
};

use super::{OpenSessions, bulk::BulkTransport};
use crate::{
    names::NameCache,
    replication::{Progress, Replica, Schedule, SyncError},
};

/// Maximum size of a page. It fits vaults and keys that all have the longest allowed lists.
const MAX_RESPONSE_BYTES: usize = 64 << 20;

/// The source of the records that `names` requests.
#[derive(Debug)]
pub(crate) struct VaultFeed {
    pub(crate) names: Arc<NameCache>,
    pub(crate) sessions: OpenSessions,
}

impl Replica for VaultFeed {
    const NAME: &'static str = "vaults";
    const SCHEDULE: Schedule = Schedule {
        min_interval: Duration::from_millis(100),
        idle_interval: Duration::from_secs(60),
        backoff: Backoff::new(Duration::from_millis(200), Duration::from_secs(30))
            .with_jitter(Jitter::Half),
        pull_needs_disk: false,
    };

    fn changed(&self) -> &Notify {
        self.names.replica_work_queued()
    }

    async fn pull(&mut self) -> Result<Progress, SyncError> {
        let mut result = Ok(Progress::Current);
        // A failure for the changed records must not stop the listing.
        for request in self.names.replica_requests() {
            let loaded = self.sessions.first_success(|it| self.load(it, request.clone())).await;
            result = result.and(loaded).map(|()| Progress::Behind);
        }
        result
    }
}

impl VaultFeed {
    async fn load(
        &self,
        transport: BulkTransport,
        request: ListReplicaRecordsRequest,
    ) -> Result<(), Status> {
        let mut client =
            VaultReplicaServiceClient::new(transport).max_decoding_message_size(MAX_RESPONSE_BYTES);
        let response = client.list_replica_records(request.clone()).await?.into_inner();
        match self.names.insert_replica_response(&request, response) {
            true => Ok(()),
            false => Err(Status::unavailable("the control plane is behind this edge")),
        }
    }
}
