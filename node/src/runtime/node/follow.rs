//! How a node follows the log of its control plane.

mod registration;
mod replicas;

use std::{
    io,
    net::SocketAddr,
    sync::{Arc, OnceLock},
};

use futures_util::{StreamExt as _, stream};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_crypto::content::KeyTransport;
use wcdn_daemon::{congestion::Selection, secret::Key};
use wcdn_gossip::driver::EdgePlane;
use wcdn_types::pb::edge::v1::FindNamesRequest;
use wcdn_walrus::Resolver;

use super::checkpoint;
use crate::{
    bootstrap::Importer,
    cache::fill::prefetch::Prefetcher,
    config::{Config, Only},
    control::{
        ControlCatchup, OpenSessions, Sessions,
        committee::CommitteeUpdater,
        endpoint,
        inspect::Inspector,
        join_status::JoinStatus,
        lookups::{find_copy, find_names},
        origins::PoolSelection,
        pending,
        report::Sources,
        session::Context,
        traffic::{self, TrafficMeters, TrafficRecorder},
    },
    edge::Edge,
    event_log::{
        Lease, Log, LogFollowMode,
        disk::{Disk, Kept, by_clock},
    },
    events::{apply::Applier, outcome::Outcomes, redis::RedisRemovals},
    ipfs::IpfsClient,
    keep_warm::{copies::Copies, reconciler::WarmReconciler, reports::WarmReports},
    machine::ResourceSampler,
    metrics::Metrics,
    names::{Connectivity, IdIndex, NameCache},
    peer::{Peers, view::View},
    peer_server::LocalState,
    pins::{Reconciler, reconciler, reports::Reports},
    secrets::Secrets,
    self_test::SelfTest,
    traffic::{Spool, TrafficCounters},
};

/// What the event plane drives.
#[derive(Debug)]
pub struct Following {
    /// Where events become true.
    pub sink: Arc<Applier>,
    /// How what was missed is read again.
    pub catchup: Arc<ControlCatchup>,
    /// What is known of the log; the plane tells it positions, heads and confirmations.
    pub log: Arc<Log>,
    /// The nodes of every region, this one included.
    pub view: View,
    /// What is done for pins.
    pub pins: Arc<Reports>,
    /// Of this start of the node: larger than any before.
    pub incarnation: u64,
    /// The plane, once it runs.
    pub(super) gossip: Arc<OnceLock<EdgePlane>>,
    pub(super) join_status: JoinStatus,
    pub(super) importer: Arc<Importer>,
}

/// What was kept of the log by the last run, and where it is kept.
pub(super) fn kept(config: &Config, metrics: &Metrics) -> io::Result<Option<(Arc<Disk>, Kept)>> {
    if !config.control.is_given() {
        return Ok(None);
    }
    let Some(dir) = &config.node.state_dir else {
        tracing::warn!(
            "node.state_dir is not set: after each start, this edge serves nothing until it receives the \
             current purges and blocks from the control plane"
        );
        return Ok(None);
    };
    let with_path = |error: io::Error| match error.raw_os_error() {
        Some(_) => io::Error::new(error.kind(), format!("{}: {error}", dir.display())),
        None => error,
    };
    let (disk, kept) =
        Disk::open(dir, &config.node.id, Arc::clone(&metrics.events)).map_err(with_path)?;
    Ok(Some((Arc::new(disk.reporting_to(metrics.storage.clone())), kept)))
}

/// What is known of the log at the start.
pub(super) fn log(config: &Config, kept: Option<&Kept>, metrics: &Metrics) -> Arc<Log> {
    let lease = Lease { window: config.cluster.lease.duration(), is_strict: config.cluster.strict };
    let follows =
        if config.control.is_given() { LogFollowMode::Log(lease) } else { LogFollowMode::None };
    Arc::new(Log::new(follows, kept, Arc::clone(&metrics.events)))
}

