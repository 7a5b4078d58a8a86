//! How what was uploaded gets to Walrus, and stays there for as long as it is wanted.
//!
//! - `plan`: what is stored next, and which small files share a blob
//! - `work`: one thing after the other, from the spool to what edges hear of it
//! - `quilts`: small files that share a blob
//! - `asking`: one publisher after the other
//! - `payments`: attempts that may have been paid, and where they are retried
//! - `publishers`: who is asked first
//! - `endpoints`, `tusky`: accounts at Tusky, and the files of vaults that are stored there
//! - `ends`: with which epoch they end there
//! - `verdict`, `price`: what a failure means, and what a success is likely to cost
//! - `regions`: who fetches it then
//! - `lifetimes`, `renewals`: what is told before an end, and who does without one
//! - `fetching`, `columns`: what Walrus has, in the spool once more, and the files of a quilt there
//! - `metrics`: how it goes
//!
//! One control plane at a time does all of it. What it is about to do stands in the store before it is done, so that
//! another one goes on where it was; and since blobs are permanent, Walrus has what was paid for, whoever asks for it again.

mod asking;
mod columns;
mod endpoints;
mod ends;
mod fetching;
mod lifetimes;
mod metrics;
mod payments;
mod plan;
mod price;
mod publishers;
mod quilts;
mod regions;
mod renewals;
mod tusky;
mod verdict;
mod work;

use std::{collections::BTreeSet, future::pending, sync::Arc, time::Duration};

use futures_util::future::join_all;
use parking_lot::Mutex;
use prometheus_client::registry::Registry;
use tokio::{
    sync::{Mutex as AsyncMutex, Notify},
    time::sleep,
};
use wcdn_walrus::Encoding;

pub(crate) use self::{
    endpoints::{TuskyAccount, TuskyEndpoints},
    ends::Ends,
    price::Price,
    publishers::PublisherSecrets,
    renewals::renewal_epochs,
};
use self::{
    metrics::StoringMetrics, plan::Batching, publishers::Publishers, regions::Regions,
    tusky::Remotes, work::Queue,
};
use crate::{
    committee::Committees,
    config::{self, Config},
    health::Monitor,
    intake::Identifier,
    jobs::Jobs,
    model::blob_key::BlobKey,
    nodes::Nodes,
    records::Records,
    spool::Spool,
    store::{
        Store, StoreError,
        jobs::Fence,
        uploaded::{ends::ExpiryCounts, open::Storer},
    },
};

/// Who does things, as changes and the audit log say it.
const BY: &str = "storing";

/// Files of one quilt; the index has room for a few more.
const QUILT_FILES: usize = 600;

/// Bytes of one row in one column of a quilt.
const MAX_SYMBOL: u64 = 65_534;

/// Between two tries to write to the store what must be written.
const PAUSE: Duration = Duration::from_secs(1);

/// Between two looks at how much is open.
const MEASURE: Duration = Duration::from_secs(5);

/// A handle. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct Storing {
    wake: Wake,
}

/// Those who wait for something to store, by [`Storer`].
type Wake = Arc<[Notify; 2]>;

/// What storing works with.
#[derive(Debug)]
pub(crate) struct Parts {
    pub(crate) records: Records,
    pub(crate) spool: Spool,
    pub(crate) identifier: Identifier,
    pub(crate) health: Monitor,
    pub(crate) nodes: Arc<Nodes>,
    pub(crate) committees: Committees,
    pub(crate) secrets: PublisherSecrets,
    pub(crate) tusky: TuskyEndpoints,
}

/// What stays from turn to turn.
#[derive(Debug)]
struct Shared {
    config: config::Storing,
    encoding: Encoding,
    batching: Batching,
    records: Records,
    spool: Spool,
    identifier: Identifier,
    nodes: Arc<Nodes>,
    committees: Committees,
    ends: Ends,
    publishers: Publishers,
    tusky: TuskyEndpoints,
    price: Mutex<Price>,
    metrics: StoringMetrics,
    wake: Wake,
}

