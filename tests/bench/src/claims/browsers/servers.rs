//! The servers under test, each in its own cgroup with the same memory limit.

use std::{ffi::OsString, fs::File};

use anyhow::Context as _;
use rustix::fs::syncfs;
use tempfile::TempDir;
use tokio::runtime::Runtime;

use super::{
    cgroup::{MemoryGroup, Usage},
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
        Running, Surroundings, Target,
        disk_cache::{self, CacheSizes},
    },
};

/// Each memory cache's share of the budget. The rest is for connections, indexes, logs, the kernel and the edge's names.
const EDGE_CACHE_PERCENT: usize = 60;
const TRAFFIC_SERVER_CACHE_PERCENT: usize = 85;

/// A limit that holds every name. Only the memory in use counts toward the budget.
const NAMES_MIB: usize = 160;

/// Larger than every object.
const SLICE_MIB: usize = 2;

const FILL_BATCH: usize = 250;
const FILL_CLIENTS: usize = 4;

const MIB: f64 = 1_048_576.0;

/// A running server.
pub(super) struct Server {
    // Declared first, so that it stops before its group is removed.
    program: Program,
    group: MemoryGroup,
}

enum Program {
    Edge { edge: Edge, control_plane: ControlPlane, _home: TempDir },
    Peer(Running),
}

/// Cumulative resource use of a server.
pub(super) struct Counters {
    pub(super) user_seconds: f64,
    pub(super) control_plane_seconds: f64,
    pub(super) device_read_bytes: f64,
    pub(super) minor_faults: f64,
}

impl Counters {
    pub(super) fn since(&self, earlier: &Self) -> Self {
        Self {
            user_seconds: self.user_seconds - earlier.user_seconds,
            control_plane_seconds: self.control_plane_seconds - earlier.control_plane_seconds,
            device_read_bytes: self.device_read_bytes - earlier.device_read_bytes,
            minor_faults: self.minor_faults - earlier.minor_faults,
        }
    }
}

/// The memory use of a server.
pub(super) struct Memory {
    /// The proportional set size of its processes. It includes program text, whichever cgroup is charged for that.
    pub(super) process_mib: f64,
    pub(super) group: Usage,
}

impl Server {
    pub(super) fn start(
        target: Target,
        group: MemoryGroup,
        around: &Surroundings<'_>,
        library: &Library,
        runtime: &Runtime,
    ) -> anyhow::Result<Self> {
        let started = Program::start(target, &group.wrapper(), around, library, runtime);
        let program = group.ensure_no_oom_kill().and(started).context(target.name())?;
        Ok(Self { program, group })
    }

    /// Adds the server's name to an error, and reports an out-of-memory kill instead of its symptom.
    ///
    /// A kill also fails a step that succeeded, because nginx replaces a dead worker.
    pub(super) fn check<T>(&self, step: anyhow::Result<T>) -> anyhow::Result<T> {
        self.group.ensure_no_oom_kill().and(step).context(self.target().name())
    }

    pub(super) fn target(&self) -> Target {
        match &self.program {
            Program::Edge { .. } => Target::Edge,
            Program::Peer(peer) => peer.target(),
        }
    }

    pub(super) fn pid(&self) -> u32 {
        match &self.program {
            Program::Edge { edge, .. } => edge.process().pid(),
            Program::Peer(peer) => peer.pid(),
        }
    }

    fn plain_port(&self) -> u16 {
        match &self.program {
            Program::Edge { edge, .. } => edge.port,
            Program::Peer(peer) => peer.port(),
        }
    }

    pub(super) fn tls_port(&self) -> u16 {
        match &self.program {
            Program::Edge { edge, .. } => edge.tls_port,
            Program::Peer(peer) => peer.tls_port(),
        }
    }

