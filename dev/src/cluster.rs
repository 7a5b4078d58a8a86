//! Starts the whole system, and stops it.

mod control_planes;

use std::{
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

use anyhow::Context;
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;
use wcdn_proto::{Region, Span};

pub(crate) use self::control_planes::ControlPlanePorts;
use self::control_planes::ControlPlanes;
use crate::{
    control_plane,
    dns::api::DnsSimulator,
    edge::{self, Edge},
    gossip_socket::GossipSocket,
    ipfs::Gateways,
    origins,
    redis::{self, RedisAddress, RedisServer},
    standin::Standin,
    topology::{Ports, REDIS_PORT, REGIONS, Topology, WalrusNetwork},
    tusky::TuskySimulators,
    walrus,
};

/// A running system.
#[derive(Debug)]
pub struct Cluster {
    pub(crate) topology: Box<Topology>,
    standin: Option<Standin>,
    tusky: Option<TuskySimulators>,
    ipfs: Option<Gateways>,
    dns: Option<DnsSimulator>,
    control_planes: ControlPlanes,
    edges: Vec<Edge>,
    redis: Vec<RegionRedis>,
    walrus_shutdown: CancellationToken,
    pub(crate) home: Home,
}

/// Where the system keeps what it must not forget.
#[derive(Debug)]
pub(crate) struct Home {
    pub(crate) path: PathBuf,
    /// Gone with the system, unless a folder was given.
    _temporary: Option<TempDir>,
}

/// The Redis of a region.
#[derive(Debug)]
pub struct RegionRedis {
    /// Whose it is.
    pub region: Region,
    /// The server.
    pub server: RedisServer,
}

impl Cluster {
    /// Starts the stand-in Walrus if the network is local, then the control planes, then every edge.
    ///
    /// # Errors
    /// When a port is taken or a part cannot start; what had started is stopped.
    pub async fn start(topology: &Topology) -> anyhow::Result<Self> {
        Self::start_at(topology, Vec::new()).await
    }

    /// The same, with the first members of the gossip at these places: the control planes, then the
    /// edges in their order.
    ///
    /// # Errors
    /// As [`Self::start`].
    #[wcdn_boxed::boxed]
    pub async fn start_at(topology: &Topology, places: Vec<GossipSocket>) -> anyhow::Result<Self> {
        let mut places = places.into_iter();
        let mut cluster = Self::start_infrastructure(topology).await?;
        let guard = cluster.walrus_shutdown.clone().drop_guard();
        let mut first_listener = None;
        if let Some((_, _, port)) = topology.edges().next() {
            let listener = edge::bind(topology.ports, port).await?;
            cluster.host_sites_at(listener.local_addr()?.port());
            first_listener = Some(listener);
        }
        for n in cluster.control_plane_numbers() {
            cluster.start_control_plane_at(n, places.next()).await?;
        }
        let edges: Vec<_> = cluster.topology.edges().collect();
        for (n, (region, number, port)) in edges.into_iter().enumerate() {
            let mut config = cluster.edge_config(&region, number)?;
            control_plane::configure_edge(&mut config, &cluster.connection_infos());
            if let Some(way) = cluster.topology.control_ways.get(n) {
                config.control.endpoints = vec![format!("http://{way}")];
            }
            config.peer.advertise = cluster.topology.peer_ways.get(n).copied();
            if let Some(origins) = cluster.topology.origin_ways.get(n) {
                config.origins.clone_from(origins);
            }
            let place = places.next();
            let edge =
                edge::start(&cluster.topology, config, port, place, first_listener.take()).await?;
            cluster.edges.push(edge);
        }
        guard.disarm();
        Ok(cluster)
    }

    /// What the rest stands on: a folder, stand-ins for Walrus and IPFS if the network is local, Redis, and PostgreSQL
    /// if there are several control planes.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub(crate) async fn start_infrastructure(topology: &Topology) -> anyhow::Result<Self> {
        let home = Home::of(topology)?;
        let walrus_shutdown = CancellationToken::new();
        let guard = walrus_shutdown.clone().drop_guard();
        let standin = match topology.network {
            WalrusNetwork::Local => Some(
                walrus::start(topology, Ipv4Addr::LOCALHOST.into(), walrus_shutdown.clone())
                    .await?,
            ),
            WalrusNetwork::Public(_) => None,
        };
        let tusky = start_tusky(topology, standin.as_ref(), &walrus_shutdown).await?;
        let ipfs = match topology.ipfs && standin.is_some() {
            true => Some(Gateways::start(topology, walrus_shutdown.clone()).await?),
            false => None,
        };
        let needs_dns = topology.control_plane && topology.control.sites.dns_servers.is_empty();
        let dns = match needs_dns && standin.is_some() {
            true => Some(DnsSimulator::start(topology.ports, &home.path, &walrus_shutdown).await?),
            false => None,
        };
        let mut edge = keyed(topology, &home)?;
        for (region, ..) in topology.edges().filter(|_| topology.region_fills) {
            // Every edge must know these addresses when it starts, and they must survive restarts.
            let address = format!("{}:{}", Ipv4Addr::LOCALHOST, wcdn_postgres::ports::quiet()?);
            edge.region_fills.regions.entry(region).or_default().push(address);
        }
        let mut topology = Box::new(Topology { edge, ..topology.clone() });
        topology.control.sites.dns_servers.extend(dns.as_ref().map(|dns| dns.address));
        let redis = start_redis(&topology, &home).await?;
        let control_planes = ControlPlanes::start_database(&topology, &home).await?;
        guard.disarm();
        Ok(Self {
            topology,
            standin,
            tusky,
            ipfs,
            dns,
            control_planes,
            edges: Vec::new(),
            redis,
            walrus_shutdown,
            home,
        })
    }

    /// Serves sites at `http://SITE.localhost:PORT`, unless the topology sets another sites domain.
    pub(crate) fn host_sites_at(&mut self, port: u16) {
        let sites = &mut self.topology.control.sites;
        if sites.domain.is_empty() {
            (sites.domain, sites.url_scheme) = ("localhost".to_owned(), "http".to_owned());
            sites.url_port = port;
            sites.park_pending_domains = true;
        }
    }

    /// The configuration of the control planes, but for their sockets and files.
    pub(crate) fn control_config(&self) -> anyhow::Result<wcdn_control_plane::Config> {
        let mut config = origins::watch(&self.topology, self.standin.as_ref())?;
        if let Some(tusky) = &self.tusky {
            tusky.add_as_publishers(&mut config, &self.home.path)?;
        }
        Ok(config)
    }

    /// Drains and stops an edge, and starts it with what it kept on disk, at other ports, after its
    /// configuration was changed; its place in [`Self::edges`] stays.
    ///
    /// # Errors
    /// When it cannot be started again; then its place is gone.
    pub async fn restart_edge(
        &mut self,
        n: usize,
        change: impl FnOnce(&mut wcdn_node::Config),
    ) -> anyhow::Result<()> {
        let edge = self.edges.remove(n);
        let mut config = edge.config.clone();
        change(&mut config);
        edge.shutdown.cancel();
        edge.node.join().await;
        self.edges.insert(n, edge::start(&self.topology, config, 0, None, None).await?);
        Ok(())
    }

    /// The configuration of an edge, but for its sockets and its control plane.
    pub(crate) fn edge_config(
        &self,
        region: &Region,
        number: u16,
    ) -> anyhow::Result<wcdn_node::Config> {
        let mut config = self.topology.edge.clone();
        config.node.id = format!("{region}-{number}").parse()?;
        config.node.region = region.clone();
        if self.topology.region_fills
            && let Some(addresses) = config.region_fills.regions.get(region)
            && let Some(address) = addresses.get(usize::from(number) - 1)
        {
            config.region_fills.listen = Some(address.parse()?);
        }
        if !config.cache.disk.path.as_os_str().is_empty() {
            let directory = config.cache.disk.path.join(config.node.id.as_str());
            config.cache.disk.path = std::path::absolute(directory)?;
        }
        // No load balancer stands before these, and Ctrl-C is not to be waited for.
        config.limits.drain_delay = Span::secs(0);
        match self.topology.network {
            WalrusNetwork::Public(network) => config.walrus.network = network,
            WalrusNetwork::Local => config.walrus.n_shards = self.topology.encoding.n_shards(),
        }
        if let Some(standin) = &self.standin {
            if config.origins.is_empty() {
                config.origins = origins::named(&standin.aggregator_urls)?;
            }
            // Else the control plane tells who they are.
            if !self.topology.control_plane {
                config.walrus.storage_nodes.clone_from(&standin.storage_node_urls);
            }
        }
        if let Some(ipfs) = self.ipfs.as_ref().filter(|_| config.ipfs.gateways.is_none()) {
            config.ipfs.gateways = Some(ipfs.urls.clone());
        }
        if let Some(own) = self.redis.iter().find(|own| own.region == *region) {
            config.redis.urls = vec![own.server.url()];
        }
        if self.topology.control_plane {
            config.cluster.key_file = Some(self.home.cluster_key());
            config.node.state_dir =
                Some(self.home.path.join("edges").join(config.node.id.as_str()));
        }
        Ok(config)
    }

    /// Returns the directory that holds the cluster's keys and data.
    pub fn data_dir(&self) -> &Path {
        &self.home.path
    }

    /// The stand-in Walrus, if there is one.
    pub fn standin(&self) -> Option<&Standin> {
        self.standin.as_ref()
    }

    /// The stand-ins for Tusky, if there are any.
    pub fn tusky(&self) -> Option<&TuskySimulators> {
        self.tusky.as_ref()
    }

    /// The IPFS gateways, if there are any.
    pub fn ipfs(&self) -> Option<&Gateways> {
        self.ipfs.as_ref()
    }

    /// Returns the DNS simulator. It runs on a local network whose control plane has no `sites.dns_servers`.
    pub fn dns(&self) -> Option<&DnsSimulator> {
        self.dns.as_ref()
    }

    /// Every edge, region by region.
    pub fn edges(&self) -> &[Edge] {
        &self.edges
    }

    /// The Redis of each region, if there is any.
    pub fn redis(&self) -> &[RegionRedis] {
        &self.redis
    }

    /// Drains every edge, then stops the rest.
    #[wcdn_boxed::boxed]
    pub async fn stop(self) {
        // Whoever waits would else have room for two of it.
        Box::pin(self.drain()).await;
    }

    async fn drain(self) {
        self.edges.iter().for_each(|edge| edge.shutdown.cancel());
        for edge in self.edges {
            edge.node.join().await;
        }
        self.control_planes.stop().await;
        self.walrus_shutdown.cancel();
        if let Some(tusky) = self.tusky {
            tusky.join().await;
        }
        if let Some(dns) = self.dns {
            dns.join().await;
        }
        if let Some(ipfs) = self.ipfs {
            ipfs.join().await;
        }
        if let Some(standin) = self.standin {
            standin.join().await;
        }
    }
}

