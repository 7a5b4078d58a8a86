//! A Walrus to go with it: one publisher, several aggregators and several storage nodes over one store, and a full node
//! of Sui that tells who the storage nodes are.
//!
//! They behave like the real daemons of version 1.56, quirks included: bare ETags, `Accept` copied
//! into `Content-Type`, ranges only as `bytes=A-B`, queries with unknown parameters refused, errors
//! as AIP-193 or plain text. Blob ids are the real ones. And each of them can be made to misbehave
//! ([`faults`]), which is what a cache has to live with: some of it, such as the time that reading
//! takes, is how the real ones are every day.

mod aggregator;
mod answer;
pub mod chain;
pub(crate) mod control;
pub mod faults;
mod form;
pub mod full_node;
pub mod funds;
mod identity;
mod path_id;
mod publisher;
mod range;
mod reading;
mod response_cache;
mod routes;
mod saved;
pub mod sites;
mod slivers;
pub(crate) mod socket;
mod storage_node;
mod store;
mod symbols;
mod wallet_routes;
pub mod wallets;

use std::{collections::HashMap, io, path::PathBuf, sync::Arc, time::Duration};

use axum::{Router, body::Body};
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::{
    net::TcpListener,
    sync::{Notify, Semaphore, SemaphorePermit},
    time::Instant,
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tower::ServiceExt;
use wcdn_walrus::{BaseUrl, BlobId, Encoding};

use self::{
    chain::{Chain, ChainNode},
    faults::{Faults, Stats},
    full_node::FullNode,
    identity::TlsIdentity,
    reading::SharedBandwidth,
    response_cache::ResponseCache,
    sites::Sites,
    socket::{Cut, Socket},
    store::Store,
    wallets::Wallets,
};
use crate::latency::Latency;

/// What a stand-in consists of.
#[derive(Debug)]
pub struct StandinOptions {
    /// The code of its blobs.
    pub encoding: Encoding,
    /// Where the publisher answers.
    pub publisher: TcpListener,
    /// Where the aggregators answer.
    pub aggregators: Vec<TcpListener>,
    /// Where the storage nodes answer; shard s is at number s modulo their count.
    pub storage_nodes: Vec<TcpListener>,
    /// Where the full node answers.
    pub full_node: TcpListener,
    /// How long an epoch lasts.
    pub epoch_duration: Duration,
    /// Directory for the blobs, their end epochs, the current epoch and the prices. Memory only if not given.
    pub dir: Option<PathBuf>,
    /// How long aggregators do not see a blob just stored.
    pub visible_after: Duration,
    /// The largest blob the publisher takes.
    pub max_body: usize,
    /// The largest form of quilt files the publisher takes.
    pub max_quilt_body: usize,
}

/// What public publishers take by default.
pub const MAX_BODY: usize = 10 << 20;

/// The same, for quilts.
pub const MAX_QUILT_BODY: usize = 100 << 20;

/// Number of `recoverySymbols` requests that all storage nodes together process at once. Further requests get 503.
const SYMBOL_WORKERS: u32 = 256;

/// A running stand-in.
#[derive(Debug)]
pub struct Standin {
    /// Where to store.
    pub publisher_url: BaseUrl,
    /// Where to read.
    pub aggregator_urls: Vec<BaseUrl>,
    /// Where the hashes of blobs are. The nodes speak TLS at the same ports, by the keys on the chain.
    pub storage_node_urls: Vec<BaseUrl>,
    /// Where it is told who the storage nodes are.
    pub full_node_url: BaseUrl,
    /// That full node.
    pub full_node: Arc<FullNode>,
    /// All full nodes, starting with [`Self::full_node`]. They serve the same chain, but have separate faults.
    pub full_nodes: Vec<Arc<FullNode>>,
    /// What it tells of.
    pub chain: Arc<Chain>,
    /// Publishes Walrus Sites on the chain.
    pub sites: Sites,
    /// Stores, sends, extends and deletes blobs with users' own wallets.
    pub wallets: Wallets,
    publisher: Arc<Daemon>,
    store: Arc<Store>,
    latency: Arc<Mutex<Latency>>,
    storage_node_rtt: RoundTrip,
    symbol_workers: Arc<Semaphore>,
    tasks: TaskTracker,
    shutdown: CancellationToken,
}

/// One daemon: the store they share, and its own faults and counts.
#[derive(Debug)]
struct Daemon {
    kind: Kind,
    store: Arc<Store>,
    chain: Arc<Chain>,
    symbol_workers: Arc<Semaphore>,
    latency: Arc<Mutex<Latency>>,
    faults: Mutex<Faults>,
    faults_changed: Arc<Notify>,
    /// When the publisher last checked whether its paying wallet needs a refill. Locked after `faults`.
    last_refill_round: Mutex<Instant>,
    /// How often each blob was missing that is to be so at first.
    missed: Mutex<HashMap<BlobId, u64>>,
    stats: Mutex<Stats>,
    line: SharedBandwidth,
    cache: ResponseCache,
    max_body: usize,
    max_quilt_body: usize,
    /// What only a publisher knows.
    memory: publisher::Memory,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Publisher,
    Aggregator,
    /// A storage node, with its index in [`chain::State::nodes`].
    StorageNode(usize),
}

/// The simulated network round-trip time to a daemon. Clones share the value.
#[derive(Debug, Clone, Default)]
struct RoundTrip(Arc<Mutex<Duration>>);

impl RoundTrip {
    async fn wait(&self, round_trips: u32) {
        let delay = *self.0.lock() * round_trips;
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
    }
}

impl Standin {
    /// Starts all daemons; they run until `shutdown`.
    ///
    /// # Errors
    /// When the folder cannot be made or read, or a listener has no address.
    #[wcdn_boxed::boxed]
    pub async fn start(options: StandinOptions, shutdown: CancellationToken) -> io::Result<Self> {
        let tasks = TaskTracker::new();
        let (mut identities, mut on_chain) = (Vec::new(), Vec::new());
        for (number, listener) in (1..).zip(&options.storage_nodes) {
            let address = listener.local_addr()?;
            let identity = TlsIdentity::new(&address.ip().to_string())?;
            on_chain.push(ChainNode {
                name: format!("stand-in {number}"),
                address: address.to_string(),
                network_key: identity.network_key.clone(),
            });
            identities.push(identity);
        }
        let n_shards = options.encoding.n_shards();
        let chain = Chain::open(on_chain, n_shards, options.epoch_duration, options.dir.as_deref());
        let chain = Arc::new(chain?);
        let store =
            Store::open(options.encoding, Arc::clone(&chain), options.dir, options.visible_after);
        let store = Arc::new(store.await?);
        let latency = Arc::new(Mutex::new(Latency::INSTANT));
        let storage_node_rtt = RoundTrip::default();
        let symbol_workers = Arc::new(Semaphore::new(SYMBOL_WORKERS as usize));
        let new_daemon = |kind: Kind| {
            Arc::new(Daemon {
                kind,
                store: Arc::clone(&store),
                chain: Arc::clone(&chain),
                symbol_workers: Arc::clone(&symbol_workers),
                latency: Arc::clone(&latency),
                faults: Mutex::default(),
                faults_changed: Arc::default(),
                last_refill_round: Mutex::new(Instant::now()),
                missed: Mutex::default(),
                stats: Mutex::default(),
                line: SharedBandwidth::default(),
                cache: ResponseCache::default(),
                max_body: options.max_body,
                max_quilt_body: options.max_quilt_body,
                memory: publisher::Memory::default(),
            })
        };
        let serve = |listener: TcpListener, daemon: Arc<Daemon>, identity| -> io::Result<BaseUrl> {
            let url = format!("http://{}", listener.local_addr()?);
            let rtt = match daemon.kind {
                Kind::StorageNode(_) => storage_node_rtt.clone(),
                Kind::Publisher | Kind::Aggregator => RoundTrip::default(),
            };
            let router = routes::with_manners(daemon);
            tasks.spawn(accept(listener, identity, rtt, router, tasks.clone(), shutdown.clone()));
            url.parse().map_err(io::Error::other)
        };
        let publisher = new_daemon(Kind::Publisher);
        let publisher_url = serve(options.publisher, Arc::clone(&publisher), None)?;
        let aggregators = options.aggregators.into_iter();
        let aggregator_urls =
            aggregators.map(|listener| serve(listener, new_daemon(Kind::Aggregator), None));
        let aggregator_urls = aggregator_urls.collect::<io::Result<_>>()?;
        let mut storage_node_urls = Vec::new();
        for (index, (listener, identity)) in
            options.storage_nodes.into_iter().zip(identities).enumerate()
        {
            let daemon = new_daemon(Kind::StorageNode(index));
            storage_node_urls.push(serve(listener, daemon, Some(identity))?);
        }
        let full_node =
            FullNode::start(Arc::clone(&publisher), options.full_node, &tasks, &shutdown)?;
        tasks.close();
        Ok(Self {
            publisher_url,
            aggregator_urls,
            storage_node_urls,
            full_node_url: full_node.url().clone(),
            full_nodes: vec![Arc::clone(&full_node)],
            full_node,
            sites: Sites::new(Arc::clone(&chain), Arc::clone(&store)),
            wallets: Wallets::new(Arc::clone(&chain), Arc::clone(&store)),
            chain,
            publisher,
            store,
            latency,
            storage_node_rtt,
            symbol_workers,
            tasks,
            shutdown,
        })
    }

    /// Starts another full node and appends it to [`Self::full_nodes`].
    ///
    /// # Errors
    /// Fails if the listener has no address.
    pub fn add_full_node(&mut self, listener: TcpListener) -> io::Result<()> {
        let node =
            FullNode::start(Arc::clone(&self.publisher), listener, &self.tasks, &self.shutdown)?;
        self.full_nodes.push(node);
        Ok(())
    }

    /// Sets the latency profile, and replaces the faults of the full nodes with its settings. The number of storage nodes
    /// does not change, so the percentage that is down is rounded down to whole nodes.
    pub fn set_latency(&self, latency: Latency) {
        *self.latency.lock() = latency;
        let replica_lags = vec![Duration::ZERO, latency.replica_lag / 2, latency.replica_lag];
        let faults = full_node::FullNodeFaults {
            delay: latency.full_node,
            replica_lags,
            ..Default::default()
        };
        self.full_nodes.iter().for_each(|node| node.set_faults(faults.clone()));
    }

    /// Runs `seeding` while the publisher has no delay from the latency profile. Calls must not overlap.
    ///
    /// # Cancel safety
    /// Not cancel safe: the delay is not restored.
    pub async fn with_instant_publisher<T>(&self, seeding: impl Future<Output = T>) -> T {
        let delay = std::mem::take(&mut self.latency.lock().publisher);
        let seeded = seeding.await;
        self.latency.lock().publisher = delay;
        seeded
    }

    /// Computes the metadata of blobs from an earlier run in the background, so that their first read does not wait for it.
    pub(crate) fn precompute_metadata(&self) {
        let store = Arc::clone(&self.store);
        let computing = async move { store.precompute_metadata().await };
        self.tasks.spawn(self.shutdown.clone().run_until_cancelled_owned(computing));
    }

    /// Sets the round-trip time to all storage nodes. A new connection takes two round trips, for TCP and TLS, and
    /// each request takes one.
    pub fn set_storage_node_rtt(&self, rtt: Duration) {
        *self.storage_node_rtt.0.lock() = rtt;
    }

    /// Makes all storage nodes respond to `recoverySymbols` with 503 until the permit is dropped.
    ///
    /// # Panics
    /// Never: the semaphore is not closed.
    pub async fn occupy_symbol_workers(&self) -> SemaphorePermit<'_> {
        self.symbol_workers
            .acquire_many(SYMBOL_WORKERS)
            .await
            .expect("the semaphore is never closed")
    }

    /// Waits until all daemons have stopped.
    pub async fn join(self) {
        self.tasks.wait().await;
    }
}

