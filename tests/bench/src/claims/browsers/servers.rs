//! The servers under test, each sized for the same total memory.

use std::{
    collections::BTreeSet,
    fs::{self, File},
};

use anyhow::Context as _;
use rustix::fs::{Advice, fadvise, syncfs};
use tempfile::TempDir;
use tokio::runtime::Runtime;

use super::{
    client::Tiers,
    seed,
    workload::{Library, Object, SHARDS, Visit},
};
use crate::{
    claims::disk::{directory, wait_for_disk},
    control_plane::ControlPlane,
    cpu,
    edge::{Edge, Setup},
    paced,
    process::{kib, wait_until},
    target::{
        Surroundings, Target,
        disk_cache::{CacheSizes, DiskPeer},
    },
};

/// Each memory cache's share of the budget. The rest is for code, connections, indexes and the edge's names.
const EDGE_CACHE_PERCENT: usize = 60;
const TRAFFIC_SERVER_CACHE_PERCENT: usize = 90;

/// A limit that holds every name. Only the memory in use counts toward the budget.
const NAMES_MIB: usize = 160;

const FILL_BATCH: usize = 250;
const FILL_CLIENTS: usize = 4;

const MIB: f64 = 1_048_576.0;
const PAGE_SIZE: usize = 4_096;

/// The approximate size of the key and the headers in an nginx cache file.
const NGINX_FILE_HEADER: usize = 600;

/// The part of nginx's budget that is left for the growth of its processes during a round.
const NGINX_HEADROOM_MIB: f64 = 6.0;

/// A running server.
pub(super) enum Server {
    Edge {
        edge: Edge,
        control_plane: ControlPlane,
        _home: TempDir,
    },
    Nginx(DiskPeer),
    /// Apache Traffic Server.
    Ats(DiskPeer),
}

/// The state of nginx's page cache at the start of a round.
pub(super) struct PageCache {
    pub(super) mib: f64,
    /// Number of the round's objects that nginx must read from the device.
    pub(super) evicted: usize,
}

/// Cumulative resource use of a server.
pub(super) struct Counters {
    pub(super) user_seconds: f64,
    pub(super) control_plane_seconds: f64,
    pub(super) device_read_bytes: f64,
}

impl Counters {
    pub(super) fn since(&self, earlier: &Self) -> Self {
        Self {
            user_seconds: self.user_seconds - earlier.user_seconds,
            control_plane_seconds: self.control_plane_seconds - earlier.control_plane_seconds,
            device_read_bytes: self.device_read_bytes - earlier.device_read_bytes,
        }
    }
}

impl Server {
    pub(super) fn start(
        target: Target,
        around: &Surroundings<'_>,
        library: &Library,
        runtime: &Runtime,
    ) -> anyhow::Result<Self> {
        let home = directory()?;
        // Leaves space for each server's metadata, so that none evicts from its disk.
        let disk_mib = library.total_mib() * 5 / 4 + 256;
        let budget_mib = library.memory_budget_mib();
        if target != Target::Edge {
            let ram_cache_mib = budget_mib * TRAFFIC_SERVER_CACHE_PERCENT / 100;
            let peer =
                DiskPeer::start(target, home, around, CacheSizes { disk_mib, ram_cache_mib })?;
            return Ok(if target == Target::Nginx { Self::Nginx(peer) } else { Self::Ats(peer) });
        }
        let control_plane = seed::start_control_plane(home.path(), library, runtime)?;
        let cluster = control_plane.edge_tables(home.path())?;
        let cache_mib = budget_mib * EDGE_CACHE_PERCENT / 100;
        let disk = home.path().join("cache");
        let log = home.path().join("access.log");
        let tables = format!(
            "{cluster}[cache]\nmemory = \"{cache_mib} MiB\"\n\
             [cache.disk]\npath = {disk:?}\nsize = \"{disk_mib} MiB\"\n\
             [names]\nmemory = \"{NAMES_MIB} MiB\"\n\
             [access_log]\nto = {log:?}\nformat = \"clf\"\n\
             [fetch]\norigin_rate = 1000000\nslice = \"2 MiB\"\n\
             [walrus]\nn_shards = {SHARDS}\n"
        );
        let setup = Setup { origins: vec![around.origin], tables: &tables, is_pinned: true };
        let edge = Edge::launch(&[], &setup, Some(around.certificate))?;
        wait_for_disk(&edge)?;
        Ok(Self::Edge { edge, control_plane, _home: home })
    }

