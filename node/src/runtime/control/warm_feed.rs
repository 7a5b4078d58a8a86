//! Keeps the index of warm files up to date: from a control plane, or from peers during an outage.

use std::{sync::Arc, time::Duration};

use tokio::{sync::Notify, time::timeout};
use tonic::Status;
use wcdn_types::{
    Backoff, Jitter, Position,
    pb::edge::v1::{
        ListWarmChangesRequest, ListWarmChangesResponse,
        warm_feed_service_client::WarmFeedServiceClient,
    },
};

use super::{OpenSessions, bulk::BulkTransport};
use crate::{
    event_log::Log,
    peer::Peers,
    replication::{Progress, Replica, Schedule, SyncError},
    storage_health::WriteError,
    warm_index::{IndexError, IndexWriter, WarmIndex},
};

/// Maximum wait for the events that a page reflects. The page is then requested again.
const EVENT_TIMEOUT: Duration = Duration::from_secs(10);

/// The source of the index. Dropping it closes the index file.
#[derive(Debug)]
pub(crate) struct WarmFeed {
    pub(crate) index: Arc<WarmIndex>,
    pub(crate) writer: IndexWriter,
    pub(crate) region: String,
    pub(crate) log: Arc<Log>,
    pub(crate) sessions: OpenSessions,
    pub(crate) peers: Option<Peers>,
}

#[derive(Debug, thiserror::Error)]
enum FeedError {
    #[error(transparent)]
    Source(#[from] SyncError),
    #[error(transparent)]
    Index(#[from] IndexError),
}

impl Replica for WarmFeed {
    const NAME: &'static str = "warm index";
    const SCHEDULE: Schedule = Schedule {
        min_interval: Duration::from_millis(200),
        // Some changes to the set have no event.
        idle_interval: Duration::from_millis(800),
        backoff: Backoff::new(Duration::from_millis(200), Duration::from_secs(5))
            .with_jitter(Jitter::Half),
        // Each retry after a disk error verifies the whole file.
        pull_needs_disk: true,
    };

    fn changed(&self) -> &Notify {
        self.index.names_changed()
    }

    async fn pull(&mut self) -> Result<Progress, SyncError> {
        match Box::pin(self.apply_pages()).await {
            Ok(()) => Ok(Progress::Current),
            // A handover or a change of the log epoch is in progress.
            Err(FeedError::Index(IndexError::Locked | IndexError::StalePage)) => {
                Ok(Progress::Behind)
            }
            Err(FeedError::Index(error)) => Err(WriteError::new(self.index.path(), &error).into()),
            Err(FeedError::Source(error)) => Err(error),
        }
    }
}

impl WarmFeed {
    async fn apply_pages(&mut self) -> Result<(), FeedError> {
        self.writer.ensure_open().await?;
        if !self.log.positions.trusts_caches() {
            return Ok(());
        }
        if self.sessions.is_empty() {
            return self.import_from_peers().await;
        }
        loop {
            let page = self.sessions.first_success(|transport| self.next_page(transport)).await?;
            self.wait_for_events(Position::from(page.position)).await?;
            let is_last = !page.more;
            self.writer.apply(page).await?;
            if is_last {
                return Ok(());
            }
        }
    }

    /// Replaces an outdated index with that of peers. Succeeds only if it was written, because a success clears a storage problem.
    async fn import_from_peers(&mut self) -> Result<(), FeedError> {
        let Some(peers) = self.peers.as_ref().filter(|_| !self.index.is_current()) else {
            return Err(SyncError::Unavailable.into());
        };
        let fetch = |after, at| Box::pin(peers.warm_index_page(after, at));
        self.index.import(&mut self.writer, fetch).await?;
        if self.index.is_current() { Ok(()) } else { Err(SyncError::Unavailable.into()) }
    }

    /// Waits until the log is applied up to `at`. Otherwise a file that was uploaded after its vault
    /// became private could be served with the vault's earlier settings.
    async fn wait_for_events(&self, at: Position) -> Result<(), SyncError> {
        let mut applied = self.log.positions.watch();
        let reached = applied.wait_for(|applied| *applied >= at);
        timeout(EVENT_TIMEOUT, reached).await.map(drop).map_err(|_| SyncError::Unavailable)
    }

    async fn next_page(&self, transport: BulkTransport) -> Result<ListWarmChangesResponse, Status> {
        let request =
            ListWarmChangesRequest { region: self.region.clone(), cursor: self.index.cursor() };
        let mut client = WarmFeedServiceClient::new(transport);
        let page = client.list_warm_changes(request).await?.into_inner();
        if Position::from(page.position).epoch != self.log.positions.applied().epoch {
            return Err(Status::unavailable("the control plane is in another log epoch"));
        }
        Ok(page)
    }
}
