//! An edge put together from its parts, and taken apart again.

mod api_proxy;
mod checkpoint;
mod follow;
mod gossip;
mod peering;
mod region_fills;
mod reload;
mod startup;
mod tls;

use std::{array, io, net::SocketAddr, sync::Arc, time::Duration};

use tokio::net::TcpListener;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_daemon::{admin, config::Problems, drain, health::Health, secret::Key, tls::Certificates};
use wcdn_walrus::{Encoding, HttpClient, HttpOptions};

use self::peering::Peering;
pub use self::{follow::Following, reload::Reloaded};
use crate::{
    access_log::{AccessLog, Settings},
    acme::{self, challenges::Challenges},
    cache::{
        self, Cache,
        disk::DiskTier,
        fill::{Context, Fills},
        redis::{self, Redis, record::Attestor, rewarm},
        scrub,
    },
    compression::Compressor,
    config::{Config, Mode},
    decryption::{Decryptions, MAX_CONCURRENT_COPIES},
    edge::{self, Cors, Edge, ResponseHeaders, SiteRulesCache, Transport, Viewers, response},
    event_log::{self, Log},
    hosting::{Hosting, SitesReadyGauge},
    ipfs::IpfsClient,
    listeners::Listeners,
    metrics::Metrics,
    names,
    object::Objects,
    origin::{self, Pool},
    passwords::PasswordChecker,
    peer::view::View,
    peer_server,
    pending::PendingFiles,
    pins,
    quilt::{self, Quilts},
    secrets::Secrets,
    storage_nodes::{Membership, StorageNodes},
    verify::Verifier,
};

/// A running edge.
#[derive(Debug)]
pub struct Node {
    edge: SocketAddr,
    tls: Option<SocketAddr>,
    admin: SocketAddr,
    health: Health,
    serving: Arc<Edge>,
    /// The certificates that are reloaded from files.
    certificates: Vec<Certificates>,
    /// What it was started with.
    config: Config,
    /// What lets connections in.
    accepting: TaskTracker,
    /// Viewers' connections.
    connections: TaskTracker,
    /// Fills and late checks.
    work: TaskTracker,
    services: TaskTracker,
    /// Stops accepting, and connections once they have answered.
    refuse: CancellationToken,
    /// Cuts connections, and what they might wait for.
    cut: CancellationToken,
    /// Stops the admin port, last of all; a port that is shared has stopped by then.
    close: CancellationToken,
    access_log: AccessLog,
    following: Option<Following>,
}

/// Why an edge cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The configuration makes no sense.
    #[error("invalid configuration")]
    Config(#[source] Problems),
    /// The system refuses something.
    #[error("cannot start {what}")]
    System {
        /// What was being started.
        what: &'static str,
        /// What the system said.
        #[source]
        cause: io::Error,
    },
}

/// How long an idle connection to an origin is kept: shorter than what origins usually allow, so
/// that a request rarely meets a connection that is just being closed.
const POOL_IDLE: Duration = Duration::from_secs(15);

