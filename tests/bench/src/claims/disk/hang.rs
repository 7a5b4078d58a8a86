//! Latency of memory hits while every disk operation blocks.

use std::{thread, time::Duration};

use anyhow::ensure;
use wcdn_dev::faulty_disk::{Fault, FaultyDisk};

use super::{Library, directory, paths, wait_for_disk};
use crate::{
    claims::half::open_loop::{Client, Plan},
    cpu,
    edge::Edge,
    figures::{Figures, Rounds, Unit, quantile},
    paced::{self, Read},
    viewer::Viewer,
};

const SIZE: usize = 10_240;

/// Length of each phase: longer than the default disk timeout, so that it covers both blocked reads and their timeouts.
const PHASE: Duration = Duration::from_secs(3);

/// Requests in each phase for blobs that are only on disk, and the clients that send them.
const DISK_READS: usize = 150;
const DISK_CLIENTS: usize = 32;

pub(super) fn measure(figures: &mut Figures, is_quick: bool) -> anyhow::Result<()> {
    let (rounds, per_second) = if is_quick { (1, 500.0) } else { (5, 10_000.0) };
    let library = Library::new(10, &vec![SIZE; 1 + 2 * rounds * DISK_READS])?;
    let paths = paths("/cdn/", &library.ids);
    let (mut healthy, mut hung) = (Rounds::default(), Rounds::default());
    // The edge has CPU 0. The clients, the origin and the file system have CPU 1.
    cpu::pinned_to(1, || {
        let directory = directory()?;
        let disk = FaultyDisk::mount(directory.path())?;
        let tables = library.tables(256, Some((disk.path(), 64)));
        library.fill(&tables)?;
        let edge = library.edge(&tables, true)?;
        let (path, port) = (&paths[0], edge.port);
        Viewer::connect(port)?.get(path)?;
        let hits = Plan { port, path, size: SIZE, connections: 64, per_second, time: PHASE };
        for on_disk in paths[1..].chunks(2 * DISK_READS) {
            wait_for_disk(&edge)?;
            let (p99, reads) = phase(&edge, &hits, &on_disk[..DISK_READS])?;
            ensure!(
                reads.iter().any(|read| read.source == "disk"),
                "the healthy disk served nothing"
            );
            healthy.0.push(p99);

            disk.set(Fault::Hang);
            let result = phase(&edge, &hits, &on_disk[DISK_READS..]);
            // The edge cannot exit while its disk hangs, so clear the fault before returning an error.
            disk.set(Fault::None);
            let (p99, reads) = result?;
            ensure!(reads.iter().all(|read| read.source != "disk"), "the disk did not hang");
            hung.0.push(p99);
        }
        Ok(())
    })?;
    let ratio = hung.relative_to(&healthy);
    figures.at_most("p99, relative to a healthy disk", ratio.median(), 1.2, Unit::Times);
    figures.spread(&ratio);
    let (hung, healthy) = (hung.median(), healthy.median());
    figures.detail(format!("hung {hung:.3} ms, healthy {healthy:.3} ms, at {per_second} hits/s"));
    Ok(())
}

/// Returns the p99 of the memory hits in milliseconds, and the concurrent reads of `on_disk`.
fn phase(edge: &Edge, hits: &Plan<'_>, on_disk: &[String]) -> anyhow::Result<(f64, Vec<Read>)> {
    let mut client = Client::connect(hits)?;
    let rate = on_disk.len() as f64 / PHASE.as_secs_f64();
    thread::scope(|scope| {
        let reads = scope.spawn(|| paced::read(edge.port, on_disk, DISK_CLIENTS, Some(rate)));
        let mut millis = client.ask()?.millis;
        ensure!(!millis.is_empty(), "the client lost its CPU during every request");
        Ok((quantile(&mut millis, 0.99), reads.join().expect("a client does not panic")?.reads))
    })
}
