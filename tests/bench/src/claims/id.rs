//! How long the id of a blob takes by each engine, on one thread, and the memory it needs meanwhile.

use anyhow::ensure;
use bytes::Bytes;
use tokio::time::Instant;
use wcdn_walrus::{Encoding, Engine, SliverHashes};

use crate::{
    body, cpu,
    figures::{Figures, Unit, millis, quantile},
    process::{self, number_of},
};

const KIB: usize = 1 << 10;
const MIB: usize = 1 << 20;

/// The sizes that are timed, as they are written.
const TIMED: [(usize, &str); 3] = [(100 * KIB, "100 KiB"), (MIB, "1 MiB"), (10 * MIB, "10 MiB")];

const ENGINES: [(Engine, &str); 3] =
    [(Engine::Avx512, "AVX-512"), (Engine::Avx2, "AVX2"), (Engine::Portable, "portable")];

/// Sizes whose memory is looked at, and the MiB beyond the blob itself that each may take.
const HELD: [(usize, &str, f64); 2] = [(MIB, "1 MiB", 8.0), (100 * MIB, "100 MiB", 64.0)];

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let rounds = if is_quick { 3 } else { 15 };
    Ok(vec![cpu::pinned_to(0, || times(rounds))?, memory(if is_quick { 1 } else { 3 })?])
}

fn times(rounds: usize) -> anyhow::Result<Figures> {
    let mut figures = Figures::new("id: time to compute a blob ID, 1000 shards, one thread, p50");
    let blobs = TIMED.map(|(size, name)| (body::bytes(size, 0), name));
    for (engine, engine_name) in ENGINES {
        if !engine.is_here() {
            continue;
        }
        for (blob, size) in &blobs {
            let took = quantile(&mut rounds_of(engine, blob, rounds)?, 0.5);
            figures.context(format!("{size}, {engine_name}"), took, Unit::Millis);
        }
    }
    if cfg!(target_arch = "x86_64") {
        figures.context("CPU clock", clock(), Unit::GHz);
    }
    Ok(figures)
}

/// By multiplications that wait for one another: three cycles each on the large cores of Intel and AMD. An id is
/// nothing but computation, and much of what two machines differ by is this.
fn clock() -> f64 {
    const MANY: u32 = 100_000_000;
    let (began, mut product) = (Instant::now(), 1_u64);
    for _ in 0..MANY {
        product = product.wrapping_mul(std::hint::black_box(3));
    }
    std::hint::black_box(product);
    3.0 * f64::from(MANY) / began.elapsed().as_secs_f64() / 1e9
}

/// Milliseconds of each round. One before them does not count: it builds tables and touches memory.
fn rounds_of(engine: Engine, blob: &Bytes, rounds: usize) -> anyhow::Result<Vec<f64>> {
    let slices = std::slice::from_ref(blob);
    let once = || -> anyhow::Result<f64> {
        let began = Instant::now();
        std::hint::black_box(SliverHashes::compute_by(engine, Encoding::PUBLIC, slices)?);
        Ok(millis(began.elapsed()))
    };
    once()?;
    (0..rounds).map(|_| once()).collect()
}

/// In a process of its own for each, or what one freed would serve the next.
fn memory(rounds: usize) -> anyhow::Result<Figures> {
    let title = "id: peak resident memory in addition to the blob, fastest engine";
    let mut figures = Figures::new(title);
    for (size, name, most) in HELD {
        let all: anyhow::Result<Vec<f64>> =
            (0..rounds).map(|_| number_of("identify", &[size as u64])).collect();
        figures.at_most(name, quantile(&mut all?, 1.0), most, Unit::MiB);
    }
    Ok(figures)
}

/// The child: computes one id, and writes how many MiB that took beyond the blob and the tables that all ids of
/// a process share, which are there before.
pub(crate) fn identify(size: usize) -> anyhow::Result<()> {
    let blob = body::bytes(size, 0);
    SliverHashes::compute(Encoding::PUBLIC, &[])?;
    let resident = |what| process::resident(std::process::id(), what);
    let before = resident("VmRSS:")?;
    let hashes = SliverHashes::compute(Encoding::PUBLIC, std::slice::from_ref(&blob))?;
    let after = resident("VmHWM:")?;
    ensure!(hashes.length() == blob.len() as u64, "the hashes do not match the length of the blob");
    println!("{}", after - before);
    Ok(())
}