    pub(super) fn target(&self) -> Target {
        match self {
            Self::Edge { .. } => Target::Edge,
            Self::Nginx(peer) | Self::Ats(peer) => peer.running.target(),
        }
    }

    pub(super) fn pid(&self) -> u32 {
        match self {
            Self::Edge { edge, .. } => edge.process().pid(),
            Self::Nginx(peer) | Self::Ats(peer) => peer.running.pid(),
        }
    }

    /// Returns the name and the TLS port of each configuration.
    pub(super) fn listeners(&self) -> Vec<(&'static str, u16)> {
        let name = self.target().name();
        match self {
            Self::Edge { edge, .. } => vec![(name, edge.tls_port)],
            Self::Nginx(peer) => vec![
                (name, peer.running.tls_port()),
                ("nginx with aio threads", peer.nginx_threaded_port()),
            ],
            Self::Ats(peer) => vec![(name, peer.running.tls_port())],
        }
    }

    /// Requests every object once, so that the disk cache holds all of them.
    pub(super) fn fill(&self, library: &Library) -> anyhow::Result<()> {
        let mut objects: Vec<&Object> = library.objects.iter().collect();
        // The order on disk must not depend on popularity.
        objects.sort_by_key(|object| *object.id.as_bytes());
        let paths: Vec<String> = objects.into_iter().map(Object::path).collect();
        match self {
            Self::Edge { edge, .. } => fill_edge(edge, &paths)?,
            Self::Nginx(peer) | Self::Ats(peer) => {
                paced::read(peer.running.port(), &paths, FILL_CLIENTS, None)?;
            }
        }
        // Dirty pages cannot be evicted, and their writeback would disturb a round.
        Ok(syncfs(File::open(std::env::temp_dir())?)?)
    }

    /// Sends `visits` to Traffic Server, whose RAM cache fills far more slowly than the other servers'.
    ///
    /// Its seen filter admits an object on a repeated request, and starts with only 127 slots. Disabling the filter
    /// would fill the cache sooner, but lower its final hit rate.
    pub(super) fn preload_memory(&self, library: &Library, visits: &[Visit]) -> anyhow::Result<()> {
        let Self::Ats(peer) = self else { return Ok(()) };
        let fetches = visits.iter().flat_map(|visit| &visit.fetches);
        let paths: Vec<String> = fetches.map(|fetch| library.objects[fetch.rank].path()).collect();
        paced::read(peer.running.port(), &paths, FILL_CLIENTS, None)?;
        Ok(())
    }

    /// Evicts nginx's files for `visits` from the page cache, except for the most popular objects that fit its budget.
    ///
    /// Returns `None` for the other servers, which use direct I/O.
    pub(super) fn limit_page_cache(
        &self,
        library: &Library,
        visits: &[Visit],
    ) -> anyhow::Result<Option<PageCache>> {
        let Self::Nginx(peer) = self else { return Ok(None) };
        let available_mib =
            library.memory_budget_mib() as f64 - self.process_mib() - NGINX_HEADROOM_MIB;
        let file_mib: Vec<f64> = library.objects.iter().map(nginx_file_mib).collect();
        let fetches = visits.iter().flat_map(|visit| &visit.fetches);
        let ranks: BTreeSet<usize> = fetches.map(|fetch| fetch.rank).collect();
        let resident = resident_files(&file_mib, &ranks, available_mib);
        for &rank in &ranks {
            let path = peer.nginx_cache_file(&library.objects[rank].path());
            let file = File::open(&path).with_context(|| format!("cannot open {path:?}"))?;
            let advice = if rank < resident { Advice::WillNeed } else { Advice::DontNeed };
            fadvise(&file, 0, None, advice)?;
        }
        let mib = file_mib[..resident].iter().sum();
        Ok(Some(PageCache { mib, evicted: ranks.range(resident..).count() }))
    }