/// What is known of names at the start.
pub(super) fn names(
    config: &Config,
    secrets: &Secrets,
    log: &Arc<Log>,
    metrics: &Metrics,
) -> Arc<NameCache> {
    let is_told = config.control.is_given();
    let mut names =
        NameCache::new(&config.names, is_told, Arc::clone(log), Arc::clone(&metrics.names));
    if config.content.only == Some(Only::Names) {
        names.ids = IdIndex::new(None, Arc::clone(log));
    }
    names.liveness = config.liveness;
    names.connectivity = Connectivity::new(config.control.restart_wait.duration());
    names.key_transport = secrets.cluster_key.as_ref().map(|key| {
        KeyTransport::new([key].into_iter().chain(&secrets.previous_key).map(Key::expose))
    });
    Arc::new(names.with_site_routes(&config.sites).with_warm_index(&config.cache.disk))
}

/// Begins to follow, if there is a control plane.
pub(super) fn start(
    config: &Config,
    secrets: &Secrets,
    (shared, metrics): (&Arc<Edge>, &Metrics),
    kept: Option<(Arc<Disk>, Kept)>,
    peers: Option<Peers>,
    (address, congestion): (SocketAddr, &Selection),
    (tasks, shutdown): (&TaskTracker, &CancellationToken),
) -> io::Result<Option<Following>> {
    let Some(key) = secrets.cluster_key.as_ref().filter(|_| config.control.is_given()) else {
        return Ok(None);
    };
    let endpoints = endpoint::listed(config, secrets, key.expose());
    let endpoints = endpoints.map_err(io::Error::other)?;
    let edge: &Edge = shared;
    let (log, cache) = (Arc::clone(&edge.log), Arc::clone(&edge.cache));
    let outcomes = Arc::new(Outcomes::new(Arc::clone(&log.metrics)));
    let redis = edge.fills.redis().map(|redis| {
        let (redis, outcomes) = (redis.clone(), Arc::clone(&outcomes));
        RedisRemovals::start(redis, Arc::clone(&cache), outcomes, tasks, shutdown.clone())
    });
    let (disk, kept) = kept.unzip();
    let kept = kept.and_then(|kept| kept.origins);
    let origins = PoolSelection::new(edge.fills.pool().clone(), disk.clone(), kept);
    let committees = CommitteeUpdater::new(Arc::clone(&edge.membership), disk.clone());
    if let (Some(disk), Some(dir)) = (&disk, &config.node.state_dir) {
        checkpoint::restore_and_save(edge, disk, dir, &metrics.storage, tasks, shutdown);
    }
    let fills = edge.fills.clone();
    let sink = Applier::new(fills, Arc::clone(&cache), redis, disk.clone(), Arc::clone(&outcomes));
    let sink = Arc::new(sink.with_names(Arc::clone(&edge.names)));
    let open_sessions = OpenSessions::default();
    tell_names(Arc::clone(&edge.names), open_sessions.clone(), peers.clone(), tasks, shutdown);
    let warm_reports = keep_warm(edge, metrics, peers.clone(), tasks, shutdown);
    let pull_failures = replicas::start(
        config,
        edge,
        open_sessions.clone(),
        peers,
        &metrics.storage,
        tasks,
        shutdown,
    );
    let sessions = open_sessions.clone();
    edge.pending
        .connect(Box::new(move |request| Box::pin(pending::read(sessions.clone(), request))));
    renew_spool_leases(edge, open_sessions.clone());
    tell_copies(edge.ipfs.clone(), open_sessions.clone(), tasks, shutdown);
    let catchup = ControlCatchup::new(open_sessions.clone(), Arc::clone(&sink), Arc::clone(&log));
    let catchup = Arc::new(catchup);
    let incarnation = disk.as_ref().map_or_else(by_clock, |disk| disk.incarnation());
    let register = registration::register(config, address, incarnation);
    let gossip = Arc::<OnceLock<EdgePlane>>::default();
    let pins = Arc::<Reports>::default();
    let account = edge.viewers.clients.own_account();
    let prefetcher = Prefetcher::new(edge.fills.clone(), account, config.fetch.max_background);
    keep_pins(config, (edge, metrics), prefetcher.clone(), &pins, tasks, shutdown);
    metrics.edge.enable_traffic_counters(TrafficCounters::new(
        config.traffic.country_header(),
        key.expose(),
    ));
    let (meters, machine) =
        tell_traffic(config, (edge, metrics), open_sessions.clone(), tasks, shutdown);
    let join_status = JoinStatus::default();
    let (pool, membership) = (edge.fills.pool().clone(), Arc::clone(&edge.membership));
    let redis_metrics = Arc::clone(&metrics.redis);
    let self_test = SelfTest::new(config, secrets, pool, membership, redis_metrics, congestion)
        .map_err(io::Error::other)?;
    let importer = Arc::new(Importer {
        local: local_state(edge, disk.clone()),
        applier: Arc::clone(&sink),
        origins: origins.clone(),
        committees: committees.clone(),
        issuer_keys: config.gossip.keys(),
    });
    let context = Context {
        register,
        open_sessions,
        gossip: Arc::clone(&gossip),
        sources: Sources {
            log: Arc::clone(&log),
            outcomes,
            pool: edge.fills.pool().clone(),
            pins: Arc::clone(&pins),
            proofs: Arc::clone(&metrics.proof),
            meters,
            cache: Arc::clone(&cache),
            machine,
            storage: metrics.storage.clone(),
            disk_cache_path: config.cache.disk.path.clone(),
        },
        inspector: Inspector::new(cache, edge.fills.clone())
            .with_self_test(self_test)
            .with_warm_reports(warm_reports)
            .with_failures(metrics.storage.clone(), pull_failures)
            .with_edge(Arc::clone(shared)),
        origins,
        committees,
        names: Arc::clone(&edge.names),
        prefetcher,
        preloads: Arc::clone(&metrics.preloads),
        cordon: edge.viewers.cordon.clone(),
        region_drain: edge.viewers.region_drain.clone(),
        join_status: join_status.clone(),
        issuer_keys: config.gossip.issuer_keys.clone(),
        disk,
    };
    let resolver = Resolver::new(config.dns.options());
    Sessions { endpoints, resolver, context }.start(tasks, shutdown);
    let view = edge.view.clone();
    Ok(Some(Following {
        sink,
        catchup,
        log,
        pins,
        view,
        incarnation,
        gossip,
        join_status,
        importer,
    }))
}

