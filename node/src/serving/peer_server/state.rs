//! Responses to a new edge's requests for this edge's state.

use std::sync::Arc;

use bytes::Bytes;
use http::{Response, StatusCode};
use prost::Message as _;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    task::spawn_blocking,
};

use super::body::Body;
use crate::{
    event_log::{Log, disk::Disk},
    hosting::Hosting,
    names::NameCache,
    peer::state::{EdgeState, EdgeStatus, STATE_PATH, STATUS_PATH, parse_warm_index_path},
    region_drain::RegionDrain,
};

/// The parts of an edge that a new peer copies.
#[derive(Debug)]
pub(crate) struct LocalState {
    pub(crate) log: Arc<Log>,
    pub(crate) names: Arc<NameCache>,
    pub(crate) hosting: Arc<Hosting>,
    pub(crate) drain: RegionDrain,
    pub(crate) disk: Option<Arc<Disk>>,
}

/// The handler of state requests.
#[derive(Debug)]
pub(super) struct StateServer {
    local: Arc<LocalState>,
    /// If false, only the status is served, which has no secrets and which readiness needs.
    may_export: bool,
    /// Allows one export in memory at a time.
    exports: Arc<Semaphore>,
}

/// An encoded state, which holds its permit until the last byte is sent.
struct Export {
    bytes: Vec<u8>,
    _permit: OwnedSemaphorePermit,
}

impl AsRef<[u8]> for Export {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl LocalState {
    pub(crate) fn status(&self) -> EdgeStatus {
        EdgeStatus {
            // Read first, so that a loaded edge never reports the content that it had before.
            is_loaded: self.is_loaded(),
            position: Some(self.log.positions.applied().into()),
            lineage: self.log.lineage.id(self.log.keys.pepper()),
            has_content: self.names.holds_sites_or_names(),
            drain: Some(self.drain.to_wire()),
        }
    }

    pub(crate) fn is_loaded(&self) -> bool {
        self.log.positions.trusts_caches() && self.hosting.has_sites(&self.names)
    }

    /// Blocks on disk I/O.
    fn export(&self) -> Option<EdgeState> {
        let fresh_from = self.names.fresh_from();
        let disk = self.disk.as_ref().filter(|it| self.is_loaded() && it.proof().is_some())?;
        // Events continue to arrive. The position is read first and the proof last, so that they enclose everything else.
        let position = self.log.positions.applied();
        let (hosts, certificates) = self.hosting.export_hosts()?;
        let state = EdgeState {
            checkpoint: disk.encode_checkpoint(&self.log, position)?.into(),
            routes: self.names.export_routes().into(),
            names: self.names.export_names()?.into(),
            vaults: self.names.export_vaults().into(),
            ids: self.names.ids.export().into(),
            committee: disk.committee().map(Bytes::from),
            hosts: Some(hosts),
            certificates,
            incomplete_routes: self.hosting.incomplete_routes(),
            proof: disk.proof(),
        };
        // A log snapshot discards the routes.
        (self.names.fresh_from() == fresh_from).then_some(state)
    }
}

impl StateServer {
    pub(super) fn new(local: Arc<LocalState>, may_export: bool) -> Self {
        Self { local, may_export, exports: Arc::new(Semaphore::new(1)) }
    }

    /// Returns `None` for any other request.
    pub(super) async fn respond(&self, path: &str) -> Option<Response<Body>> {
        let body = match path {
            STATUS_PATH => Some(Bytes::from(self.local.status().encode_to_vec())),
            STATE_PATH if self.may_export => self.export().await,
            STATE_PATH => None,
            _ => {
                let after = parse_warm_index_path(path)?;
                Box::pin(self.export_warm_page(after)).await
            }
        };
        let status = if body.is_some() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        let mut response = Response::new(Body::from_bytes(body.unwrap_or_default()));
        *response.status_mut() = status;
        Some(response)
    }

    async fn export_warm_page(&self, after: Bytes) -> Option<Bytes> {
        if !self.may_export {
            return None;
        }
        Some(self.local.names.export_warm_index(after).await?.encode_to_vec().into())
    }

    async fn export(&self) -> Option<Bytes> {
        let permit = Arc::clone(&self.exports).try_acquire_owned().ok()?;
        let local = Arc::clone(&self.local);
        let encoding = spawn_blocking(move || {
            let bytes = local.export()?.encode_to_vec();
            Some(Bytes::from_owner(Export { bytes, _permit: permit }))
        });
        encoding.await.ok()?
    }
}