    /// Returns the proportional set size of the server's processes.
    pub(super) fn process_mib(&self) -> f64 {
        self.sum_over_processes("smaps_rollup", "Pss:") / 1_024.0
    }

    pub(super) fn counters(&self) -> Counters {
        Counters {
            user_seconds: cpu::user_of_tree(self.pid()),
            control_plane_seconds: match self {
                Self::Edge { control_plane, .. } => cpu::of_tree(control_plane.process.pid()),
                Self::Nginx(_) | Self::Ats(_) => 0.0,
            },
            device_read_bytes: self.sum_over_processes("io", "read_bytes:"),
        }
    }

    /// Counts the cache results in the last `requests` lines of Traffic Server's access log.
    pub(super) fn logged_tiers(&self, requests: usize) -> anyhow::Result<Tiers> {
        let mut tiers = Tiers::new();
        let Self::Ats(peer) = self else { return Ok(tiers) };
        let log =
            fs::read_to_string(peer.traffic_server_log()).context("cannot read the access log")?;
        // The last line may be incomplete.
        for line in log.lines().rev().skip(1).take(requests) {
            let tier = match line.rsplit(' ').next() {
                Some("TCP_MEM_HIT") => "memory",
                Some("TCP_HIT") => "disk",
                // The log does not give the tier of a 304.
                Some("TCP_IMS_HIT") => continue,
                _ => "other",
            };
            *tiers.entry(tier.to_owned()).or_default() += 1;
        }
        Ok(tiers)
    }

    /// Sums a field of a `/proc` file. Skips a process that has just exited, such as nginx's cache loader.
    fn sum_over_processes(&self, file: &str, field: &str) -> f64 {
        let processes = cpu::tree(self.pid()).into_iter();
        processes.filter_map(|(pid, _)| kib(&format!("/proc/{pid}/{file}"), field).ok()).sum()
    }
}

fn nginx_file_mib(object: &Object) -> f64 {
    (NGINX_FILE_HEADER + object.bytes.len()).next_multiple_of(PAGE_SIZE) as f64 / MIB
}

/// Returns how many of the most popular files fit in `available_mib`, next to the other files that a round reads.
///
/// They always get half of the space, so that a very long round exceeds the budget instead of starting cold.
fn resident_files(file_mib: &[f64], requested: &BTreeSet<usize>, available_mib: f64) -> usize {
    let mut resident_mib = 0.0;
    let mut read_mib: f64 = requested.iter().map(|rank| file_mib[*rank]).sum();
    for (rank, &mib) in file_mib.iter().enumerate() {
        resident_mib += mib;
        if requested.contains(&rank) {
            read_mib -= mib;
        }
        if resident_mib + read_mib.min(available_mib / 2.0) > available_mib {
            return rank;
        }
    }
    file_mib.len()
}

fn fill_edge(edge: &Edge, paths: &[String]) -> anyhow::Result<()> {
    for batch in paths.chunks(FILL_BATCH) {
        paced::read(edge.port, batch, FILL_CLIENTS, None)?;
        // The edge drops writes when its queue is full.
        wait_until("the disk's write queue is short", || {
            edge.metric("wcdn_disk_queued_bytes", "").is_ok_and(|bytes| bytes < 4.0 * MIB)
        })?;
    }
    // Only verified content is written to disk.
    wait_until("the disk cache holds every object", || {
        edge.metric("wcdn_disk_records", "").is_ok_and(|records| records >= paths.len() as f64)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_cache_reserves_up_to_half_of_the_budget_for_a_rounds_reads() {
        let files = [1.0; 100];
        assert_eq!(resident_files(&files, &BTreeSet::from([0, 1]), 10.0), 10);
        assert_eq!(resident_files(&files, &BTreeSet::from([0, 1, 50, 60]), 10.0), 8);
        assert_eq!(resident_files(&files, &(0..100).collect(), 10.0), 5);
    }
}
