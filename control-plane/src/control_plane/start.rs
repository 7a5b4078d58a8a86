//! Control plane startup: builds the components in dependency order.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::{
    net::{TcpListener, UdpSocket},
    time::Instant,
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_config::{Config, Limits};
use wcdn_core::{
    alerts::{Alerting, AlertingDeps},
    analytics::LiveTrafficStats,
    audit::AuditLog,
    auth::{AccessControl, Keyring, MAX_KEYS, Roles, s3::S3Credentials},
    committee::CommitteeTracker,
    doctor::Doctor,
    domains::DomainManager,
    files::ops::FileView,
    fleet::{
        Nodes, gossip,
        gossip::Gossip,
        healing::Cordons,
        regions::RegionDrains,
        tracker::{Tracker, Windows},
    },
    imports,
    imports::Importer,
    jobs::Jobs,
    keys::bootstrap,
    lifecycle::Lifecycle,
    limits::Limiter,
    log::{Log, LogLimits, OnCommit},
    master_key::MasterKey,
    metrics::Metrics,
    ops::streams::StreamFactory,
    origins::Monitor,
    publishing,
    publishing::{Publishing, TuskyEndpoints},
    purge::{
        block_matching::BlockMatcher,
        ops::urls::{S3Addresses, UrlContext},
    },
    records::Records,
    renewal::{RenewalPlanner, Wallets},
    s3::{api::S3Api, downloads::Downloads},
    secrets::Secrets,
    services::Services,
    sign_in::{SignIn, ops::holder_keys},
    sites::SiteHosting,
    status::StatusSources,
    uploads,
    uploads::{ContentHasher, UploadPipeline, spool::Spool},
    walrus_sites::WalrusSites,
    webhooks::WebhookSender,
};
use wcdn_daemon::{
    config::Problems,
    health::Health,
    listen::{self, BindError},
    proxy::Proxies,
};
use wcdn_store::{Location, Store, StoreError, keep_warm::model::WarmDefaults, log::Most};

use super::{
    Addresses, ControlPlane, jobs,
    open_store::open_with_retry,
    serve::{ClientListeners, note_start},
};
use crate::listeners::Listeners;

/// Failure to start a control plane.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The configuration is invalid.
    #[error("invalid configuration:\n{0}")]
    Config(Problems),
    /// The database cannot be used.
    #[error("cannot open the database")]
    Store(#[from] StoreError),
    /// The rate limiter's Redis cannot be used.
    #[error("cannot use limits.redis_url")]
    Limits {
        /// The Redis error.
        #[source]
        cause: redis::RedisError,
    },
    /// An operating system call failed.
    #[error("cannot start {what}")]
    System {
        /// The component that was being started.
        what: &'static str,
        /// The I/O error.
        #[source]
        cause: io::Error,
    },
}

/// Maximum age and number of changes whose unsettled receipts are reopened after a restart.
const MAX_REOPENED_RECEIPT_AGE_MS: u64 = 10 * 60 * 1_000;
const MAX_REOPENED_RECEIPTS: u32 = 16_384;

/// Starts a control plane on bound sockets, and binds `listen.s3` if that is set. It runs until `shutdown`, then drains.
///
/// # Errors
/// [`StartError`], before anything is served.
#[wcdn_boxed::boxed]
pub async fn start(
    config: Config,
    listeners: Listeners,
    shutdown: CancellationToken,
) -> Result<ControlPlane, StartError> {
    start_boxed(config, listeners, shutdown).await
}

/// Boxes the startup future, so that it is compiled here once, and not again in every crate that awaits [`start`].
fn start_boxed(
    config: Config,
    listeners: Listeners,
    shutdown: CancellationToken,
) -> BoxFuture<'static, Result<ControlPlane, StartError>> {
    Box::pin(start_components(config, listeners, shutdown))
}

