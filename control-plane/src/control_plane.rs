//! A running control plane, and its end.

mod jobs;
mod open_store;
mod serve;
pub(crate) mod start;

use std::{net::SocketAddr, sync::Arc, time::Duration};

use tokio::time::timeout;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_config::Config;
use wcdn_core::services::Services;
use wcdn_daemon::{drain, health::Health};
use wcdn_gossip::frame::IssuerKey;
use wcdn_store::{StoreLock, keys::api_key::ApiKey};

pub use self::start::{StartError, start};

/// A running control plane.
#[derive(Debug)]
pub struct ControlPlane {
    addresses: Addresses,
    health: Health,
    first_key: Option<ApiKey>,
    issuer: IssuerKey,
    services: Arc<Services>,
    config: Box<Config>,
    /// The gRPC port, and the REST port.
    serving: TaskTracker,
    /// Background tasks, and the admin port.
    background: TaskTracker,
    /// The log.
    writing: TaskTracker,
    /// No more calls.
    refuse: CancellationToken,
    /// No more background tasks.
    rest: CancellationToken,
    /// No more writes, and no admin port.
    close: CancellationToken,
    _claim: Option<StoreLock>,
}

/// Where a control plane listens.
#[derive(Debug, Clone, Copy)]
struct Addresses {
    grpc: SocketAddr,
    http: SocketAddr,
    s3: Option<SocketAddr>,
    admin: SocketAddr,
    gossip: Option<SocketAddr>,
}

/// How long the store may take to end; what was acknowledged is on the disk already.
const CLOSE: Duration = Duration::from_secs(5);

#[wcdn_boxed::boxed]
impl ControlPlane {
    pub(crate) fn services(&self) -> Arc<Services> {
        Arc::clone(&self.services)
    }

    /// Where operators and edges are served.
    pub fn grpc_addr(&self) -> SocketAddr {
        self.addresses.grpc
    }

    /// Where the REST API is.
    pub fn http_addr(&self) -> SocketAddr {
        self.addresses.http
    }

    /// Returns the address of the S3 API, if `listen.s3` is set.
    pub fn s3_addr(&self) -> Option<SocketAddr> {
        self.addresses.s3
    }

    /// Where the operator looks.
    pub fn admin_addr(&self) -> SocketAddr {
        self.addresses.admin
    }

    /// Where events go from, to edges.
    pub fn gossip_addr(&self) -> Option<SocketAddr> {
        self.addresses.gossip
    }

    /// Skips time in the schedules of background jobs, so that a test need not wait for one.
    #[doc(hidden)]
    pub fn advance_job_clock(&self, time: Duration) {
        self.services.jobs.clock().advance(time);
    }

    /// Whether it is ready, and whether it lives.
    pub fn health(&self) -> &Health {
        &self.health
    }

    /// The API key that was made because there was none.
    pub fn first_key(&self) -> Option<&ApiKey> {
        self.first_key.as_ref()
    }

    /// The public key that edges need, to know what this control plane signed.
    pub fn issuer_key(&self) -> IssuerKey {
        self.issuer
    }

    /// Waits for shutdown, then drains: readiness is given up at once, after a delay nothing new is
    /// accepted and streams end, calls under way may finish until the deadline, what was accepted is
    /// written. The admin port answers to the end.
    pub async fn join(self) {
        self.refuse.cancelled().await;
        let deadline = self.config.limits.drain_timeout.duration();
        let calls = drain::finish(&self.serving, deadline).await;
        if calls.cut > 0 {
            tracing::warn!(after = ?deadline, "drain timeout reached; closing the remaining connections");
        }
        let Services { lifecycle, records, .. } = &*self.services;
        lifecycle.close_connections.cancel();
        drain::finish(&self.serving, Duration::from_secs(1)).await;
        drain::finish(&lifecycle.tasks, Duration::from_secs(1)).await;
        self.rest.cancel();
        self.close.cancel();
        drain::finish(&self.writing, deadline).await;
        drain::finish(&self.background, Duration::from_secs(1)).await;
        Box::pin(wcdn_backup::job::write_last_segment(&self.config, &records.store)).await;
        drop(timeout(CLOSE, records.store.close()).await);
        tracing::info!("control plane stopped");
    }
}
