//! Keeps the index of warm files up to date: from a control plane, or from peers during an outage.

use std::{sync::Arc, time::Duration};

use tokio::time::{sleep, timeout};
use tonic::{Code, Status};
use wcdn_types::{
    Backoff, Jitter, Position,
    pb::edge::v1::{
        ListWarmChangesRequest, ListWarmChangesResponse,
        warm_feed_service_client::WarmFeedServiceClient,
    },
};

use super::OpenSessions;
use crate::{
    event_log::Log,
    peer::Peers,
    warm_index::{IndexError, IndexWriter, WarmIndex},
};

/// Minimum pause after the last page, so that a burst of events shares few calls and syncs.
const MIN_INTERVAL: Duration = Duration::from_millis(200);

/// Additional pause without a name event. Some changes to the set have no event.
const IDLE_INTERVAL: Duration = Duration::from_millis(800);

/// Maximum wait for the events that a page reflects. The page is then requested again.
const EVENT_TIMEOUT: Duration = Duration::from_secs(10);

const FEED_BACKOFF: Backoff =
    Backoff::new(Duration::from_millis(200), Duration::from_secs(5)).with_jitter(Jitter::Half);

/// Each retry after a disk error verifies the whole file.
const DISK_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

/// The task that writes the index.
#[derive(Debug)]
pub(crate) struct WarmFeed {
    pub(crate) index: Arc<WarmIndex>,
    pub(crate) region: String,
    pub(crate) log: Arc<Log>,
    pub(crate) sessions: OpenSessions,
    pub(crate) peers: Option<Peers>,
}

#[derive(Debug, thiserror::Error)]
enum SyncError {
    #[error(transparent)]
    Feed(#[from] Status),
    #[error(transparent)]
    Index(#[from] IndexError),
}

impl WarmFeed {
    /// Never returns. Cancelling it closes the index file.
    pub(crate) async fn run(self) {
        let mut writer = IndexWriter::new(Arc::clone(&self.index));
        let mut feed_backoff = FEED_BACKOFF;
        let mut disk_backoff = DISK_BACKOFF;
        loop {
            let result = Box::pin(self.sync(&mut writer)).await;
            match result {
                Ok(()) => {
                    feed_backoff = FEED_BACKOFF;
                    disk_backoff = DISK_BACKOFF;
                    sleep(MIN_INTERVAL).await;
                    let changed = self.index.names_changed().notified();
                    let _is_idle = timeout(IDLE_INTERVAL, changed).await.is_err();
                }
                // A handover or a change of the log epoch is in progress.
                Err(SyncError::Index(IndexError::Locked | IndexError::StalePage)) => {
                    sleep(MIN_INTERVAL).await;
                }
                Err(SyncError::Index(error)) => {
                    tracing::warn!(%error, "cannot update the index of warm files; retrying");
                    sleep(disk_backoff.next_delay()).await;
                }
                Err(SyncError::Feed(error)) => {
                    // An older control plane lacks the service, and outages are logged elsewhere.
                    let is_expected =
                        matches!(error.code(), Code::Unimplemented | Code::Unavailable);
                    if !is_expected && !self.sessions.is_empty() {
                        tracing::warn!(%error, "cannot list the warm files; retrying");
                    }
                    sleep(feed_backoff.next_delay()).await;
                }
            }
        }
    }

    /// Applies all pages that are available.
    async fn sync(&self, writer: &mut IndexWriter) -> Result<(), SyncError> {
        writer.ensure_open().await?;
        if !self.log.positions.trusts_caches() {
            return Ok(());
        }
        if self.sessions.is_empty() {
            if let Some(peers) = self.peers.as_ref().filter(|_| !self.index.is_current()) {
                let fetch = |after, at| Box::pin(peers.warm_index_page(after, at));
                self.index.import(writer, fetch).await?;
            }
            return Ok(());
        }
        loop {
            let page = Box::pin(self.next_page()).await?;
            self.wait_for_events(Position::from(page.position)).await?;
            let is_last = !page.more;
            writer.apply(page).await?;
            if is_last {
                return Ok(());
            }
        }
    }

    /// Waits until the log is applied up to `at`. Otherwise a file that was uploaded after its vault
    /// became private could be served with the vault's earlier settings.
    async fn wait_for_events(&self, at: Position) -> Result<(), Status> {
        let mut applied = self.log.positions.watch();
        let reached = applied.wait_for(|applied| *applied >= at);
        if timeout(EVENT_TIMEOUT, reached).await.is_err() {
            return Err(Status::unavailable("this edge is behind the event log"));
        }
        Ok(())
    }

    /// Requests the next page from each control plane until one succeeds.
    async fn next_page(&self) -> Result<ListWarmChangesResponse, Status> {
        let request =
            ListWarmChangesRequest { region: self.region.clone(), cursor: self.index.cursor() };
        let mut failure = Status::unavailable("no control plane of this log epoch is connected");
        for (_, transport) in self.sessions.bulk_transports().await {
            let mut client = WarmFeedServiceClient::new(transport);
            let response = client.list_warm_changes(request.clone()).await;
            let epoch = self.log.positions.applied().epoch;
            match response.map(tonic::Response::into_inner) {
                Ok(page) if Position::from(page.position).epoch == epoch => return Ok(page),
                Ok(_) => {}
                Err(status) => failure = status,
            }
        }
        Err(failure)
    }
}
