//! A cluster that runs each edge and control plane in its own process, so that any of them can be killed and restarted
//! manually.

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
};

use anyhow::Context;
use serde::Serialize;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_proto::Region;

use crate::{
    cluster::{Cluster, ControlPlanePorts},
    control_plane::{self, ConnectionInfo},
    ports,
    process::Process,
    topology::{PEER_PORT, Ports, Topology},
};

#[doc(hidden)]
pub use self::{ControlPlaneProcess as DeskPart, EdgeProcess as EdgePart, ProcessCluster as Apart};

/// A running multi-process cluster.
#[derive(Debug)]
pub struct ProcessCluster {
    infrastructure: Cluster,
    control_planes: Vec<ControlPlaneProcess>,
    edges: Vec<EdgeProcess>,
    processes: TaskTracker,
    shutdown: CancellationToken,
}

/// A control plane process.
#[derive(Debug)]
pub struct ControlPlaneProcess {
    /// Display name.
    pub name: String,
    /// Address of the gRPC API for operators and edges.
    pub grpc: SocketAddr,
    /// Address of the REST API.
    pub http: SocketAddr,
    /// Address of the S3 API.
    pub s3: Option<SocketAddr>,
    /// Address of the health probes and metrics.
    pub admin: SocketAddr,
    /// API key for requests.
    pub key: String,
    issuer_key: String,
    /// Process ID and command line.
    pub run: ProcessInfo,
}

/// An edge process.
#[derive(Debug)]
pub struct EdgeProcess {
    /// Node ID.
    pub name: String,
    /// Region of the edge.
    pub region: Region,
    /// Base URL for viewers.
    pub url: String,
    /// Base URL of the admin listener.
    pub admin_url: String,
    /// Process ID and command line.
    pub run: ProcessInfo,
}

/// The ID and command line of a process.
#[derive(Debug, Clone)]
pub struct ProcessInfo {
    /// Process ID at the first start.
    pub pid: u32,
    /// Command that restarts the process.
    pub command: String,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `ProcessInfo`")]
pub type Run = ProcessInfo;

#[wcdn_boxed::boxed]
impl ProcessCluster {
    /// Starts the Walrus simulator and the supporting servers, then the control planes, then the edges. Each process
    /// gets a configuration file and a log in the `processes` directory.
    ///
    /// # Errors
    /// Fails if a port is in use or a process cannot start. Anything already started is stopped.
    pub async fn start(topology: &Topology) -> anyhow::Result<Self> {
        let infrastructure = Cluster::start_infrastructure(topology).await?;
        let dir = infrastructure.home.path.join("processes");
        std::fs::create_dir_all(&dir)
            .with_context(|| format!("cannot create {}", dir.display()))?;
        let (processes, shutdown) = (TaskTracker::new(), CancellationToken::new());
        let control_planes = Vec::new();
        let mut cluster =
            Self { infrastructure, control_planes, edges: Vec::new(), processes, shutdown };
        let guard = cluster.shutdown.clone().drop_guard();
        let mut first_addresses = None;
        if let Some((_, _, port)) = topology.edges().next() {
            let (edge, admin) = allocate_two_listen_addresses(topology.ports, port)?;
            cluster.infrastructure.host_sites_at(edge.port());
            first_addresses = Some((edge, admin));
        }
        for n in cluster.infrastructure.control_plane_numbers() {
            let control_plane = cluster.start_control_plane(&dir, n).await?;
            cluster.control_planes.push(control_plane);
        }
        for (region, number, port) in topology.edges() {
            let addresses = match first_addresses.take() {
                Some(addresses) => addresses,
                None => allocate_two_listen_addresses(topology.ports, port)?,
            };
            let edge = cluster.start_edge(&dir, region, number, port, addresses).await?;
            cluster.edges.push(edge);
        }
        guard.disarm();
        Ok(cluster)
    }

    async fn start_control_plane(
        &self,
        dir: &Path,
        n: usize,
    ) -> anyhow::Result<ControlPlaneProcess> {
        let (ports, documented) =
            (self.infrastructure.topology.ports, ControlPlanePorts::default_ports_for_instance(n)?);
        let grpc = local_address(ports, documented.grpc)?;
        let (http, admin) =
            (local_address(ports, documented.http)?, local_address(ports, documented.admin)?);
        let (mut config, files) = self.infrastructure.control_plane_files(n)?;
        let key = files.prepare(&mut config)?;
        (config.listen.grpc, config.listen.http, config.listen.admin) = (grpc, http, admin);
        config.listen.gossip = Some(grpc);
        if config.uploads.public_url.is_none() {
            config.uploads.public_url = Some(format!("http://{http}").parse()?);
        }
        config.gossip.seeds = self
            .control_planes
            .iter()
            .map(|control_plane| control_plane.grpc.to_string())
            .collect();
        let (file, name) = match n {
            0 => ("control-plane".to_owned(), "control plane".to_owned()),
            n => (format!("control-plane-{}", n + 1), format!("control plane {}", n + 1)),
        };
        let file = write_config(dir, &file, &config)?;
        let process = Process::start("wcdn-control-plane", &file, "control plane started").await?;
        let issuer_key =
            process.said("issuer_key").context("the control plane did not log its issuer key")?;
        let issuer_key = issuer_key.to_owned();
        let s3 = process.said("s3").and_then(|address| address.parse().ok());
        let run = supervise(&name, process, &self.processes, &self.shutdown);
        Ok(ControlPlaneProcess { name, grpc, http, s3, admin, key, issuer_key, run })
    }

