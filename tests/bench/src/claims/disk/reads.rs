//! Cold reads: CPU time over TLS compared with nginx, and throughput compared with fio.

use std::{path::Path, process::Command, thread};

use anyhow::{Context, ensure};
use serde_json::Value;
use tokio::time::Instant;
use wcdn_walrus::BlobId;

use super::{CLIENTS, Library, MIB, directory, evict, paths, wait_for_disk};
use crate::{
    cpu::Stopwatch,
    edge::Edge,
    figures::{Figures, Rounds, Unit},
    h2load, paced,
    process::{kib, program},
    target::{Door, Surroundings, Target, certificate::Certificate},
};

/// The edge loads small blobs into memory whole, and streams large ones.
const SMALL_MIB: usize = 1;
const LARGE_MIB: usize = 64;

/// Cache memory of the measured edge: an eighth of each set of blobs.
const MEMORY_MIB: usize = 64;
const DISK_MIB: usize = 2_048;

/// Blobs of one size.
struct BlobSet<'a> {
    ids: &'a [BlobId],
    mib_each: usize,
}

impl BlobSet<'_> {
    fn mib(&self) -> usize {
        self.ids.len() * self.mib_each
    }
}

/// A disk cache that holds all blobs of a library.
struct FilledCache<'a> {
    library: &'a Library,
    directory: &'a Path,
    tables: String,
    rounds: usize,
}

pub(super) fn measure(figures: &mut Figures, is_quick: bool) -> anyhow::Result<()> {
    let (small, large, rounds) = if is_quick { (32, 2, 1) } else { (512, 8, 9) };
    let sizes = [vec![SMALL_MIB * MIB; small], vec![LARGE_MIB * MIB; large]].concat();
    let (library, directory) = (Library::new(100, &sizes)?, directory()?);
    let disk = Some((directory.path(), DISK_MIB));
    // Without storage nodes, only a blob that fits in memory whole can be verified.
    library.fill(&library.tables(16 * LARGE_MIB, disk))?;
    let (small, large) = library.ids.split_at(small);
    let sets =
        [BlobSet { ids: small, mib_each: SMALL_MIB }, BlobSet { ids: large, mib_each: LARGE_MIB }];
    let tables = library.tables(MEMORY_MIB, disk);
    let cache = FilledCache { library: &library, directory: directory.path(), tables, rounds };
    cache.compare_with_nginx(figures, &sets)?;
    cache.compare_with_fio(figures, &sets[1])
}

