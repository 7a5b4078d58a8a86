//! Lists the ID index after a gap in the event log, over bulk connections. The name cache's checkpoint saves it.

use std::{sync::Arc, time::Duration};

use tokio::sync::Notify;
use tonic::Status;
use wcdn_types::{
    Backoff, Jitter, Position,
    pb::edge::v1::{
        ListIdsRequest, ListIdsResponse, vault_replica_service_client::VaultReplicaServiceClient,
    },
};

use super::{OpenSessions, bulk::BulkTransport};
use crate::{
    names::NameCache,
    replication::{Progress, Replica, Schedule, SyncError},
};

const FULL_PROBLEM: &str = "not all IDs fit in names.id_memory, so some requests by ID need a \
    control plane; raise that setting, and restart the edge";

/// The source of the ID index.
#[derive(Debug)]
pub(crate) struct IdFeed {
    names: Arc<NameCache>,
    sessions: OpenSessions,
    next_page: ListIdsRequest,
    /// The position of the running listing's first page.
    started_at: Option<Position>,
}

impl Replica for IdFeed {
    const NAME: &'static str = "ID index";
    const SCHEDULE: Schedule = Schedule {
        min_interval: Duration::from_millis(1),
        idle_interval: Duration::from_secs(30),
        backoff: Backoff::new(Duration::from_millis(200), Duration::from_secs(5))
            .with_jitter(Jitter::Half),
        pull_needs_disk: false,
    };

    fn changed(&self) -> &Notify {
        self.names.ids.changed()
    }

    async fn pull(&mut self) -> Result<Progress, SyncError> {
        self.names.ids.settle();
        if self.names.ids.needs_listing() {
            let loaded = self.load_page().await;
            loaded.inspect_err(|_| self.names.ids.record_failed_listing())?;
            Ok(Progress::Behind)
        } else if self.names.ids.is_full() {
            Err(SyncError::Failed(FULL_PROBLEM.to_owned()))
        } else {
            Ok(Progress::Current)
        }
    }
}

impl IdFeed {
    pub(crate) fn new(names: Arc<NameCache>, sessions: OpenSessions) -> Self {
        Self { names, sessions, next_page: ListIdsRequest::default(), started_at: None }
    }

    async fn load_page(&mut self) -> Result<(), SyncError> {
        let page = self.sessions.first_success(|transport| self.apply_next_page(transport)).await?;
        let started_at = *self.started_at.get_or_insert(Position::from(page.position));
        self.next_page = ListIdsRequest::default();
        if let Some(last) = page.entries.last().filter(|_| page.more) {
            self.next_page.after_id.clone_from(&last.id);
            self.next_page.after_vault.clone_from(&last.vault);
        } else {
            self.started_at = None;
            self.names.ids.finish_listing(started_at);
        }
        Ok(())
    }

    async fn apply_next_page(&self, transport: BulkTransport) -> Result<ListIdsResponse, Status> {
        let mut client = VaultReplicaServiceClient::new(transport);
        let page = client.list_ids(self.next_page.clone()).await?.into_inner();
        match self.names.ids.insert_page(&page.entries, Position::from(page.position)) {
            true => Ok(page),
            false => Err(Status::unavailable("the control plane is behind this edge")),
        }
    }
}