/// The turn of this control plane.
#[derive(Debug)]
struct Turn {
    shared: Arc<Shared>,
    fence: Fence,
    /// By [`Storer`]: each has workers of its own.
    queues: [AsyncMutex<Queue>; 2],
    /// What somebody is at: bytes that were uploaded, and quilts.
    under_way: Mutex<BTreeSet<BlobKey>>,
    /// Held by whoever takes a quilt apart: it is in memory several times meanwhile.
    opening: AsyncMutex<()>,
    regions: Regions,
    remotes: Remotes,
}

impl Storing {
    /// Stores, whenever no other control plane does.
    pub(crate) fn start(
        config: &Config,
        parts: Parts,
        registry: &mut Registry,
        jobs: &Jobs,
    ) -> Self {
        let Parts { records, spool, identifier, health, nodes, committees, secrets, tusky } = parts;
        let (metrics, wake) = (StoringMetrics::default(), Wake::default());
        metrics.register(registry);
        let encoding = config.walrus.encoding();
        let storing = config.storing.clone();
        let batching = batching(&storing, encoding);
        let shared = Arc::new(Shared {
            config: storing,
            encoding,
            batching,
            records,
            spool,
            identifier,
            nodes,
            ends: Ends::new(committees.clone()),
            committees,
            publishers: Publishers::new(config, health, secrets),
            tusky,
            price: Mutex::default(),
            metrics,
            wake: Arc::clone(&wake),
        });
        jobs.run_as_singleton("storing", move |fence| {
            let turn = Turn::new(Arc::clone(&shared), fence);
            async move { turn.run().await }
        });
        Self { wake }
    }

    /// There may be something to store.
    pub(crate) fn wake(&self) {
        self.wake.iter().for_each(Notify::notify_one);
    }
}

/// What makes a quilt of this network, for certain: each file takes whole columns of it, and the index some.
fn batching(config: &config::Storing, encoding: Encoding) -> Batching {
    let column = u64::from(encoding.rows()) * MAX_SYMBOL;
    let delay_ms = u64::try_from(config.quilt_delay.duration().as_millis());
    Batching {
        delay_ms: delay_ms.unwrap_or(u64::MAX),
        bytes: config.quilt_bytes.bytes().min(u64::from(encoding.columns() / 20) * column),
        files: QUILT_FILES.min(usize::from(encoding.columns()) * 9 / 10),
        epochs: config.epochs,
        encoding,
    }
}

impl Turn {
    fn new(shared: Arc<Shared>, fence: Fence) -> Self {
        let (queues, under_way, opening, regions, remotes) = Default::default();
        Self { shared, fence, queues, under_way, opening, regions, remotes }
    }

    async fn run(self) {
        self.surely("take over storing", || self.store().take_over_storing(self.fence)).await;
        let (turn, at_once) = (&self, self.shared.config.at_once);
        let workers = [Storer::Publishers, Storer::Tusky]
            .into_iter()
            .flat_map(move |at| (0..at_once).map(move |_| turn.work(at)));
        tokio::join!(
            join_all(workers),
            self.follow_regions(),
            self.keep_time(),
            self.check_expiry(),
            self.renew(),
            self.measure(),
        );
    }

    fn store(&self) -> &Store {
        &self.shared.records.store
    }

    /// Does this with the store, and again until it answers. Whoever has no turn any more waits here for the end of
    /// this one.
    async fn surely<T, W>(&self, what: &'static str, work: impl Fn() -> W) -> T
    where
        W: Future<Output = Result<T, StoreError>> + Send,
    {
        loop {
            match self.store().in_time(work()).await {
                Ok(done) => return done,
                Err(StoreError::Superseded { .. }) => pending().await,
                Err(error) => {
                    report(what, &error);
                    sleep(PAUSE).await;
                }
            }
        }
    }

    async fn measure(&self) {
        loop {
            let open = self.surely("count", || self.store().count_open_blobs()).await;
            self.shared.metrics.open.set(i64::try_from(open).unwrap_or(i64::MAX));
            sleep(MEASURE).await;
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        // Another one tells it now, and will know better how publishers do.
        self.shared.metrics.open.set(0);
        self.shared.metrics.set_expiry(ExpiryCounts::default());
        self.shared.metrics.forget_failing();
        self.shared.publishers.forget();
    }
}

fn report(what: &'static str, error: &StoreError) {
    let error = error as &dyn std::error::Error;
    tracing::warn!(what, error, "database operation for storing uploads failed; retrying");
}