    /// Requests every object once, so that the disk cache holds all of them.
    pub(super) fn fill_disk(&self, library: &Library) -> anyhow::Result<()> {
        let mut objects: Vec<&Object> = library.objects.iter().collect();
        // The order on disk must not depend on popularity.
        objects.sort_by_key(|object| *object.id.as_bytes());
        let paths: Vec<String> = objects.into_iter().map(Object::path).collect();
        match &self.program {
            Program::Edge { edge, .. } => fill_edge(edge, &paths)?,
            Program::Peer(peer) => {
                paced::read(peer.port(), &paths, FILL_CLIENTS, None)?;
            }
        }
        // Dirty pages cannot be evicted, and their writeback would disturb a round.
        Ok(syncfs(File::open(std::env::temp_dir())?)?)
    }

    /// Requests the objects of `visits`, so that the memory cache learns their popularity. Plain HTTP/1.1 saves time.
    pub(super) fn fill_memory(&self, library: &Library, visits: &[Visit]) -> anyhow::Result<()> {
        let fetches = visits.iter().flat_map(|visit| &visit.fetches);
        let paths: Vec<String> = fetches.map(|fetch| library.objects[fetch.rank].path()).collect();
        paced::read(self.plain_port(), &paths, FILL_CLIENTS, None)?;
        Ok(())
    }

    pub(super) fn memory(&self) -> anyhow::Result<Memory> {
        let process_mib = self.sum_over_processes("smaps_rollup", "Pss:")? / 1_024.0;
        Ok(Memory { process_mib, group: self.group.usage()? })
    }

    pub(super) fn counters(&self) -> anyhow::Result<Counters> {
        Ok(Counters {
            user_seconds: cpu::user_of_tree(self.pid()),
            control_plane_seconds: match &self.program {
                Program::Edge { control_plane, .. } => cpu::of_tree(control_plane.process.pid()),
                Program::Peer(_) => 0.0,
            },
            device_read_bytes: self.device_read_bytes()?,
            minor_faults: self.group.minor_faults()?,
        })
    }

    /// Returns the bytes that the server has read from the device, directly or into the page cache.
    pub(super) fn device_read_bytes(&self) -> anyhow::Result<f64> {
        self.sum_over_processes("io", "read_bytes:")
    }

    /// Sums a field of a `/proc` file. Skips a process that has just exited, such as nginx's cache loader.
    fn sum_over_processes(&self, file: &str, field: &str) -> anyhow::Result<f64> {
        let pids = self.group.pids()?.into_iter();
        let values = pids.filter_map(|pid| kib(&format!("/proc/{pid}/{file}"), field).ok());
        let sum = values.reduce(|sum, value| sum + value);
        sum.with_context(|| format!("cannot read /proc/{}/{file}", self.pid()))
    }
}

impl Program {
    fn start(
        target: Target,
        wrapper: &[OsString],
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
            let sizes = CacheSizes { disk_mib, ram_cache_mib };
            return Ok(Self::Peer(disk_cache::start(target, home, wrapper, around, sizes)?));
        }
        let control_plane = seed::start_control_plane(home.path(), library, runtime)?;
        let cluster = control_plane.edge_tables(home.path())?;
        // The edge requires space for 16 slices, which a quick run's share lacks.
        let cache_mib = (budget_mib * EDGE_CACHE_PERCENT / 100).max(16 * SLICE_MIB);
        let disk = home.path().join("cache");
        let log = home.path().join("access.log");
        let tables = format!(
            "{cluster}[cache]\nmemory = \"{cache_mib} MiB\"\n\
             [cache.disk]\npath = {disk:?}\nsize = \"{disk_mib} MiB\"\n\
             [names]\nmemory = \"{NAMES_MIB} MiB\"\n\
             [access_log]\nto = {log:?}\nformat = \"clf\"\n\
             [fetch]\norigin_rate = 1000000\nslice = \"{SLICE_MIB} MiB\"\n\
             [walrus]\nn_shards = {SHARDS}\n"
        );
        let setup = Setup { origins: vec![around.origin], tables: &tables, is_pinned: true };
        let edge = Edge::launch(wrapper, &setup, Some(around.certificate))?;
        wait_for_disk(&edge)?;
        Ok(Self::Edge { edge, control_plane, _home: home })
    }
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