/// Starts an edge on bound sockets; it runs until `shutdown`, then drains.
///
/// # Errors
/// [`StartError`], before anything runs.
pub fn start(
    config: Config,
    listeners: Listeners,
    shutdown: CancellationToken,
) -> Result<Node, StartError> {
    config.check().map_err(StartError::Config)?;
    let secrets = Secrets::read(&config).map_err(StartError::Config)?;
    let system = |what| move |cause| StartError::System { what, cause };
    let tls = listeners.tls.as_ref().map(TcpListener::local_addr).transpose();
    let addresses = (
        listeners.edge.local_addr().map_err(system("the edge port"))?,
        tls.map_err(system("the TLS port"))?,
        listeners.admin.local_addr().map_err(system("the admin port"))?,
    );
    let [work, accepting, connections, services] = array::from_fn(|_| TaskTracker::new());
    let (cut, close) = (CancellationToken::new(), CancellationToken::new());
    let (metrics, mut registry) =
        Metrics::new(config.node.region.as_str(), config.node.id.as_str());
    let metrics = Arc::new(metrics);
    let access_log =
        AccessLog::start(Settings::new(&config.access_log), metrics.edge.log_dropped.clone())
            .map_err(system("the access log"))?;
    let kept =
        follow::kept(&config, &metrics).map_err(system("the state store (node.state_dir)"))?;
    let log = follow::log(&config, kept.as_ref().map(|(_, kept)| kept), &metrics);
    let has_saved_state = log.has_started_serving();
    let view = peering::view(&config, &listeners).map_err(system("the peer port"))?;
    let mut peering = Peering::new(&config, &secrets, &view, &log, &metrics, &work, &cut)
        .map_err(system("TLS between nodes (cluster.key_file)"))?;
    let context = (&metrics, &access_log, &log, &peering, view);
    let edge = assemble(&config, &secrets, context, work.clone(), cut.clone())
        .map_err(system("the worker threads"))?;
    let edge = Arc::new_cyclic(|this| Edge { this: this.clone(), ..edge });
    let tls_transport = listeners.tls.as_ref().map(|_| tls::transport(&edge, &secrets));
    let tls_transport = tls_transport.transpose().map_err(system("the TLS port"))?;
    let api_proxy = api_proxy::Proxy::bind(&config, &secrets, &edge)
        .map_err(system("the API port (api_proxy.listen)"))?;
    let region_server = region_fills::start(&config, &secrets, &edge, &mut registry, &work)
        .map_err(system("fills between regions"))?;
    let region_listener = region_server.as_ref().map(|(_, listener)| listener);
    let wide_area = [Some(&listeners.edge), listeners.tls.as_ref(), region_listener];
    let congestion = config.listen.congestion_control.apply(wide_area.into_iter().flatten());
    let following = follow::start(
        &config,
        &secrets,
        (&edge, &metrics),
        kept,
        peering.peers.clone(),
        (addresses.0, &congestion),
        (&services, &close),
    )
    .map_err(system("the control plane session"))?;
    if let (Some(following), Some(socket)) = (&following, listeners.gossip) {
        let gossip =
            gossip::start(&config, &secrets, following, socket, &mut registry, &close, &services);
        if let Some(gossip) = gossip {
            peering.follow(gossip, &edge.view, &log, &services, &close);
        }
    }
    let gate = following.as_ref().map(|it| peering.bootstrap(&config, it, &services, &close));
    cache::metrics::register_cache(&mut registry, &edge.cache);
    cache::disk::metrics::register(&mut registry, &edge.cache);
    edge.compressor.register_metrics(&mut registry);
    edge.images.register_metrics(&mut registry);
    event_log::metrics::register_log(&mut registry, &log);
    names::metrics::register_name_cache_gauges(&mut registry, &edge.names);
    let (hosting, names) = (Arc::clone(&edge.hosting), Arc::clone(&edge.names));
    registry.register_collector(Box::new(SitesReadyGauge(hosting.clone(), names.clone())));
    if let Some(following) = &following {
        pins::metrics::register_pins(&mut registry, &edge.cache, &following.pins);
    }
    origin::metrics::register_pool(&mut registry, edge.fills.pool());
    let (challenges, ends) = (&edge.challenges, (&services, &shutdown));
    let (shown, roots) = (secrets.certificates.as_ref(), secrets.acme_roots.as_ref());
    let acme = acme::start(&config, shown, roots, challenges, &mut registry, ends);
    let certificates =
        tls::watch_certificates(&config, &secrets, &mut registry, (&services, &close));
    let (health, pool) = (Health::new(), edge.fills.pool().clone());
    let cordon = edge.viewers.cordon.clone();
    let admin = admin::Admin::new(registry, health.clone())
        .hold(move || gate.as_ref()?.reason())
        .cordon(move || cordon.reason())
        .remark(move || {
            let sites = hosting.readiness_problem(&names).map(str::to_owned);
            let lines = acme.as_ref().and_then(|acme| acme.remark()).into_iter().chain(sites);
            lines.reduce(|first, second| format!("{first}\n{second}"))
        })
        .check("/readyz/control-plane", follow::session_check(following.as_ref()))
        .page("/debug/origins", move || format!("{:#}\n", pool.describe()));
    // Where the port is shared with the process that takes over, it is left to that one at once.
    let leave = if config.listen.reuse_port { shutdown.clone() } else { close.clone() };
    services.spawn(admin::serve(listeners.admin, admin, leave));
    let refuse = CancellationToken::new();
    let accept = |listener, transport| {
        let (edge, tasks) = (Arc::clone(&edge), connections.clone());
        let letting_in = edge::accept(listener, transport, edge, tasks, refuse.clone());
        accepting.spawn(health.needs("a viewer listener", letting_in));
    };
    accept(listeners.edge, Transport::Plain);
    if let Some((listener, transport)) = listeners.tls.zip(tls_transport) {
        accept(listener, transport);
    }
    if let Some(proxy) = api_proxy {
        let serving = proxy.serve(work.clone(), refuse.clone(), cut.clone());
        accepting.spawn(health.needs("the API port", serving));
    }
    peering.serve(&config, &edge, listeners.peer, &connections, &refuse, &accepting);
    if let Some((server, listener)) = region_server {
        let tasks = (connections.clone(), edge.viewers.streams.clone());
        accepting.spawn(peer_server::serve(server, listener, tasks, refuse.clone(), cut.clone()));
    }
    let (starting, redis) = (health.clone(), edge.fills.redis().cloned());
    let grace = config.control.start_grace.duration();
    if let Some(following) = &following
        && config.cluster.serve_saved_state
        && !config.cluster.strict
        && has_saved_state
    {
        let resuming = startup::resume_in_outage(Arc::clone(&log), following.join_status.clone());
        services.spawn(close.clone().run_until_cancelled_owned(resuming));
    }
    let knowing = startup::wait_for_control_plane(
        Arc::clone(&log),
        Arc::clone(&edge.hosting),
        Arc::clone(&edge.names),
        grace,
    );
    let loading = startup::wait_for_disk(Arc::clone(&edge.cache), edge.names.warm_index().cloned());
    services.spawn(close.clone().run_until_cancelled_owned(async move {
        if let Some(redis) = redis {
            redis.settled().await;
        }
        tokio::join!(knowing, loading);
        starting.ready();
    }));
    let (leaving, limiting, refusing) = (health.clone(), Arc::clone(&edge), refuse.clone());
    services.spawn(async move {
        shutdown.cancelled().await;
        leaving.draining();
        limiting.viewers.send_away();
        tokio::time::sleep(limiting.viewers.limits.load().drain_delay.duration()).await;
        refusing.cancel();
    });
    let node = Node {
        edge: addresses.0,
        tls: addresses.1,
        admin: addresses.2,
        health,
        serving: edge,
        certificates,
        config,
        accepting,
        connections,
        work,
        services,
        refuse,
        cut,
        close,
        access_log,
        following,
    };
    tracing::info!(
        region = %node.config.node.region, node = %node.config.node.id,
        edge = %node.edge, tls = node.tls.map(tracing::field::display), admin = %node.admin, origins = node.config.origins().len(),
        congestion_control = congestion.active,
        "edge started"
    );
    Ok(node)
}

