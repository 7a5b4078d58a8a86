//! Other regions, as sources of the blobs that they have cached.

mod link;
mod turns;

use std::{collections::HashMap, sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use parking_lot::Mutex;
use rustls::ClientConfig;
use tokio::time::Instant;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_types::{BlobId, Region};

pub(crate) use self::{link::PING_PATH, turns::Turn};
use self::{
    link::{Gateway, Link},
    turns::Intents,
};
use super::{
    cached::Cached,
    client::{Context, Download, Peer},
    connection::{Dialer, Windows},
    metrics::PeerMetrics,
    wire::Ask,
};
use crate::{
    config::Config,
    entry::{Key, Part},
    origin::hedge::Hedging,
};

/// The connections to other regions.
#[derive(Debug)]
pub(crate) struct Regions {
    home: Region,
    links: Vec<Arc<Link>>,
    intents: Intents,
    /// The part of each blob that no region had, and the time of that lookup.
    misses: Mutex<HashMap<BlobId, (Part, Instant)>>,
    /// How long an aggregator request waits for a lookup.
    pub(crate) head_start: Duration,
    /// Timeout for the headers of a response.
    pub(crate) timeout: Duration,
    /// Bytes of one body that can arrive before they are read.
    pub(crate) window: u64,
}

/// A region's positive response to a lookup.
#[derive(Debug)]
pub(crate) enum Offer {
    /// A small body, which came with the response.
    Inline(Box<Download>),
    /// A body that needs a second request.
    Held { total: u64, holder: Arc<Peer> },
}

/// Number of regions that receive each lookup.
const MAX_QUERIED: usize = 4;

/// Largest body that comes with a lookup. That saves a round trip, but every region that has the body sends it.
pub(crate) const MAX_INLINE_BYTES: u64 = 32 << 10;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);

/// How long a miss also applies to the other parts of its blob.
const MISS_TTL: Duration = Duration::from_secs(10);

const MAX_MISSES: usize = 4_096;

impl Regions {
    /// Starts to connect to the configured regions.
    pub(crate) fn start(
        config: &Config,
        tls: Arc<ClientConfig>,
        metrics: &Arc<PeerMetrics>,
        tasks: &TaskTracker,
        shutdown: &CancellationToken,
    ) -> Self {
        let home = config.node.region.clone();
        let timeout = config.liveness.scale(RESPONSE_TIMEOUT);
        let context = Arc::new(Context {
            me: config.node.id.clone(),
            dialer: Dialer {
                tls,
                connect_timeout: timeout,
                windows: Windows::between_regions(config.cache.memory.bytes()),
                liveness: config.liveness,
                tasks: tasks.clone(),
                shutdown: shutdown.clone(),
            },
            is_remote: true,
            max_requests: config.peer.max_requests,
            fetch: config.fetch.clone(),
            hedging: Mutex::new(Hedging::new(0.0)),
            metrics: Arc::clone(metrics),
        });
        let mut links = Vec::new();
        for (region, addresses) in config.region_fills.regions.iter().filter(|it| *it.0 != home) {
            let link = Arc::new(Link::new(region.clone(), addresses.clone(), Arc::clone(&context)));
            tasks.spawn(shutdown.clone().run_until_cancelled_owned(Arc::clone(&link).maintain()));
            links.push(link);
        }
        Self {
            home,
            links,
            intents: Intents::default(),
            misses: Mutex::default(),
            head_start: config.liveness.scale(config.region_fills.head_start.duration()),
            timeout,
            window: context.dialer.windows.stream.into(),
        }
    }

    /// Queries the nearest regions at once, and returns the first offer.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub(crate) async fn find(&self, ask: &Ask) -> Option<Offer> {
        let mut responses = FuturesUnordered::new();
        for Gateway { lookups, bodies, .. } in self.nearest() {
            responses
                .push(async move { (lookups.open_cached(ask, MAX_INLINE_BYTES).await, bodies) });
        }
        while let Some((response, holder)) = responses.next().await {
            match response {
                Cached::Body(download) => return Some(Offer::Inline(download)),
                Cached::Held { total } => return Some(Offer::Held { total, holder }),
                Cached::Fetching | Cached::Throttled | Cached::Missing => {}
            }
        }
        self.record_miss(ask.key);
        None
    }

    /// Returns whether no region had another part of this blob a moment ago. A read that needs several fills in
    /// a row then waits for only one lookup.
    pub(crate) fn has_missed_other_part(&self, key: Key) -> bool {
        let misses = self.misses.lock();
        misses.get(&key.id).is_some_and(|(part, at)| *part != key.part && at.elapsed() < MISS_TTL)
    }

    fn record_miss(&self, key: Key) {
        let mut misses = self.misses.lock();
        if misses.len() >= MAX_MISSES {
            misses.clear();
        }
        misses.insert(key.id, (key.part, Instant::now()));
    }

    /// Returns the healthy regions with the shortest round trips.
    fn nearest(&self) -> Vec<Gateway> {
        let mut gateways: Vec<_> = self.links.iter().filter_map(|link| link.gateway()).collect();
        gateways.sort_by_key(|gateway| gateway.round_trip);
        gateways.truncate(MAX_QUERIED);
        gateways
    }
}

impl Offer {
    /// Returns the length of the blob, as the other region reports it.
    pub(crate) fn total(&self) -> u64 {
        match self {
            Self::Inline(download) => download.found().total,
            Self::Held { total, .. } => *total,
        }
    }

    /// Opens the body. Returns `None` if the region no longer provides it.
    pub(crate) async fn open(self, ask: &Ask) -> Option<Box<Download>> {
        match self {
            Self::Inline(download) => Some(download),
            Self::Held { total, holder } => match holder.open_cached(ask, total).await {
                Cached::Body(download) if download.found().total == total => Some(download),
                _ => None,
            },
        }
    }
}