fn local_state(edge: &Edge, disk: Option<Arc<Disk>>) -> Arc<LocalState> {
    Arc::new(LocalState {
        log: Arc::clone(&edge.log),
        names: Arc::clone(&edge.names),
        hosting: Arc::clone(&edge.hosting),
        drain: edge.viewers.region_drain.clone(),
        disk,
    })
}

/// Returns the check behind `/readyz/control-plane`.
pub(super) fn session_check(
    following: Option<&Following>,
) -> impl Fn() -> Result<String, String> + use<> {
    let status = following.map(|following| following.join_status.clone());
    move || match &status {
        Some(status) => status.readiness(),
        None => {
            Err("not connected\nno control plane is configured; set control.endpoints".to_owned())
        }
    }
}

/// Starts serving name lookups.
fn tell_names(
    names: Arc<NameCache>,
    open_sessions: OpenSessions,
    peers: Option<Peers>,
    tasks: &TaskTracker,
    shutdown: &CancellationToken,
) {
    let telling = async move {
        let find = |question| find_names(open_sessions.clone(), question, names.liveness);
        let query_peers = |request: &FindNamesRequest| {
            peers.as_ref().map_or_else(|| stream::empty().boxed(), |it| it.find_names(request))
        };
        names.serve_lookups(find, query_peers).await;
    };
    tasks.spawn(shutdown.clone().run_until_cancelled_owned(telling));
}