/// The parts of an edge, in the order in which they need each other.
fn assemble(
    config: &Config,
    secrets: &Secrets,
    (metrics, access_log, log, peering, view): (
        &Arc<Metrics>,
        &AccessLog,
        &Arc<Log>,
        &Peering,
        View,
    ),
    work: TaskTracker,
    cut: CancellationToken,
) -> io::Result<Edge> {
    let encoding = Encoding::new(config.walrus.n_shards)
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?;
    let options = HttpOptions {
        connect_timeout: config.fetch.connect_timeout.duration(),
        pool_idle_timeout: POOL_IDLE,
        // Fewer, and an edge under load would connect anew all the time.
        max_idle_per_host: config.fetch.max_per_origin,
        dns: config.dns.options(),
        ..HttpOptions::default()
    };
    let http = HttpClient::new(options.clone());
    let cache = Cache::new(&config.cache, config.verify.mode != Mode::Off, Arc::clone(log));
    let cache = Arc::new(cache.with_disk(DiskTier::open(&config.cache, log)?));
    let redis = regional(config, secrets, &cache, metrics, &work, &cut);
    scrub(config, &cache, metrics, &work, &cut);
    let ends = (work.clone(), cut.clone());
    let storage_nodes = StorageNodes::new(Vec::new(), encoding, &metrics.proof, ends);
    let membership =
        Membership::new(&config.walrus, storage_nodes.nodes(), &metrics.proof, &http, options);
    let context = Context {
        cache: Arc::clone(&cache),
        redis,
        peers: peering.peers.clone(),
        notes: peering.notes.clone(),
        pool: Pool::new(config.origins(), &http, config.fetch.clone(), &metrics.origin),
        verifier: Verifier::start_with(&config.verify, encoding, &metrics.verify, config.liveness)?
            .with_storage_nodes(storage_nodes.clone()),
        metrics: Arc::clone(&metrics.fill),
        tasks: work.clone(),
        shutdown: cut.clone(),
    };
    let fills = Fills::new(config, encoding, context);
    let quilts = quilt::QuiltReadContext {
        encoding,
        cache: Arc::clone(&cache),
        fills: fills.clone(),
        storage_nodes,
        metrics: Arc::clone(&metrics.verify),
        cores: quilt::QuiltReadContext::new_cpu_semaphore(),
    };
    Ok(Edge {
        this: std::sync::Weak::new(),
        quilts: Quilts::new(quilts),
        pending: Arc::new(PendingFiles::new(
            Arc::clone(&cache),
            fills.clone(),
            peering.peers.clone(),
        )),
        objects: Objects::new(fills.clone()),
        ipfs: IpfsClient::new(config, &http, Arc::clone(log), &metrics.ipfs),
        names: follow::names(config, secrets, log, metrics),
        sites: SiteRulesCache::new(&config.names),
        hosting: Arc::new(Hosting::new(config, secrets)),
        decryptions: Decryptions::new(MAX_CONCURRENT_COPIES),
        images: edge::Images::new(config, &cache, peering.peers.clone(), &work, &cut),
        passwords: PasswordChecker::new(work.clone()),
        hash_checker: edge::HashChecker::new(
            metrics.edge.hash_mismatches.clone(),
            work,
            cut.clone(),
        ),
        compressor: Compressor::start(config, &cache)?,
        cache,
        fills,
        membership: Arc::new(membership),
        metrics: Arc::clone(&metrics.edge),
        log: Arc::clone(log),
        content_only: config.content.only,
        view,
        access_log: access_log.clone(),
        response_headers: ResponseHeaders::new(&config.node.id, &Cors::new(&config.cors)),
        challenges: Challenges::default(),
        hsts: config.tls.hsts.as_ref().map(response::hsts),
        custom_domain_hsts: config.tls.hsts.as_ref().map(|it| response::hsts(&it.max_age_only())),
        cors: Cors::new(&config.cors),
        patience: config.fetch.first_byte_timeout.duration(),
        viewers: Viewers::new(config),
        cut,
    })
}