    async fn start_edge(
        &self,
        dir: &Path,
        region: Region,
        number: u16,
        port: u16,
        (edge, admin): (SocketAddr, SocketAddr),
    ) -> anyhow::Result<EdgeProcess> {
        let mut config = self.infrastructure.edge_config(&region, number)?;
        let name = config.node.id.to_string();
        (config.listen.edge, config.listen.admin) = (edge, admin);
        if self.infrastructure.topology.peers {
            config.listen.peer =
                Some(local_address(self.infrastructure.topology.ports, port + PEER_PORT)?);
        }
        config.gossip.listen = Some(admin);
        let control_planes = self.control_planes.iter().map(|control_plane| ConnectionInfo {
            grpc: control_plane.grpc,
            gossip: control_plane.grpc,
            issuer_key: control_plane.issuer_key.clone(),
        });
        control_plane::configure_edge(&mut config, &control_planes.collect::<Vec<_>>());
        let file = write_config(dir, &name, &config)?;
        let process = Process::start("wcdn-node", &file, "edge started").await?;
        let run = supervise(&name, process, &self.processes, &self.shutdown);
        let (url, admin_url) = (format!("http://{edge}"), format!("http://{admin}"));
        Ok(EdgeProcess { name, region, url, admin_url, run })
    }

    /// Returns the simulators and servers that the processes depend on.
    pub fn infrastructure(&self) -> &Cluster {
        &self.infrastructure
    }

    /// Returns the first control plane.
    ///
    /// # Panics
    /// Panics if the cluster has no control plane.
    pub fn control_plane(&self) -> &ControlPlaneProcess {
        self.control_planes.first().expect("a control plane")
    }

    /// Returns all control planes.
    pub fn control_planes(&self) -> &[ControlPlaneProcess] {
        &self.control_planes
    }

    /// Returns all edges, ordered by region.
    pub fn edges(&self) -> &[EdgeProcess] {
        &self.edges
    }

    /// Drains the processes that this cluster started, then stops the infrastructure. Manually restarted processes keep
    /// running.
    pub async fn stop(self) {
        self.shutdown.cancel();
        self.processes.close();
        self.processes.wait().await;
        self.infrastructure.stop().await;
    }
}

/// Monitors a process and stops it at shutdown.
fn supervise(
    name: &str,
    mut process: Process,
    tasks: &TaskTracker,
    shutdown: &CancellationToken,
) -> ProcessInfo {
    let run = ProcessInfo { pid: process.pid(), command: process.command().to_owned() };
    let (name, command, shutdown) = (name.to_owned(), run.command.clone(), shutdown.clone());
    tasks.spawn(async move {
        match shutdown.run_until_cancelled(process.ended()).await {
            Some(Ok(status)) => {
                println!("  {name} exited ({status}). To restart it, run:\n    {command}")
            }
            Some(Err(error)) => {
                tracing::warn!(name, %error, "cannot check whether the process is running")
            }
            None => process.stop().await,
        }
    });
    run
}

/// Returns addresses for a documented port and the next one, or for two free ports.
fn allocate_two_listen_addresses(
    ports: Ports,
    documented: u16,
) -> anyhow::Result<(SocketAddr, SocketAddr)> {
    Ok((local_address(ports, documented)?, local_address(ports, documented + 1)?))
}

/// Returns a localhost address with the documented port, or with a free port.
fn local_address(ports: Ports, documented: u16) -> anyhow::Result<SocketAddr> {
    let port = match ports {
        Ports::Documented => documented,
        Ports::Any => ports::quiet()?,
    };
    Ok(SocketAddr::from((Ipv4Addr::LOCALHOST, port)))
}

/// Writes a configuration file and returns its absolute path, so that the process can start from any directory.
fn write_config(dir: &Path, name: &str, config: &impl Serialize) -> anyhow::Result<PathBuf> {
    let file = std::path::absolute(dir.join(format!("{name}.toml")))?;
    let text = toml::to_string(config).context("cannot serialize the configuration as TOML")?;
    std::fs::write(&file, text).with_context(|| format!("cannot write {}", file.display()))?;
    Ok(file)
}
