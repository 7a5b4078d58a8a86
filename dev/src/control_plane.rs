//! A control plane of the whole, and what its edges need to know of it.

use std::{
    collections::BTreeSet,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use anyhow::Context;
use tokio::net::{TcpListener, UdpSocket};
use tokio_util::sync::CancellationToken;
use wcdn_control_plane::{ApiKey, Config, Listeners};
use wcdn_proto::Span;

use crate::secret_file;

#[doc(hidden)]
pub use self::{ControlPlane as Desk, Sockets as Place};

/// A running control plane.
#[derive(Debug)]
pub struct ControlPlane {
    /// Where operators and edges are served.
    pub grpc: SocketAddr,
    /// Where the REST API is.
    pub http: SocketAddr,
    /// Where the operator looks.
    pub admin: SocketAddr,
    /// Where edges send datagrams.
    pub gossip: SocketAddr,
    /// What calls need.
    pub key: String,
    shutdown: CancellationToken,
    plane: wcdn_control_plane::ControlPlane,
}

/// Where a control plane listens.
#[derive(Debug)]
pub struct Sockets {
    /// gRPC.
    pub grpc: TcpListener,
    /// REST.
    pub http: TcpListener,
    /// Probes and metrics.
    pub admin: TcpListener,
    /// Datagrams.
    pub gossip: UdpSocket,
    /// Where edges reach the latter.
    pub advertise: SocketAddr,
}

/// What makes a control plane one of a system's.
#[derive(Debug)]
pub(crate) struct Files {
    /// Its folder.
    pub(crate) home: PathBuf,
    /// That of the first one, with the secrets that all share.
    pub(crate) first: PathBuf,
    pub(crate) cluster_key: PathBuf,
    /// The API key that is to be valid; one is made and kept if not given.
    pub(crate) key: Option<String>,
}

/// What an edge needs to know of a control plane.
#[derive(Debug, Clone)]
pub(crate) struct Contact {
    pub(crate) grpc: SocketAddr,
    pub(crate) gossip: SocketAddr,
    pub(crate) issuer_key: String,
}

impl ControlPlane {
    /// It from within, for benches.
    #[doc(hidden)]
    pub fn internals(&self) -> wcdn_control_plane::bench::Internals {
        wcdn_control_plane::bench::Internals::of(&self.plane)
    }

    /// Starts it; `key` is the API key that its configuration makes valid.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub async fn start(place: Sockets, mut config: Config, key: String) -> anyhow::Result<Self> {
        config.gossip.advertise = Some(place.advertise);
        let (grpc, gossip) = (place.grpc.local_addr()?, place.advertise);
        let (http, admin) = (place.http.local_addr()?, place.admin.local_addr()?);
        let Sockets { grpc: calls, http: rest, admin: probes, gossip: socket, .. } = place;
        let listeners = Listeners { grpc: calls, http: rest, admin: probes, gossip: Some(socket) };
        let shutdown = CancellationToken::new();
        let plane = wcdn_control_plane::start(config, listeners, shutdown.clone()).await?;
        Ok(Self { grpc, http, admin, gossip, key, shutdown, plane })
    }

    /// What an edge's configuration must say to follow it, and no other.
    pub fn introduce(&self, edge: &mut wcdn_node::Config) {
        introduce(edge, &[self.contact()]);
    }

    pub(crate) fn contact(&self) -> Contact {
        let issuer_key = self.plane.issuer_key().to_string();
        Contact { grpc: self.grpc, gossip: self.gossip, issuer_key }
    }

    /// Drains and stops it.
    pub async fn stop(self) {
        self.shutdown.cancel();
        self.plane.join().await;
    }
}

/// Says in an edge's configuration where its control planes are, unless it knows, and by which keys they
/// sign.
pub(crate) fn introduce(edge: &mut wcdn_node::Config, control_planes: &[Contact]) {
    if control_planes.is_empty() {
        return;
    }
    if edge.control.endpoints.is_empty() {
        edge.control.endpoints = control_planes
            .iter()
            .map(|control_plane| format!("http://{}", control_plane.grpc))
            .collect();
    }
    edge.gossip.seeds =
        control_planes.iter().map(|control_plane| control_plane.gossip.to_string()).collect();
    let keys: BTreeSet<_> =
        control_planes.iter().map(|control_plane| control_plane.issuer_key.clone()).collect();
    edge.gossip.issuer_keys = keys.into_iter().collect();
}

impl Files {
    /// Makes the folder of a control plane, and says in its configuration what lies there, and what lies
    /// with the first one. Returns the API key that it will take.
    ///
    /// # Errors
    /// When the folder cannot be written.
    pub(crate) fn prepare(&self, config: &mut Config) -> anyhow::Result<String> {
        for folder in [&self.home, &self.first] {
            std::fs::create_dir_all(folder)
                .with_context(|| format!("cannot create {}", folder.display()))?;
        }
        let key_file = self.first.join("api.key");
        let key = api_key(&key_file, self.key.as_deref())?;
        config.store.path = self.home.join("control-plane.db");
        config.cluster.key_file.clone_from(&self.cluster_key);
        config.cluster.signing_key_file = self.first.join("signing.key");
        config.keys.fixed_key_file = Some(key_file);
        config.limits.drain_delay = Span::secs(0);
        Ok(key)
    }
}

/// The key that is given, or the one that the folder has, or a new one.
fn api_key(file: &Path, given: Option<&str>) -> anyhow::Result<String> {
    let key = match (given, std::fs::read_to_string(file)) {
        (Some(given), _) => given.to_owned(),
        (None, Ok(kept)) => return Ok(kept.trim().to_owned()),
        (None, Err(_)) => ApiKey::generate().expose().to_owned(),
    };
    secret_file::write(file, &key)?;
    Ok(key)
}
