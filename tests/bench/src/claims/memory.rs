//! What a byte in the cache costs in memory of the process.

use std::time::Duration;

use anyhow::ensure;
use tokio::time::Instant;

use crate::{
    body,
    edge::{Edge, Setup},
    figures::{Figures, Unit},
    origin::{Origin, unchecked},
    paced::{self, Reads},
    process::pause,
};

const SIZE: usize = 10_240;

/// Blobs that are cached between the two looks at the memory, about 100 MB, and those before the first:
/// by then whatever is made once is made.
const COUNT: u64 = 10_000;
const BEFORE: u64 = 1_000;

const VIEWERS: usize = 16;

/// Time for the edge to become idle. The results include freed memory that its allocator still holds.
const REST: Duration = Duration::from_secs(3);

/// What was promised of a byte.
const MOST: f64 = 1.13;

const MIB: f64 = 1_048_576.0;

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let rounds = if is_quick { 1 } else { 3 };
    let title = "memory: resident bytes per cached byte, 100 MB of 10 KiB blobs";
    let mut figures = Figures::new(title);
    let grown: anyhow::Result<Vec<Grown>> = (0..rounds).map(|_| fill()).collect();
    let grown = grown?;
    let worst = |of: fn(&Grown) -> f64| grown.iter().map(of).fold(0.0, f64::max);
    let per_byte = worst(|grown| grown.resident / grown.cached);
    figures.at_most("process growth per body byte, max", per_byte, MOST, Unit::Times);
    let accounted = worst(|grown| grown.accounted / grown.cached);
    figures.note("wcdn_cache_bytes per body byte", accounted, Unit::Times);
    figures.note("process growth", worst(|grown| grown.resident), Unit::MiB);
    figures.note("resident memory at the start", worst(|grown| grown.before), Unit::MiB);
    Ok(vec![figures])
}

/// By how much, in MiB.
struct Grown {
    before: f64,
    resident: f64,
    accounted: f64,
    cached: f64,
}

fn fill() -> anyhow::Result<Grown> {
    let origin = Origin::start(unchecked(SIZE))?;
    let tables = "[cache]\nmemory = \"256 MiB\"\n[fetch]\norigin_rate = 1000000\n\
        [verify]\nmode = \"off\"\n";
    let edge = Edge::start(&Setup { origins: vec![origin.port], tables, is_pinned: false })?;
    let began = Instant::now();
    let paths: Vec<String> =
        (0..BEFORE + COUNT).map(|n| format!("/cdn/{}", body::name(n))).collect();
    let (first, rest) = paths.split_at(usize::try_from(BEFORE)?);
    read(&edge, first)?;
    let before = settled(&edge)?;
    read(&edge, rest)?;
    let after = settled(&edge)?;
    // Entries that are not checked live for a minute: all must still be there.
    let held = edge.metric("wcdn_cache_entries", "")?;
    ensure!(
        began.elapsed() < Duration::from_secs(50),
        "filling the cache took so long that entries may have expired"
    );
    ensure!(held >= (BEFORE + COUNT) as f64, "only {held} entries are cached");
    Ok(Grown {
        before: before.0,
        resident: after.0 - before.0,
        accounted: after.1 - before.1,
        cached: (COUNT * SIZE as u64) as f64 / MIB,
    })
}

fn read(edge: &Edge, paths: &[String]) -> anyhow::Result<Reads> {
    paced::read(edge.port, paths, VIEWERS, None)
}

/// What the process has, and what it says that its cache has, in MiB.
fn settled(edge: &Edge) -> anyhow::Result<(f64, f64)> {
    pause(REST);
    Ok((edge.process().resident("VmRSS:")?, edge.metric("wcdn_cache_bytes", "")? / MIB))
}