async fn start_components(
    config: Config,
    listeners: Listeners,
    shutdown: CancellationToken,
) -> Result<ControlPlane, StartError> {
    config.check().map_err(StartError::Config)?;
    let secrets = Secrets::open(&config).map_err(StartError::Config)?;
    let congestion_control = config.listen.congestion_control.apply([&listeners.grpc]);
    let s3_listener = bind_s3(config.listen.s3).await?;
    let addresses = Addresses::from_listeners(&listeners, s3_listener.as_ref())?;
    let location = Location::of(&config.store)?;
    let lock = location.lock().await?;
    uploads::spool::reject_new_database(&config.uploads, &location)
        .map_err(system_error("with a new database"))?;
    let store = open_with_retry(&location, &shutdown).await?;
    require_backup_choice(&config, &store).await?;
    let open_spool = Box::pin(Spool::open(&config.uploads, &location, &store));
    let spool = open_spool.await.map_err(system_error("the spool"))?;
    let first_key = bootstrap::ensure_api_key_exists(&store, &secrets).await?;
    Box::pin(store.register_owners_in_use()).await?;
    let (metrics, mut registry) = Metrics::new();
    let (background, writer_tasks) = (TaskTracker::new(), TaskTracker::new());
    let close = CancellationToken::new();
    let stop_background = close.child_token();
    let cancel_guard = close.clone().drop_guard();

    let tracker = Arc::new(Mutex::new(restore_fleet_tracker(&config, &store).await?));
    let gossip = match (listeners.gossip, secrets.sealing) {
        (Some(socket), Some(keys)) => {
            let (signing, store) = (Arc::clone(&secrets.signing), store.clone());
            let issuers = secrets.issuers.clone();
            let deps = gossip::Parts { config: &config, socket, keys, signing, issuers, store };
            let registry = registry.sub_registry_with_prefix("wcdn");
            let gossip = Gossip::start(deps, registry, &close, &background);
            Some(gossip.map_err(system_error("gossip"))?)
        }
        _ => None,
    };
    let Limits { max_blocks, max_pins, max_keys, max_sessions, .. } = config.limits;
    let max_counts = Most { blocks: max_blocks, pins: max_pins, keys: max_keys };
    store.set_serves_pending(config.uploads.serve_pending).await?;
    let warm_defaults = WarmDefaults {
        warms_sites: config.sites.keep_warm,
        allowance_bytes: config.keep_warm.default_allowance.bytes(),
    };
    store.set_warm_defaults(warm_defaults).await?;
    // A new or small database then has its ID index before the first edge connects.
    store.run_id_step().await?;
    let log = Log::start(
        store.clone(),
        Arc::clone(&secrets.signing),
        LogLimits { max_waiting: config.log.max_waiting, most: max_counts },
        build_log_commit_callback(&tracker, gossip.clone()),
        Arc::clone(&metrics),
        close.clone(),
        &writer_tasks,
    )
    .await?;
    bootstrap::revoke_removed_fixed_keys(&store, &log, secrets.fixed_keys.as_deref()).await?;

    let sub_registry = registry.sub_registry_with_prefix("wcdn");
    let jobs =
        Jobs::new(store.clone(), &config.gossip.node, background.clone(), stop_background.clone());
    let health = Monitor::new(&config, store.clone(), log.clone(), sub_registry);
    let sub_registry = registry.sub_registry_with_prefix("wcdn_control");
    let committees =
        CommitteeTracker::load(&config, secrets.full_node.clone(), &store, sub_registry).await?;
    let wallets =
        Wallets::new(&config, secrets.full_node, registry.sub_registry_with_prefix("wcdn"));
    let planner = RenewalPlanner::new(&config, store.clone(), committees.clone(), wallets);

    let limiter = Limiter::new(&config.limits, &secrets.limits);
    let limiter = Arc::new(limiter.map_err(|cause| StartError::Limits { cause })?);
    limiter.register(registry.sub_registry_with_prefix("wcdn_control"));
    let (task_limiter, stop_limiter) = (Arc::clone(&limiter), stop_background.clone());
    background.spawn(async move { task_limiter.keep_connected(stop_limiter).await });
    let access = AccessControl {
        keyring: Keyring::new(store.pepper().await?),
        limiter,
        proxies: Proxies::new(&config.proxy),
        tokens: secrets.tokens,
        hook_root: store.hook_root().await?,
        key_grace: config.keys.grace.duration(),
        roles: Roles::new(&config.sso.roles),
    };
    access.keyring.recognise(store.key_hashes(MAX_KEYS).await?);
    access.keyring.recognise_ids(store.key_ids(MAX_KEYS).await?);

    let (instance, issuer) = (rand::random_range(1..=u64::MAX), secrets.signing.public());
    let audit = AuditLog::new(store.clone(), Arc::clone(&metrics), secrets.signing, instance);
    let master_key = MasterKey::open(&config, secrets.key_transport, &store).await?;
    wcdn_core::vaults::upgrade::run(&store).await?;
    let records = Records { store, log, audit: Arc::new(audit), master_key };
    let sign_in = SignIn::new(&config.sso, secrets.sso);
    // Serving anyway would leave sessions with permissions that the operator has removed.
    let applied = holder_keys::apply_roles(&records, &sign_in).await;
    applied
        .map_err(|refusal| system_error("with these roles")(io::Error::other(refusal.message())))?;
    let (access, lifecycle) = (Arc::new(access), Lifecycle::new(shutdown.clone()));
    let streams = StreamFactory::new(
        records.clone(),
        Arc::clone(&access),
        Arc::clone(&metrics),
        lifecycle.clone(),
        &config.limits,
    );
    let pepper = records.store.pepper().await?.of_edges();
    let nodes =
        Nodes::new(&config, tracker, gossip, secrets.issuers, max_sessions, pepper.as_bytes());
    let nodes = Arc::new(nodes);
    let live = LiveTrafficStats::default();
    let tusky = TuskyEndpoints::new(&config, &secrets.tusky);
    let hasher = ContentHasher::new(config.walrus.encoding(), &config.uploads);
    let matches_blocks = config.uploads.match_blocked_blobs;
    let block_matcher =
        BlockMatcher::new(&records, &health, config.walrus.encoding(), matches_blocks);
    let deps = publishing::PublishingDeps {
        records: records.clone(),
        spool: spool.clone(),
        hasher: hasher.clone(),
        health: health.clone(),
        nodes: Arc::clone(&nodes),
        committees: committees.clone(),
        planner: planner.clone(),
        secrets: secrets.publishers,
        tusky: tusky.clone(),
    };
    let sub_registry = registry.sub_registry_with_prefix("wcdn");
    let publishing = Publishing::new(&config, deps, sub_registry);
    let storing = publishing.clone();
    let deps = uploads::UploadPipelineDeps {
        store: records.store.clone(),
        spool: spool.clone(),
        names: Arc::clone(&records.log.names),
        master_key: records.master_key.clone(),
        max_batched_bytes: publishing.max_batched_bytes(),
        lifecycle: lifecycle.clone(),
        hasher,
        stall_timeout: config.limits.stall_timeout.duration(),
        on_ingested: Box::new(move || storing.wake()),
    };
    let intake = UploadPipeline::new(&config.uploads, deps);
    let sub_registry = registry.sub_registry_with_prefix("wcdn");
    let webhook_sender =
        WebhookSender::new(&config.outgoing, access.hook_root.clone(), sub_registry);
    let store = &records.store;
    let sites = SiteHosting::new(config.sites.clone(), Arc::clone(&nodes), committees.clone());
    let domains =
        DomainManager::new(&config, store.clone(), secrets.sealer.clone(), Arc::clone(&nodes))
            .map_err(StartError::Config)?;
    let sub_registry = registry.sub_registry_with_prefix("wcdn_control");
    let walrus_sites = WalrusSites::new(&config, store.clone(), sub_registry, &jobs)
        .map_err(StartError::Config)?;
    let chain = imports::ChainReader::new(&config, walrus_sites.pool(), &jobs);
    let deps = imports::ImporterDeps {
        accounts: tusky.clone(),
        store: records.store.clone(),
        intake: intake.clone(),
        committees: committees.clone(),
        nodes: Arc::clone(&nodes),
        health: health.clone(),
        chain: chain.map_err(StartError::Config)?,
    };
    let importer = Importer::new(&config, deps);
    let client = webhook_sender.outbound_client().clone();
    let deps = AlertingDeps { records: records.clone(), sealer: secrets.sealer, client };
    let alerting = Alerting::new(&config.alerts, deps);
    let cordons = Cordons::load(&config.healing, store.clone()).await?;
    let region_drains = RegionDrains::load(store.clone()).await?;
    let view = FileView::new(Arc::clone(&nodes), records.log.clone(), committees.clone(), &config);
    let view = Arc::new(view);
    let s3_roots = secrets.s3_roots.iter().map(|root| *root.expose()).collect();
    let s3 = S3Api {
        records: records.clone(),
        intake: intake.clone(),
        nodes: Arc::clone(&nodes),
        health: health.clone(),
        downloads: Downloads::default(),
        config: config.s3.clone(),
        credentials: addresses.s3.map(|_| S3Credentials::new(s3_roots)),
        address: addresses.s3,
        uses_tls: secrets.tls.is_some(),
    };
    let urls = UrlContext {
        records: records.clone(),
        nodes: Arc::clone(&nodes),
        domains: domains.clone(),
        walrus_sites: walrus_sites.clone(),
        spool,
        s3: S3Addresses::new(&config.s3, addresses.s3.map(|address| address.port())),
    };
    let status_sources = StatusSources {
        nodes: Arc::clone(&nodes),
        cordons: cordons.clone(),
        origins: health.clone(),
        traffic: live.clone(),
        planner: planner.clone(),
        max_frost_per_day: config.storing.max_frost_per_day,
        accepts_uploads: config.uploads.enabled,
    };
    let services = Services {
        instance,
        issuer,
        limits: config.limits.clone(),
        metrics,
        lifecycle,
        jobs,
        edge_records: records.for_edges(),
        records,
        access,
        sign_in,
        nodes,
        health,
        cordons,
        region_drains,
        alerting,
        committees,
        planner,
        doctor: Doctor::new(&config, secrets.tls.as_ref(), walrus_sites.pool().cloned())
            .with_congestion_control(congestion_control),
        status_sources,
        streams,
        file_view: view,
        intake,
        urls,
        publishing,
        pending_reads: Default::default(),
        receive_windows: Default::default(),
        block_matcher,
        importer,
        s3,
        sites,
        domains,
        walrus_sites,
        webhook_sender,
        tusky,
        live_traffic: live,
        retention: config.analytics.clone(),
        storing: config.storing.clone(),
    };
    note_start(&config, &services.records);
    let certificates = secrets.tls.as_ref().map(|tls| &tls.certificates);
    Box::pin(jobs::start(&config, &services, certificates, &mut registry)).await?;
    let plane = ControlPlane {
        addresses,
        health: Health::new(),
        first_key,
        issuer,
        services: Arc::new(services),
        config: Box::new(config.clone()),
        serving: TaskTracker::new(),
        background,
        writing: writer_tasks,
        refuse: CancellationToken::new(),
        rest: stop_background,
        close,
        _claim: lock,
    };
    cancel_guard.disarm();
    let sockets = ClientListeners {
        grpc: listeners.grpc,
        http: listeners.http,
        s3: s3_listener,
        admin: listeners.admin,
    };
    plane.serve(&config, sockets, secrets.tls, registry, shutdown);
    Ok(plane)
}

