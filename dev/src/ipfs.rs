//! Simulated IPFS gateways that share one block store.
//!
//! They follow the trustless gateway specification: they serve blocks (`format=raw`) and CAR archives (`format=car`),
//! and the client verifies these and assembles the files. Content is added by method calls or `PUT /_add`, and is kept
//! in memory. Each gateway supports fault injection ([`faults`]) and can serve malicious content ([`MaliciousDagKind`]).

mod adding;
mod blocks;
mod error;
pub mod faults;
mod hostile;
mod node;
mod request;
mod response;
mod sample;
mod walk;

use std::{collections::BTreeMap, sync::Arc};

use anyhow::Context;
use axum::{Router, middleware};
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_ipfs::Cid;
use wcdn_walrus::BaseUrl;

#[allow(deprecated)]
pub use self::hostile::Hostile;
use self::{
    blocks::BlockStore,
    faults::{Faults, RequestStats},
};
pub use self::{hostile::MaliciousDagKind, sample::Sample};
use crate::{
    standin,
    topology::{GATEWAYS, IPFS_PORT, Ports, Topology},
};

/// The running gateways.
#[derive(Debug)]
pub struct Gateways {
    /// Base URL of each gateway.
    pub urls: Vec<BaseUrl>,
    /// Sample content that is added at startup.
    pub sample: Sample,
    blocks: Arc<BlockStore>,
    tasks: TaskTracker,
}

/// One gateway: the shared block store, and its own faults and statistics.
#[derive(Debug)]
struct Gateway {
    blocks: Arc<BlockStore>,
    /// Files added with a path, grouped by top-level folder.
    folders: Arc<Mutex<FilesByFolder>>,
    faults: Mutex<Faults>,
    stats: Mutex<RequestStats>,
}

type FilesByFolder = BTreeMap<String, BTreeMap<String, Bytes>>;

impl Gateways {
    /// Starts the gateways, which run until `shutdown`.
    ///
    /// # Errors
    /// Fails if a port is in use.
    pub async fn start(topology: &Topology, shutdown: CancellationToken) -> anyhow::Result<Self> {
        let (blocks, folders) =
            (Arc::<BlockStore>::default(), Arc::<Mutex<FilesByFolder>>::default());
        let (tasks, mut urls) = (TaskTracker::new(), Vec::new());
        for n in 0..GATEWAYS {
            let port = if topology.ports == Ports::Documented { IPFS_PORT + n } else { 0 };
            let listener = TcpListener::bind(("127.0.0.1", port)).await.with_context(|| {
                format!(
                    "cannot listen on port {port}; \
                     is another wcdn-dev (`make run`) already running?"
                )
            })?;
            urls.push(format!("http://{}", listener.local_addr()?).parse()?);
            let (blocks, folders) = (Arc::clone(&blocks), Arc::clone(&folders));
            let (faults, stats) = Default::default();
            let router = router(Arc::new(Gateway { blocks, folders, faults, stats }));
            tasks.spawn(standin::serve(listener, router, tasks.clone(), shutdown.clone()));
        }
        let sample = sample::add_samples(&blocks);
        Ok(Self { urls, sample, blocks, tasks })
    }

    /// Adds a file.
    pub fn add_file(&self, bytes: &[u8]) -> Cid {
        self.blocks.insert_file(bytes).cid
    }

    /// Adds a folder of files. A "/" in a name separates subfolders.
    pub fn add_folder(&self, files: &[(&str, Bytes)]) -> Cid {
        self.blocks.insert_folder(files).cid
    }

    /// Adds a folder of files as a sharded directory (HAMT), which IPFS uses for very large folders.
    pub fn add_large_folder(&self, files: &[(&str, Bytes)]) -> Cid {
        self.blocks.insert_sharded_folder(files).cid
    }

    /// Adds a malicious block graph.
    pub fn add_malicious_dag(&self, graph: MaliciousDagKind) -> Cid {
        hostile::add_hostile_dag(&self.blocks, graph)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `add_malicious_dag`")]
    pub fn add_hostile(&self, graph: MaliciousDagKind) -> Cid {
        self.add_malicious_dag(graph)
    }

    /// Waits until all gateways have stopped.
    pub async fn join(self) {
        self.tasks.close();
        self.tasks.wait().await;
    }
}

/// Builds a gateway's router. Faults apply only to the content routes.
fn router(gateway: Arc<Gateway>) -> Router {
    response::routes()
        .route_layer(middleware::from_fn_with_state(Arc::clone(&gateway), faults::inject_faults))
        .merge(adding::routes())
        .merge(faults::routes())
        .with_state(gateway)
}

#[cfg(test)]
mod tests;