/// Begins to have requests told what else the same bytes are called.
fn tell_copies(
    ipfs: IpfsClient,
    open_sessions: OpenSessions,
    tasks: &TaskTracker,
    shutdown: &CancellationToken,
) {
    let telling = async move {
        ipfs.copy_resolver()
            .serve_lookups(|question| find_copy(open_sessions.clone(), question))
            .await;
    };
    tasks.spawn(shutdown.clone().run_until_cancelled_owned(telling));
}

/// Begins to tell what viewers ask for; where that is counted, and the machine that it takes.
fn tell_traffic(
    config: &Config,
    (edge, metrics): (&Edge, &Metrics),
    open_sessions: OpenSessions,
    tasks: &TaskTracker,
    shutdown: &CancellationToken,
) -> (TrafficMeters, Arc<ResourceSampler>) {
    let meters = TrafficMeters {
        edge: Arc::clone(&metrics.edge),
        origin: Arc::clone(&metrics.origin),
        ipfs: Arc::clone(&metrics.ipfs),
    };
    let (dir, waiting) = (&config.node.state_dir, &metrics.edge.records_waiting);
    let machine = Arc::new(ResourceSampler::new(dir.clone()));
    let recorder = TrafficRecorder::new(traffic::RecorderContext {
        node: config.node.id.to_string(),
        region: config.node.region.to_string(),
        meters: meters.clone(),
        names: Arc::clone(&edge.names),
        open_sessions,
        spool: Arc::new(Spool::new(dir.clone(), waiting.clone())),
        machine: Arc::clone(&machine),
        storage: metrics.storage.clone(),
    });
    // It is not cut at the end, when it tells what is left.
    tasks.spawn(Arc::new(recorder).run(shutdown.clone()));
    (meters, machine)
}

/// Begins to keep what is pinned.
fn keep_pins(
    config: &Config,
    (edge, metrics): (&Edge, &Metrics),
    prefetcher: Prefetcher,
    reports: &Arc<Reports>,
    tasks: &TaskTracker,
    shutdown: &CancellationToken,
) {
    let context = reconciler::Context {
        cache: Arc::clone(&edge.cache),
        fills: edge.fills.clone(),
        prefetcher,
        view: edge.view.clone(),
        reports: Arc::clone(reports),
        check: config.redis.pin_check.duration(),
        metrics: Arc::clone(&metrics.pins),
    };
    let keeping = Reconciler::new(context).run();
    tasks.spawn(shutdown.clone().run_until_cancelled_owned(keeping));
}

/// Starts keeping warm blobs on disk, if this edge has a disk cache.
fn keep_warm(
    edge: &Edge,
    metrics: &Metrics,
    peers: Option<Peers>,
    tasks: &TaskTracker,
    shutdown: &CancellationToken,
) -> WarmReports {
    let reports = WarmReports::default();
    if let Some(index) = edge.names.warm_index() {
        let account = edge.viewers.clients.own_account();
        let cache = Arc::clone(&edge.cache);
        let copies = Copies::new(cache, edge.fills.clone(), account, edge.view.clone(), peers);
        let metrics = Arc::clone(&metrics.pins);
        let reconciler = WarmReconciler::new(Arc::clone(index), copies, reports.clone(), metrics);
        tasks.spawn(shutdown.clone().run_until_cancelled_owned(reconciler.run()));
    }
    reports
}

/// Starts renewing the leases on the pending files that responses are reading.
fn renew_spool_leases(edge: &Edge, sessions: OpenSessions) {
    let files = Arc::clone(&edge.pending);
    edge.fills.spawn(async move {
        files
            .leases
            .renew(move |request| Box::pin(pending::lease(sessions.clone(), request)))
            .await;
    });
}