/// Rejects a new installation that has a publisher, but no choice about backups. An existing one starts, and alerts instead.
async fn require_backup_choice(config: &Config, store: &Store) -> Result<(), StartError> {
    let is_settled =
        config.backup.destination.is_some() || config.base_pool().publishers.is_empty();
    // The first successful start creates an API key.
    if is_settled || store.has_keys().await? {
        return Ok(());
    }
    let mut problems = Problems::default();
    problems.push(
        "backup.destination",
        "is not set, and only the database has the names and keys of uploaded files; set it to a \
         directory or an S3 bucket, or to \"none\" if you want no automatic backups",
    );
    Err(StartError::Config(problems))
}

/// Returns a closure that wraps an I/O error from starting `what`.
fn system_error(what: &'static str) -> impl Fn(io::Error) -> StartError {
    move |cause| StartError::System { what, cause }
}

async fn bind_s3(address: Option<SocketAddr>) -> Result<Option<TcpListener>, StartError> {
    let Some(address) = address else { return Ok(None) };
    let bind = || {
        listen::bind(address, false).map_err(|cause| BindError::new("listen.s3", address, cause))
    };
    let listener = listen::when_free(bind).await.map_err(io::Error::other);
    listener.map(Some).map_err(system_error("the S3 port"))
}

