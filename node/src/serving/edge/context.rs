//! The state that all requests of an edge share.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use arc_swap::ArcSwap;
use http::HeaderValue;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_daemon::proxy::Proxies;
use wcdn_transport::RejectionLimit;

use super::{
    cordon::Cordon, cors::Cors, hash_checker::HashChecker, images::Images, metrics::EdgeMetrics,
    response_headers::ResponseHeaders, site_rules::SiteRulesCache,
};
use crate::{
    access_log::AccessLog,
    acme::challenges::Challenges,
    cache::{Cache, fill::Fills},
    clients::Clients,
    compression::Compressor,
    config::{self, Config},
    decryption::Decryptions,
    event_log::Log,
    hosting::Hosting,
    ipfs::IpfsClient,
    names::NameCache,
    object::Objects,
    passwords::PasswordChecker,
    peer::view::View,
    pending::PendingFiles,
    quilt::Quilts,
    region_drain::RegionDrain,
    storage_nodes::Membership,
};

/// The caches, clients and settings that requests use.
#[derive(Debug)]
pub struct Edge {
    /// A handle for response bodies that open another source later.
    pub(crate) this: std::sync::Weak<Self>,
    pub(crate) cache: Arc<Cache>,
    /// Brotli and gzip variants of cached entries.
    pub(crate) compressor: Compressor,
    /// Resized images.
    pub(crate) images: Images,
    pub(crate) fills: Fills,
    /// The storage nodes whose hashes verify blobs.
    pub(crate) membership: Arc<Membership>,
    pub(crate) quilts: Quilts,
    pub(crate) objects: Objects,
    /// Uploads that are not on Walrus yet.
    pub(crate) pending: Arc<PendingFiles>,
    /// Content of IPFS.
    pub(crate) ipfs: IpfsClient,
    /// The cache of vaults and file names.
    pub(crate) names: Arc<NameCache>,
    /// The rules of vaults that are websites.
    pub(crate) sites: SiteRulesCache,
    /// Sites on their own host names.
    pub(crate) hosting: Arc<Hosting>,
    pub(crate) decryptions: Decryptions,
    /// Password checks for protected sites.
    pub(crate) passwords: PasswordChecker,
    /// SHA-256 checks for the files of Walrus Sites.
    pub(crate) hash_checker: HashChecker,
    pub(crate) metrics: Arc<EdgeMetrics>,
    /// Purges, blocks and pins.
    pub(crate) log: Arc<Log>,
    /// The `content.only` setting.
    pub(crate) content_only: Option<config::Only>,
    /// The other nodes.
    pub(crate) view: View,
    pub(crate) access_log: AccessLog,
    pub(crate) response_headers: ResponseHeaders,
    /// The `Strict-Transport-Security` header.
    pub(crate) hsts: Option<HeaderValue>,
    /// The same header for custom domains.
    pub(crate) custom_domain_hsts: Option<HeaderValue>,
    /// Pending ACME challenges.
    pub(crate) challenges: Challenges,
    /// The CORS policy.
    pub(crate) cors: Cors,
    /// The timeout from a miss to its first byte.
    pub(crate) patience: Duration,
    pub(crate) viewers: Viewers,
    /// Aborts every connection.
    pub(crate) cut: CancellationToken,
}

/// Clients, their limits, and the draining state.
#[derive(Debug)]
pub struct Viewers {
    pub(crate) limits: ArcSwap<config::Limits>,
    pub(crate) clients: Clients,
    pub(crate) proxies: Proxies,
    /// Requests over HTTP/2 under way.
    pub(crate) streams: TaskTracker,
    /// Whether the edge is draining for a shutdown.
    are_sent_away: AtomicBool,
    /// Drains the edge until a control plane lifts it.
    pub(crate) cordon: Cordon,
    /// Fails the public health check, and has no other effect on viewers.
    pub(crate) region_drain: RegionDrain,
    pub(super) rejections: RejectionLimit,
}

impl Viewers {
    /// Creates the state without any clients.
    pub fn new(config: &Config) -> Self {
        Self {
            limits: ArcSwap::from_pointee(config.limits.clone()),
            clients: Clients::new(&config.limits),
            proxies: Proxies::new(&config.proxy),
            streams: TaskTracker::new(),
            are_sent_away: AtomicBool::new(false),
            cordon: Cordon::default(),
            region_drain: RegionDrain::new(config),
            rejections: RejectionLimit::default(),
        }
    }

    /// Sends `Connection: close` with the next response on each HTTP/1.1 connection. Closing it silently could lose a request.
    pub(crate) fn send_away(&self) {
        self.are_sent_away.store(true, Relaxed);
    }

    pub(crate) fn are_sent_away(&self) -> bool {
        self.is_shutting_down() || self.cordon.is_set()
    }

    pub(super) fn is_shutting_down(&self) -> bool {
        self.are_sent_away.load(Relaxed)
    }

    /// Applies new limits. Open connections stay open.
    pub(crate) fn limit(&self, limits: &config::Limits) {
        self.clients.limit(limits);
        self.limits.store(Arc::new(limits.clone()));
    }
}
