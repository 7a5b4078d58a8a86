//! The disk cache: cold reads, index memory, restarts, origin traffic and a hung disk.

mod hang;
pub(super) mod index;
mod offload;
mod reads;

use std::{
    collections::HashMap,
    fs::{self, File},
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use anyhow::ensure;
use bytes::Bytes;
use rustix::fs::{Advice, fadvise, statfs};
use tempfile::TempDir;
use wcdn_walrus::{BlobId, Encoding};

use crate::{
    body,
    edge::{Edge, Setup},
    figures::Figures,
    origin::{self, Origin},
    paced,
    process::wait_until,
};

const MIB: usize = 1 << 20;

/// Number of concurrent clients.
const CLIENTS: usize = 8;

const TMPFS_MAGIC: u32 = 0x0102_1994;

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let run = |title: &str, part: fn(&mut Figures, bool) -> anyhow::Result<()>| {
        eprintln!("{title}");
        let mut figures = Figures::new(title);
        match part(&mut figures, is_quick) {
            Ok(()) => vec![figures],
            // Keeps the rows that were measured before the error.
            Err(error) => vec![figures, Figures::failed(title, &error)],
        }
    };
    let parts = [
        run("disk: cold reads", reads::measure),
        run("disk: index of small objects", index::measure),
        run("disk: Zipf 0.8, working set of 10 times the cache memory", offload::measure),
        run("disk: 10 KiB memory hits while the disk hangs", hang::measure),
    ];
    Ok(parts.into_iter().flatten().collect())
}

/// Blobs with real IDs, and an origin that serves them.
struct Library {
    origin: Origin,
    shards: u16,
    ids: Vec<BlobId>,
    bytes_sent: Arc<AtomicU64>,
    bodies: Arc<HashMap<String, Bytes>>,
}

impl Library {
    /// Creates one blob for each of `sizes`. Fewer `shards` make IDs quicker to compute, but limit the size.
    fn new(shards: u16, sizes: &[usize]) -> anyhow::Result<Self> {
        let encoding = Encoding::new(shards)?;
        let blobs: Vec<_> =
            (0..).zip(sizes).map(|(n, size)| body::numbered(encoding, *size, n)).collect();
        let ids = blobs.iter().map(|blob| blob.id).collect();
        let bodies: Arc<HashMap<String, Bytes>> =
            Arc::new(blobs.into_iter().map(|blob| (blob.id.to_string(), blob.bytes)).collect());
        let bytes_sent = Arc::new(AtomicU64::new(0));
        // The origin outlives the scenario, and must not keep the bodies in memory.
        let (served, counter) = (Arc::downgrade(&bodies), Arc::clone(&bytes_sent));
        let origin = Origin::start(move |_, id, stream| {
            let body = served.upgrade().and_then(|bodies| bodies.get(id).cloned());
            counter.fetch_add(body.as_ref().map_or(0, |body| body.len() as u64), Relaxed);
            origin::send(stream, body.as_ref())
        })?;
        Ok(Self { origin, shards, ids, bytes_sent, bodies })
    }

    /// Returns the edge's configuration tables. `disk` is the cache directory and its size in MiB.
    fn tables(&self, memory_mib: usize, disk: Option<(&Path, usize)>) -> String {
        let (shards, slice) = (self.shards, (memory_mib / 16).min(4));
        let disk = disk.map_or_else(String::new, |(path, mib)| {
            format!("[cache.disk]\npath = {path:?}\nsize = \"{mib} MiB\"\n")
        });
        format!(
            "[cache]\nmemory = \"{memory_mib} MiB\"\n{disk}\
             [fetch]\norigin_rate = 1000000\nslice = \"{slice} MiB\"\n[walrus]\nn_shards = {shards}\n"
        )
    }

    fn setup<'a>(&self, tables: &'a str, is_pinned: bool) -> Setup<'a> {
        Setup { origins: vec![self.origin.port], tables, is_pinned }
    }

    /// Starts an edge, and waits until its disk is ready.
    fn edge(&self, tables: &str, is_pinned: bool) -> anyhow::Result<Edge> {
        let edge = Edge::start(&self.setup(tables, is_pinned))?;
        wait_for_disk(&edge)?;
        Ok(edge)
    }

    /// Writes every blob to the disk cache, through an edge that is then stopped.
    fn fill(&self, tables: &str) -> anyhow::Result<()> {
        let edge = self.edge(tables, false)?;
        let (mut batch, mut bytes, mut records) = (Vec::new(), 0, 0);
        for id in &self.ids {
            let size = self.bodies[&id.to_string()].len();
            batch.push(*id);
            bytes += size;
            records += size.div_ceil(wcdn_disk::MAX_RECORD);
            // The edge drops writes when its queue is full.
            if bytes >= 16 * MIB || Some(id) == self.ids.last() {
                paced::read(edge.port, &paths("/cdn/", &batch), 2, None)?;
                let is_written = |count: f64| count >= records as f64;
                wait_until(&format!("the disk cache has {records} records"), || {
                    edge.metric("wcdn_disk_records", "").is_ok_and(is_written)
                })?;
                (batch, bytes) = (Vec::new(), 0);
            }
        }
        Ok(())
    }
}

fn paths(prefix: &str, ids: &[BlobId]) -> Vec<String> {
    ids.iter().map(|id| format!("{prefix}{id}")).collect()
}

pub(super) fn wait_for_disk(edge: &Edge) -> anyhow::Result<()> {
    wait_until("the disk cache is ready", || {
        edge.metric("wcdn_disk_state", "state=\"ready\"").is_ok_and(|ready| ready > 0.0)
    })
}

/// Creates a temporary directory that is not in memory.
pub(super) fn directory() -> anyhow::Result<TempDir> {
    let directory = tempfile::tempdir()?;
    ensure!(
        u32::try_from(statfs(directory.path())?.f_type) != Ok(TMPFS_MAGIC),
        "{} is on tmpfs; set TMPDIR to a directory on a disk",
        directory.path().display()
    );
    Ok(directory)
}

/// Evicts all files under `directory` from the page cache.
fn evict(directory: &Path) -> anyhow::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            evict(&path)?;
        } else {
            let file = File::open(path)?;
            // Dirty pages cannot be evicted.
            file.sync_data()?;
            fadvise(&file, 0, None, Advice::DontNeed)?;
        }
    }
    Ok(())
}