impl Addresses {
    fn from_listeners(listeners: &Listeners, s3: Option<&TcpListener>) -> Result<Self, StartError> {
        let gossip = listeners.gossip.as_ref().map(UdpSocket::local_addr).transpose();
        Ok(Self {
            grpc: listeners.grpc.local_addr().map_err(system_error("the gRPC port"))?,
            admin: listeners.admin.local_addr().map_err(system_error("the admin port"))?,
            http: listeners.http.local_addr().map_err(system_error("the REST port"))?,
            s3: s3.map(TcpListener::local_addr).transpose().map_err(system_error("the S3 port"))?,
            gossip: gossip.map_err(system_error("the gossip port"))?,
        })
    }
}

/// Restores the tracker with the previous run's nodes, and reopens unsettled receipts.
async fn restore_fleet_tracker(config: &Config, store: &Store) -> Result<Tracker, StoreError> {
    let now = Instant::now();
    let (head, now_ms) = store.head_and_time().await?;
    let mut tracker = Tracker::new(Windows::of(&config.receipts), head, store.nodes().await?, now);
    for change in store
        .unsettled(now_ms.saturating_sub(MAX_REOPENED_RECEIPT_AGE_MS), MAX_REOPENED_RECEIPTS)
        .await?
    {
        let age = Duration::from_millis(now_ms.saturating_sub(change.committed_at_ms));
        let since = now.checked_sub(age).unwrap_or(now);
        tracker.committed([change], head, since, now);
    }
    Ok(tracker)
}

/// Builds the callback that notifies the tracker and gossip of a commit before the caller gets its response.
fn build_log_commit_callback(tracker: &Arc<Mutex<Tracker>>, gossip: Option<Gossip>) -> OnCommit {
    let tracker = Arc::clone(tracker);
    Box::new(move |commit| {
        // Open the receipts before the frames are sent, so that confirmations find them.
        let changes = commit.changes.iter().cloned();
        tracker.lock().committed(changes, commit.head, commit.since, Instant::now());
        let gossip = gossip.as_ref().filter(|_| !commit.frames.is_empty());
        match gossip {
            Some(gossip) if commit.is_own => gossip.push(commit.frames),
            Some(gossip) => gossip.learn(commit.frames),
            None => {}
        }
    })
}