impl Home {
    fn of(topology: &Topology) -> anyhow::Result<Self> {
        if let Some(data) = &topology.data {
            std::fs::create_dir_all(data)
                .with_context(|| format!("cannot create {}", data.display()))?;
            return Ok(Self { path: std::path::absolute(data)?, _temporary: None });
        }
        let temporary = tempfile::tempdir().context("cannot create a temporary directory")?;
        Ok(Self { path: temporary.path().to_owned(), _temporary: Some(temporary) })
    }

    pub(crate) fn cluster_key(&self) -> PathBuf {
        self.path.join("cluster.key")
    }

    /// Where the API key is that may look only.
    pub(crate) fn read_only_key(&self) -> PathBuf {
        self.path.join("read-only.key")
    }
}

/// Starts both stand-ins for Tusky, if that is wanted and they have a Walrus to store into.
async fn start_tusky(
    topology: &Topology,
    standin: Option<&Standin>,
    shutdown: &CancellationToken,
) -> anyhow::Result<Option<TuskySimulators>> {
    let Some(standin) = standin.filter(|_| topology.tusky) else { return Ok(None) };
    let tusky = TuskySimulators::start(topology, &standin.publisher_url, shutdown.clone()).await?;
    if topology.tusky_files > 0 {
        standin.with_instant_publisher(tusky.seed(topology.tusky_files)).await?;
    }
    Ok(Some(tusky))
}

