//! A disk cache with many small objects: index memory compared with nginx, and the time to restart.

use std::{path::Path, sync::Arc, time::Duration};

use anyhow::{bail, ensure};
use bytes::Bytes;
use tokio::{
    runtime::Builder,
    time::{Instant, sleep},
};
use wcdn_disk::{Config, Key, Policy, State, Store, Write};
use wcdn_proto::Position;
use wcdn_walrus::BlobId;

use super::{CLIENTS, Library, MIB, directory, evict, paths, wait_for_disk};
use crate::{
    body, cpu,
    edge::Edge,
    figures::{Figures, Rounds, Unit},
    origin::{Origin, unchecked},
    paced,
    process::{kib, pause},
    target::{Surroundings, Target, certificate::Certificate},
    viewer::Viewer,
};

const SIZE: usize = 1_024;

/// Number of objects that the edge fetches and verifies. The rest are padding.
const REAL_OBJECTS: usize = 2_000;

const MEMORY_MIB: usize = 64;
const DISK_MIB: usize = 2_048;

/// Interval between requests while waiting for the first disk hit.
const POLL: Duration = Duration::from_millis(10);

/// Makes the allocator release the memory that loading the index used, which would otherwise count as part of the index.
const NO_PURGE_DELAY_ENV: &str = "MIMALLOC_PURGE_DELAY=0";

/// Time for the work that follows a start to finish.
const SETTLE: Duration = Duration::from_secs(2);

pub(super) fn measure(figures: &mut Figures, is_quick: bool) -> anyhow::Result<()> {
    let (objects, nginx_objects, rounds) =
        if is_quick { (50_000, 2_000, 1) } else { (1_000_000, 30_000, 5) };
    let (library, directory) = (Library::new(10, &[SIZE; REAL_OBJECTS])?, directory()?);
    let tables = library.tables(MEMORY_MIB, Some((directory.path(), DISK_MIB)));
    let (mut edge, per_object) = start_padded(&library, &tables, directory.path(), objects)?;
    let nginx = nginx_bytes_per_object(nginx_objects)?;
    figures.at_most(
        "index memory per object, relative to nginx",
        per_object / nginx,
        0.25,
        Unit::Times,
    );
    figures.detail(format!(
        "edge {per_object:.1} B at {objects} objects, nginx {nginx:.1} B at {nginx_objects}"
    ));

    let mut seconds = Rounds::default();
    for _ in 0..rounds {
        edge.kill()?;
        evict(directory.path())?;
        let started = Instant::now();
        edge = Edge::start(&library.setup(&tables, false))?;
        wait_for_disk_hit(&edge, &library.ids)?;
        seconds.0.push(started.elapsed().as_secs_f64());
    }
    let what = format!("restart with {objects} objects, until the first disk hit");
    figures.context(what, seconds.median(), Unit::Seconds);
    figures.spread(&seconds);
    Ok(())
}

/// Measures only the index's memory, in bytes per object.
pub(in crate::claims) fn bytes_per_object(objects: usize) -> anyhow::Result<f64> {
    let library = Library::new(10, &[SIZE; REAL_OBJECTS])?;
    let directory = directory()?;
    let tables = library.tables(MEMORY_MIB, Some((directory.path(), DISK_MIB)));
    let (_edge, per_object) = start_padded(&library, &tables, directory.path(), objects)?;
    Ok(per_object)
}

/// Starts an edge with `objects` on its disk. Also returns the bytes of memory that each object added.
fn start_padded(
    library: &Library,
    tables: &str,
    directory: &Path,
    objects: usize,
) -> anyhow::Result<(Edge, f64)> {
    let start = || {
        let edge = Edge::launch(&[NO_PURGE_DELAY_ENV.into()], &library.setup(tables, false), None)?;
        wait_for_disk(&edge)?;
        anyhow::Ok(edge)
    };
    let settled_bytes = |edge: &Edge| {
        pause(SETTLE);
        anyhow::Ok(edge.process().resident("RssAnon:")? * MIB as f64)
    };
    library.fill(tables)?;
    let baseline = settled_bytes(&start()?)?;
    let padding = objects - REAL_OBJECTS;
    Builder::new_current_thread().enable_all().build()?.block_on(pad(directory, padding))?;

    let edge = start()?;
    let records = edge.metric("wcdn_disk_records", "")?;
    ensure!(records >= objects as f64, "the edge loaded {records} of {objects} objects");
    let per_object = (settled_bytes(&edge)? - baseline) / padding as f64;
    ensure!(per_object > 0.0, "the edge's memory did not grow with its index");
    Ok((edge, per_object))
}

