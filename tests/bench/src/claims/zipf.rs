//! The share of hits where some blobs are asked for much more often than others.

use std::collections::HashMap;

use bytes::Bytes;
use wcdn_walrus::Encoding;

use crate::{
    body::{self, Body},
    edge::{Edge, Setup},
    figures::{Figures, Unit},
    origin::{self, Origin},
    paced,
};

/// Blobs, by how often they are asked for: the n-th one 1/n as often as the first.
const KEYS: u64 = 20_000;
const SIZE: usize = 10_240;

const VIEWERS: usize = 8;

const MEMORY: u64 = 50_000_000;

/// What was promised, in percent.
const LEAST: f64 = 83.0;

/// Of the network of these blobs: few, so that each is checked in no time. What is not checked expires after a minute,
/// and would be a miss that the size of the cache has no part in.
const SHARDS: u16 = 10;

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let requests = if is_quick { 200_000 } else { 400_000 };
    let blobs = blobs()?;
    let trace: Vec<String> =
        ranks(KEYS, 1.0, requests).map(|rank| format!("/cdn/{}", blobs[rank].id)).collect();
    let title = format!(
        "zipf: {requests} requests for {KEYS} blobs of 10 KiB, s = 1, second half measured"
    );
    let mut figures = Figures::new(title);
    let run = run(blobs, &trace)?;
    figures.at_least("hit rate with cache.memory = 50 MB", run.hits, LEAST, Unit::Percent);
    figures.note("cache entries at the end", run.entries, Unit::Count);
    #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a count")]
    let best = weight(run.entries as u64) / weight(KEYS) * 100.0;
    figures.note("hit rate of the best static cache of that size", best, Unit::Percent);
    figures.note("requests", run.per_second, Unit::PerSecond);
    Ok(vec![figures])
}

/// What came of the second half of the trace.
struct Run {
    /// Percent.
    hits: f64,
    per_second: f64,
    entries: f64,
}

/// By how often they are asked for.
fn blobs() -> anyhow::Result<Vec<Body>> {
    let encoding = Encoding::new(SHARDS)?;
    Ok((0..KEYS).map(|rank| body::numbered(encoding, SIZE, rank)).collect())
}

fn run(blobs: Vec<Body>, trace: &[String]) -> anyhow::Result<Run> {
    let held: HashMap<String, Bytes> =
        blobs.into_iter().map(|body| (body.id.to_string(), body.bytes)).collect();
    let origin = Origin::start(move |_, id, stream| origin::send(stream, held.get(id)))?;
    let tables = format!(
        "[cache]\nmemory = \"{MEMORY} B\"\n[fetch]\norigin_rate = 1000000\nslice = \"2 MiB\"\n\
         [walrus]\nn_shards = {SHARDS}\n"
    );
    let setup = Setup { origins: vec![origin.port], tables: &tables, is_pinned: false };
    let edge = Edge::start(&setup)?;
    let (first, second) = trace.split_at(trace.len() / 2);
    paced::read(edge.port, first, VIEWERS, None)?;
    let second = paced::read(edge.port, second, VIEWERS, None)?;
    let misses = second.reads.iter().filter(|read| read.source == "walrus").count();
    let hits = 100.0 - misses as f64 / second.reads.len() as f64 * 100.0;
    let entries = edge.metric("wcdn_cache_entries", "")?;
    Ok(Run { hits, per_second: second.per_second, entries })
}

/// How often the first so many blobs are asked for, by how often the first one is.
fn weight(blobs: u64) -> f64 {
    (1..=blobs).map(|rank| 1.0 / rank as f64).sum()
}

/// Which blob each request is for; the same for every run.
pub(super) fn ranks(keys: u64, exponent: f64, requests: usize) -> impl Iterator<Item = usize> {
    let mut sum = 0.0;
    let below: Vec<f64> = (1..=keys)
        .map(|rank| {
            sum += (rank as f64).powf(-exponent);
            sum
        })
        .collect();
    (0..requests as u64).map(move |n| {
        let at = share(n) * sum;
        below.partition_point(|end| *end <= at).min(below.len() - 1)
    })
}

/// From 0 to below 1, evenly over numbers (`SplitMix64`).
pub(super) fn share(number: u64) -> f64 {
    let mut bits = number.wrapping_add(1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    ((bits ^ (bits >> 31)) >> 11) as f64 / (1_u64 << 53) as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn top_rank_frequency_follows_the_zipf_distribution() {
        let count = ranks(KEYS, 1.0, 20_000).filter(|rank| *rank == 0).count();
        // One by the harmonic number of 20,000, which is 10.48.
        assert!((1_750..2_100).contains(&count), "{count}");
    }
}