/// Serves what else stands beside the daemons until `shutdown`, with the same way to refuse.
pub(crate) async fn serve(
    listener: TcpListener,
    router: Router,
    tasks: TaskTracker,
    shutdown: CancellationToken,
) {
    accept(listener, None, RoundTrip::default(), router, tasks, shutdown).await;
}

/// Serves connections until `shutdown`. By hand, because a daemon that refuses must be able to
/// close a connection without an answer.
async fn accept(
    listener: TcpListener,
    identity: Option<TlsIdentity>,
    rtt: RoundTrip,
    router: Router,
    tasks: TaskTracker,
    shutdown: CancellationToken,
) {
    while let Some(accepted) = shutdown.run_until_cancelled(listener.accept()).await {
        let Ok((stream, _)) = accepted else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        // Nagle's algorithm would hold back the end of a rate-limited body. A closed socket fails on first use.
        let _is_closed = stream.set_nodelay(true).is_err();
        let (router, identity, stop) = (router.clone(), identity.clone(), shutdown.clone());
        let rtt = rtt.clone();
        tasks.spawn(async move {
            let cut = Cut::default();
            let opening = async {
                rtt.wait(2).await;
                Socket::open(stream, identity.as_ref(), cut.clone()).await
            };
            let Some(Ok(socket)) = stop.run_until_cancelled(opening).await else { return };
            let socket = TokioIo::new(socket);
            let service = service_fn(move |mut request: http::Request<Incoming>| {
                request.extensions_mut().insert(cut.clone());
                let answer = router.clone().oneshot(request.map(Body::new));
                let rtt = rtt.clone();
                async move {
                    rtt.wait(1).await;
                    faults::unless_refused(answer.await)
                }
            });
            let connection = http1::Builder::new().serve_connection(socket, service);
            // Broken connections are this daemon's trade, and nobody reads of them.
            let _broken = stop.run_until_cancelled(connection).await;
        });
    }
}

#[cfg(test)]
mod tests;