/// Requests a different blob each time, because a miss puts its blob in memory.
fn wait_for_disk_hit(edge: &Edge, ids: &[BlobId]) -> anyhow::Result<()> {
    let mut viewer = Viewer::connect(edge.port)?;
    for id in ids {
        if viewer.get(&format!("/cdn/{id}"))?.header("x-source") == "disk" {
            return Ok(());
        }
        pause(POLL);
    }
    bail!("none of {} blobs was served from disk after a restart", ids.len())
}

/// The policy of an edge without a control plane.
struct NoPurges;

impl Policy for NoPurges {
    fn is_removed(&self, _: &BlobId, _: Position) -> bool {
        false
    }

    fn applied(&self) -> Option<Position> {
        Some(Position::ORIGIN)
    }

    fn is_pinned(&self, _: &BlobId) -> bool {
        false
    }

    fn pin_lost(&self, _: &BlobId) {}
}

struct Padding([Bytes; 1]);

impl wcdn_disk::Body for Padding {
    fn chunks(&self) -> &[Bytes] {
        &self.0
    }
}

/// Adds `count` objects with random IDs to the cache file. They are never requested.
async fn pad(directory: &Path, count: usize) -> anyhow::Result<()> {
    let config = Config {
        directory: directory.to_owned(),
        size: (DISK_MIB * MIB) as u64,
        index_memory: 256 << 20,
        queue_bytes: 64 << 20,
        write_rate: None,
        timeout: Duration::from_secs(30),
    };
    let store = Store::open(config, Arc::new(NoPurges))?;
    store.loaded().await;
    let (bytes, metadata) = (body::bytes(SIZE, 0), body::bytes(64, 0));
    let write = |n: usize| Write {
        key: Key { id: body::name(n as u64), object: 0 },
        offset: 0,
        token: Position::ORIGIN,
        metadata: metadata.clone(),
        body: Box::new(Padding([bytes.clone()])),
    };
    for n in 1..count {
        while !store.write(write(n)) {
            ensure!(
                store.state() == State::Ready,
                "cannot write to the cache file: {:?}",
                store.stats()
            );
            sleep(POLL).await;
        }
    }
    // Returns once the record is indexed, so the queue is empty afterwards.
    store.write_pinned(write(count)).await?;
    store.close().await;
    Ok(())
}

/// Returns how much of nginx's shared key zone becomes resident for each cached object.
fn nginx_bytes_per_object(count: usize) -> anyhow::Result<f64> {
    let (origin, certificate) = (Origin::start(unchecked(SIZE))?, Certificate::new()?);
    let around = Surroundings { origin: origin.port, sizes: &[], certificate: &certificate };
    let nginx = Target::Nginx.start(&around)?;
    let shared_kib_after = |ids: &[BlobId]| -> anyhow::Result<f64> {
        paced::read(nginx.port(), &paths("/v1/blobs/", ids), CLIENTS, None)?;
        let processes = cpu::tree(nginx.pid()).into_iter();
        processes.map(|(pid, _)| kib(&format!("/proc/{pid}/smaps_rollup"), "Pss_Shmem:")).sum()
    };
    let ids: Vec<BlobId> = (0..(CLIENTS + count) as u64).map(body::name).collect();
    let before = shared_kib_after(&ids[..CLIENTS])?;
    Ok((shared_kib_after(&ids[CLIENTS..])? - before) * 1_024.0 / count as f64)
}
