//! An in-process control plane for the development cluster, and the details that edges need to connect to it.

use std::{
    collections::BTreeSet,
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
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
    /// Address of the gRPC API for operators and edges.
    pub grpc: SocketAddr,
    /// Address of the REST API.
    pub http: SocketAddr,
    /// Address of the health probes and metrics.
    pub admin: SocketAddr,
    /// Address for gossip datagrams from edges.
    pub gossip: SocketAddr,
    /// API key for requests.
    pub key: String,
    shutdown: CancellationToken,
    plane: wcdn_control_plane::ControlPlane,
}

/// The listening sockets of a control plane.
#[derive(Debug)]
pub struct Sockets {
    /// Listener for the gRPC API.
    pub grpc: TcpListener,
    /// Listener for the REST API.
    pub http: TcpListener,
    /// Listener for health probes and metrics.
    pub admin: TcpListener,
    /// Socket for gossip.
    pub gossip: UdpSocket,
    /// Gossip address that is advertised to edges.
    pub advertise: SocketAddr,
}

/// The file locations and API key of one control plane in a cluster.
#[derive(Debug)]
pub(crate) struct ControlPlaneFiles {
    /// This control plane's directory.
    pub(crate) home: PathBuf,
    /// The first control plane's directory, which holds the shared secrets.
    pub(crate) shared_dir: PathBuf,
    pub(crate) cluster_key: PathBuf,
    /// The API key to accept. If `None`, one is generated and saved.
    pub(crate) key: Option<String>,
}

/// The details that an edge needs to connect to a control plane.
#[derive(Debug, Clone)]
pub(crate) struct ConnectionInfo {
    pub(crate) grpc: SocketAddr,
    pub(crate) gossip: SocketAddr,
    pub(crate) issuer_key: String,
}

impl ControlPlane {
    /// Returns the control plane's internals, for benchmarks.
    #[doc(hidden)]
    pub fn internals(&self) -> wcdn_control_plane::bench::Internals {
        wcdn_control_plane::bench::Internals::of(&self.plane)
    }

    /// Starts a control plane. `key` is the API key that `config` accepts.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub async fn start(sockets: Sockets, mut config: Config, key: String) -> anyhow::Result<Self> {
        config.gossip.advertise = Some(sockets.advertise);
        let (grpc, gossip) = (sockets.grpc.local_addr()?, sockets.advertise);
        let (http, admin) = (sockets.http.local_addr()?, sockets.admin.local_addr()?);
        if config.uploads.public_url.is_none() && !http.ip().is_unspecified() {
            config.uploads.public_url = Some(format!("http://{http}").parse()?);
        }
        let Sockets {
            grpc: grpc_listener,
            http: http_listener,
            admin: admin_listener,
            gossip: socket,
            ..
        } = sockets;
        let listeners = Listeners {
            grpc: grpc_listener,
            http: http_listener,
            admin: admin_listener,
            gossip: Some(socket),
        };
        let shutdown = CancellationToken::new();
        let plane = wcdn_control_plane::start(config, listeners, shutdown.clone()).await?;
        Ok(Self { grpc, http, admin, gossip, key, shutdown, plane })
    }

    /// Returns the address of the S3 API, if it is enabled.
    pub fn s3_addr(&self) -> Option<SocketAddr> {
        self.plane.s3_addr()
    }

    /// Configures an edge to follow only this control plane.
    pub fn connect_edge(&self, edge: &mut wcdn_node::Config) {
        configure_edge(edge, &[self.connection_info()]);
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `connect_edge`")]
    pub fn introduce(&self, edge: &mut wcdn_node::Config) {
        self.connect_edge(edge)
    }

    /// Moves the clock of the background jobs forward, so that those that are due run.
    pub fn advance_job_clock(&self, time: Duration) {
        self.plane.advance_job_clock(time);
    }

    pub(crate) fn connection_info(&self) -> ConnectionInfo {
        let issuer_key = self.plane.issuer_key().to_string();
        ConnectionInfo { grpc: self.grpc, gossip: self.gossip, issuer_key }
    }

    /// Drains and stops the control plane.
    pub async fn stop(self) {
        self.shutdown.cancel();
        self.plane.join().await;
    }
}

/// Sets an edge's gossip seeds and issuer keys, and its control plane endpoints unless it already has some.
pub(crate) fn configure_edge(edge: &mut wcdn_node::Config, control_planes: &[ConnectionInfo]) {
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

impl ControlPlaneFiles {
    /// Creates the control plane's directory and writes its own and the shared file paths into `config`. Returns the
    /// API key that it will accept.
    ///
    /// # Errors
    /// Fails if the directory is not writable.
    pub(crate) fn prepare(&self, config: &mut Config) -> anyhow::Result<String> {
        for folder in [&self.home, &self.shared_dir] {
            std::fs::create_dir_all(folder)
                .with_context(|| format!("cannot create {}", folder.display()))?;
        }
        let key_file = self.shared_dir.join("api.key");
        let key = load_or_create_api_key(&key_file, self.key.as_deref())?;
        config.store.path = self.home.join("control-plane.db");
        config.cluster.key_file.clone_from(&self.cluster_key);
        config.cluster.signing_key_file = self.shared_dir.join("signing.key");
        config.encryption.master_key_file = Some(self.shared_dir.join("master.key"));
        config.keys.fixed_key_file = Some(key_file);
        config.limits.drain_delay = Span::secs(0);
        Ok(key)
    }
}

/// Returns the given key, else the saved key, else a new one.
fn load_or_create_api_key(file: &Path, given: Option<&str>) -> anyhow::Result<String> {
    let key = match (given, std::fs::read_to_string(file)) {
        (Some(given), _) => given.to_owned(),
        (None, Ok(saved)) => return Ok(saved.trim().to_owned()),
        (None, Err(_)) => ApiKey::generate().expose().to_owned(),
    };
    secret_file::write(file, &key)?;
    Ok(key)
}