impl FilledCache<'_> {
    fn compare_with_nginx(
        &self,
        figures: &mut Figures,
        sets: &[BlobSet<'_>],
    ) -> anyhow::Result<()> {
        let (certificate, home) = (Certificate::new()?, directory()?);
        let nginx_files = home.path().join("cache");
        let around = Surroundings {
            origin: self.library.origin.port,
            sizes: &[],
            certificate: &certificate,
        };
        let nginx = Target::Nginx.start_in(home, &[], &around)?;
        let prefixes = ["/v1/blobs/", "/large-buffers/v1/blobs/"];
        for prefix in prefixes {
            paced::read(nginx.port(), &paths(prefix, &self.library.ids), CLIENTS, None)?;
        }
        let edge = Edge::launch(&[], &self.library.setup(&self.tables, true), Some(&certificate))?;
        wait_for_disk(&edge)?;
        let servers = [
            (
                edge.process().pid(),
                self.directory,
                format!("https://127.0.0.1:{}/cdn/", edge.tls_port),
            ),
            (nginx.pid(), &nginx_files, nginx.base_url(Door::Tls) + prefixes[0]),
            (nginx.pid(), &nginx_files, nginx.base_url(Door::Tls) + prefixes[1]),
        ];
        for set in sets {
            let mut costs = [(); 3].map(|()| Rounds::default());
            for round in 0..self.rounds {
                for n in (round..round + servers.len()).map(|n| n % servers.len()) {
                    let (pid, files, prefix) = &servers[n];
                    let (seconds, mib) = self.read_cold(files, set.mib(), || {
                        let stopwatch = Stopwatch::start(*pid);
                        fetch_over_tls(&paths(prefix, set.ids))?;
                        stopwatch.seconds()
                    })?;
                    costs[n].0.push(seconds * 1e6 / mib);
                }
            }
            let [edge, default, tuned] = costs;
            let (nginx, buffers) = match tuned.median() < default.median() {
                true => (tuned, "1 MiB"),
                false => (default, "default"),
            };
            let ratio = edge.relative_to(&nginx);
            let what =
                format!("CPU time per MiB over TLS, {} MiB blobs, relative to nginx", set.mib_each);
            figures.at_most(what, ratio.median(), 1.0, Unit::Times);
            figures.spread(&ratio);
            figures.detail(format!(
                "edge {:.0} µs, nginx {:.0} µs with {buffers} buffers, the better of two settings",
                edge.median(),
                nginx.median()
            ));
        }
        Ok(())
    }

    fn compare_with_fio(&self, figures: &mut Figures, set: &BlobSet<'_>) -> anyhow::Result<()> {
        let edge = self.library.edge(&self.tables, false)?;
        let paths = paths("/cdn/", set.ids);
        let download = || {
            let started = Instant::now();
            paced::read(edge.port, &paths, CLIENTS, None)?;
            Ok(started.elapsed().as_secs_f64())
        };
        let (mut served, mut ceiling) = (Rounds::default(), Rounds::default());
        for _ in 0..self.rounds {
            let (seconds, mib) = self.read_cold(self.directory, set.mib(), download)?;
            served.0.push(mib / seconds);
            let (seconds, mib) =
                self.read_cold(self.directory, set.mib(), || fio(self.directory, set.mib()))?;
            ceiling.0.push(mib / seconds);
        }
        let ratio = served.relative_to(&ceiling);
        let what = format!("throughput over HTTP, {} MiB blobs, relative to fio", set.mib_each);
        figures.context(what, ratio.median(), Unit::Times);
        figures.spread(&ratio);
        figures.detail(format!(
            "edge {:.0} MiB/s, fio {:.0} MiB/s",
            served.median(),
            ceiling.median()
        ));
        Ok(())
    }

    /// Evicts `files` from the page cache, then calls `read`, which reads `mib`.
    ///
    /// Returns the result of `read`, and how many of those MiB came from the device.
    fn read_cold(
        &self,
        files: &Path,
        mib: usize,
        read: impl FnOnce() -> anyhow::Result<f64>,
    ) -> anyhow::Result<(f64, f64)> {
        evict(files)?;
        let device_kib = || kib("/proc/vmstat", "pgpgin ");
        let (before, fetches) = (device_kib()?, self.library.origin.requests());
        let result = read()?;
        let cold = ((device_kib()? - before) / 1_024.0).min(mib as f64);
        let fetches = self.library.origin.requests() - fetches;
        ensure!(fetches == 0, "{fetches} requests reached the origin during cold reads");
        ensure!(cold >= mib as f64 * 0.75, "only {cold:.0} of {mib} MiB were read from the device");
        Ok((result, cold))
    }
}

/// Downloads each URL once. Each client is a separate h2load, because the clients of one h2load all request the same URLs.
fn fetch_over_tls(urls: &[String]) -> anyhow::Result<()> {
    thread::scope(|scope| {
        let clients = urls.chunks(urls.len().div_ceil(CLIENTS));
        let clients: Vec<_> = clients
            .map(|urls| scope.spawn(|| h2load::fetch(urls, Door::Tls, urls.len())))
            .collect();
        clients.into_iter().try_for_each(|client| client.join().expect("a client does not panic"))
    })
}

/// Returns the seconds that fio needs to read the first `mib` of the cache file, without its startup time.
fn fio(directory: &Path, mib: usize) -> anyhow::Result<f64> {
    let share = mib / CLIENTS;
    let output = Command::new(program("fio")?)
        .current_dir(directory)
        .args(["--name=cache", "--filename=cache.bin", "--readonly", "--rw=read", "--bs=1M"])
        .args(["--direct=1", "--ioengine=psync", "--thread", "--group_reporting"])
        .args([format!("--size={share}M"), format!("--offset_increment={share}M")])
        .args([&format!("--numjobs={CLIENTS}"), "--output-format=json"])
        .output()?;
    ensure!(output.status.success(), "fio failed: {}", String::from_utf8_lossy(&output.stderr));
    let report: Value =
        serde_json::from_slice(&output.stdout).context("cannot parse the output of fio")?;
    let millis = report["jobs"][0]["read"]["runtime"].as_f64();
    Ok(millis.context("the output of fio has no runtime")? / 1e3)
}