/// The configuration of edges, with a key of this cluster where one is needed.
fn keyed(topology: &Topology, home: &Home) -> anyhow::Result<wcdn_node::Config> {
    let mut config = topology.edge.clone();
    let key = home.cluster_key();
    let is_needed = topology.control_plane || topology.region_fills || starts_redis(topology);
    if is_needed && config.cluster.key_file.is_none() {
        if !key.exists() {
            redis::write_cluster_key(&key)?;
        }
        config.cluster.key_file = Some(key);
    }
    Ok(config)
}

fn starts_redis(topology: &Topology) -> bool {
    topology.redis && topology.edge.redis.urls.is_empty() && redis::is_installed()
}

/// Starts a Redis for each region, if that is wanted and can be.
async fn start_redis(topology: &Topology, home: &Home) -> anyhow::Result<Vec<RegionRedis>> {
    if !starts_redis(topology) {
        return Ok(Vec::new());
    }
    let mut servers = Vec::new();
    for (n, (region, _)) in (0..).zip(REGIONS).take(topology.regions) {
        let dir = home.path.join("redis").join(region);
        let address = match topology.ports {
            Ports::Documented => RedisAddress::Port(REDIS_PORT + 10 * n),
            Ports::Any => RedisAddress::Socket(dir.join("redis.sock")),
        };
        let server = RedisServer::start(address, &dir, &[]).await?;
        servers.push(RegionRedis { region: region.parse()?, server });
    }
    Ok(servers)
}
