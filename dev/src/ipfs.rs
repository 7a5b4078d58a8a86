//! IPFS gateways to go with it: several over one store of blocks.
//!
//! They are trustless gateways as the specification has them: they send blocks (`format=raw`) and archives of blocks
//! (`format=car`), and leave it to whoever asks to check them and to make files of them. Content comes in by functions, or by
//! `PUT /_add`, and is kept in memory. And each of them can be made to misbehave ([`faults`]), or to offer what no honest client
//! would have made ([`Hostile`]).

mod adding;
mod answer;
mod asked;
mod blocks;
pub mod faults;
mod hostile;
mod node;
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

use self::{
    blocks::Blocks,
    faults::{Faults, Stats},
};
pub use self::{hostile::Hostile, sample::Sample};
use crate::{
    standin,
    topology::{GATEWAYS, IPFS_PORT, Ports, Topology},
};

/// All of them, running.
#[derive(Debug)]
pub struct Gateways {
    /// Where each one answers.
    pub urls: Vec<BaseUrl>,
    /// What is there from the beginning.
    pub sample: Sample,
    blocks: Arc<Blocks>,
    tasks: TaskTracker,
}

/// One gateway: the store they share, and its own faults and counts.
#[derive(Debug)]
struct Gateway {
    blocks: Arc<Blocks>,
    /// Files that were added under names, by the first folder of these.
    folders: Arc<Mutex<Folders>>,
    faults: Mutex<Faults>,
    stats: Mutex<Stats>,
}

type Folders = BTreeMap<String, BTreeMap<String, Bytes>>;

impl Gateways {
    /// Starts them; they run until `shutdown`.
    ///
    /// # Errors
    /// When a port is taken.
    pub async fn start(topology: &Topology, shutdown: CancellationToken) -> anyhow::Result<Self> {
        let (blocks, folders) = (Arc::<Blocks>::default(), Arc::<Mutex<Folders>>::default());
        let (tasks, mut urls) = (TaskTracker::new(), Vec::new());
        for n in 0..GATEWAYS {
            let port = if topology.ports == Ports::Documented { IPFS_PORT + n } else { 0 };
            let listener = TcpListener::bind(("127.0.0.1", port)).await.with_context(|| {
                format!("cannot listen on port {port}; is another wcdn-dev (`make run`) already running?")
            })?;
            urls.push(format!("http://{}", listener.local_addr()?).parse()?);
            let (blocks, folders) = (Arc::clone(&blocks), Arc::clone(&folders));
            let (faults, stats) = Default::default();
            let router = router(Arc::new(Gateway { blocks, folders, faults, stats }));
            tasks.spawn(standin::serve(listener, router, tasks.clone(), shutdown.clone()));
        }
        let sample = sample::add(&blocks);
        Ok(Self { urls, sample, blocks, tasks })
    }

    /// Adds a file.
    pub fn add_file(&self, bytes: &[u8]) -> Cid {
        self.blocks.file(bytes).cid
    }

    /// Adds a folder with these files; "/" in their names stands between folders.
    pub fn add_folder(&self, files: &[(&str, Bytes)]) -> Cid {
        self.blocks.folder(files).cid
    }

    /// Adds a folder with these files as IPFS keeps one that is very large: in many blocks, found by the hashes of names.
    pub fn add_large_folder(&self, files: &[(&str, Bytes)]) -> Cid {
        self.blocks.large_folder(files).cid
    }

    /// Adds what no honest client would have made.
    pub fn add_hostile(&self, graph: Hostile) -> Cid {
        hostile::add(&self.blocks, graph)
    }

    /// Waits until all have stopped.
    pub async fn join(self) {
        self.tasks.close();
        self.tasks.wait().await;
    }
}

/// The routes of a gateway: faults touch what it is there for, and nothing else.
fn router(gateway: Arc<Gateway>) -> Router {
    answer::routes()
        .route_layer(middleware::from_fn_with_state(Arc::clone(&gateway), faults::before))
        .merge(adding::routes())
        .merge(faults::routes())
        .with_state(gateway)
}

#[cfg(test)]
mod tests;