/// The region's Redis, if there is one, and what keeps it warm.
fn regional(
    config: &Config,
    secrets: &Secrets,
    cache: &Arc<Cache>,
    metrics: &Arc<Metrics>,
    work: &TaskTracker,
    cut: &CancellationToken,
) -> Option<Redis> {
    let key = secrets.cluster_key.as_ref().filter(|_| !config.redis.urls.is_empty())?;
    let settings = redis::Settings::new(&config.redis, secrets, config.verify.mode == Mode::Off);
    let metrics = Arc::clone(&metrics.redis);
    let attestor = Attestor::new(key.expose(), secrets.previous_key.as_ref().map(Key::expose));
    let log = Arc::clone(cache.log());
    let redis = Redis::start(settings, attestor, log, metrics, work.clone(), cut.clone());
    let rewarming = rewarm::run(redis.clone(), Arc::clone(cache));
    work.spawn(cut.clone().run_until_cancelled_owned(rewarming));
    Some(redis)
}

/// Looks again at what lies in memory for long, if that is wanted.
fn scrub(
    config: &Config,
    cache: &Arc<Cache>,
    metrics: &Arc<Metrics>,
    work: &TaskTracker,
    cut: &CancellationToken,
) {
    let after = config.cache.scrub_after.duration();
    if !after.is_zero() {
        let scrubbing = scrub::run(Arc::clone(cache), Arc::clone(&metrics.cache), after);
        work.spawn(cut.clone().run_until_cancelled_owned(scrubbing));
    }
}

impl Node {
    /// Where viewers are served.
    pub fn edge_addr(&self) -> SocketAddr {
        self.edge
    }

    /// Where viewers are served over TLS.
    pub fn tls_addr(&self) -> Option<SocketAddr> {
        self.tls
    }

    /// Where the operator looks.
    pub fn admin_addr(&self) -> SocketAddr {
        self.admin
    }

    /// Whether it is ready, and whether it lives.
    pub fn health(&self) -> &Health {
        &self.health
    }

    /// How it follows its control plane, if it has one.
    pub fn following(&self) -> Option<&Following> {
        self.following.as_ref()
    }

    /// What it was started with.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Waits for shutdown, then drains: readiness is given up at once, after a delay nothing new is
    /// accepted, what runs may finish until the deadline, the rest is cut. The admin port answers
    /// to the end, unless it is shared.
    pub async fn join(self) {
        self.refuse.cancelled().await;
        let (deadline, requests) = {
            let viewers = &self.serving.viewers;
            (viewers.limits.load().drain_timeout.duration(), &viewers.streams)
        };
        // Whoever waits in the queue of a port that closes is let in, and counts as a connection then.
        drain::finish(&self.accepting, Duration::from_secs(1)).await;
        let connections = drain::finish(&self.connections, deadline).await;
        if connections.cut > 0 {
            tracing::warn!(
                connections = connections.cut,
                http2_requests = requests.len(),
                after = ?deadline,
                "drain timed out; closing remaining connections"
            );
        }
        self.cut.cancel();
        drain::finish(&self.connections, Duration::from_secs(1)).await;
        drain::finish(requests, Duration::from_secs(1)).await;
        drain::finish(&self.work, Duration::from_secs(1)).await;
        if let Some(disk) = self.serving.cache.disk() {
            disk.close().await;
        }
        self.close.cancel();
        drain::finish(&self.services, Duration::from_secs(1)).await;
        self.access_log.close();
        tracing::info!(finished = connections.finished, "edge stopped");
    }
}
