//! The objects and the requests for them, which are the same for every server and run.

use std::{
    collections::HashMap,
    f64::consts::{SQRT_2, TAU},
    io::{self, Write as _},
    sync::Arc,
};

use bytes::Bytes;
use wcdn_walrus::{BlobId, Encoding, blob_id};

use crate::{
    body,
    claims::zipf::{ranks, share},
    origin::{self, Origin},
    tls_client::Handshake,
};

pub(super) const REQUESTS_PER_VISIT: usize = 20;
pub(super) const VAULT: &str = "assets";
pub(super) const MAX_AGE_SECONDS: u32 = 86_400;

/// Few shards make IDs quick to compute. They do not affect the cost of a hit.
pub(super) const SHARDS: u16 = 10;

const ZIPF_EXPONENT: f64 = 0.8;
const CONDITIONAL_SHARE: f64 = 0.10;
const RANGE_SHARE: f64 = 0.03;

/// The log-normal distribution of sizes.
const MEDIAN_SIZE: f64 = 8_192.0;
const SIZE_SIGMA: f64 = 1.4;
const MIN_SIZE: usize = 128;
const MAX_SIZE: usize = 1 << 20;

/// An offset that gives the kinds of requests their own random sequence.
const KIND_SEED: u64 = 1 << 40;

/// A file with its own blob.
pub(super) struct Object {
    pub(super) name: String,
    pub(super) id: BlobId,
    pub(super) bytes: Bytes,
}

impl Object {
    pub(super) fn path(&self) -> String {
        format!("/cdn/n/{VAULT}/{}", self.name)
    }
}

/// All objects, most popular first.
pub(super) struct Library {
    pub(super) objects: Vec<Object>,
}

impl Library {
    pub(super) fn new(count: usize) -> anyhow::Result<Self> {
        let encoding = Encoding::new(SHARDS)?;
        // Bodies are overlapping slices of one buffer, so they differ but need no memory.
        let pool = body::bytes(count + MAX_SIZE, 0);
        let mut objects = Vec::with_capacity(count);
        for rank in 0..count {
            let bytes = pool.slice(rank..rank + size(rank));
            let id = blob_id(encoding, std::slice::from_ref(&bytes))?;
            objects.push(Object { name: format!("images/{rank:06}.webp"), id, bytes });
        }
        Ok(Self { objects })
    }

    pub(super) fn total_mib(&self) -> usize {
        self.objects.iter().map(|object| object.bytes.len()).sum::<usize>() >> 20
    }

    /// Returns the total memory of each server.
    pub(super) fn memory_budget_mib(&self) -> usize {
        self.total_mib() / 4
    }

    /// Starts an origin that serves each object by blob ID for the edge, and by name for the peers.
    pub(super) fn start_origin(self: &Arc<Self>) -> io::Result<Origin> {
        let mut by_last_segment = HashMap::new();
        for (rank, object) in self.objects.iter().enumerate() {
            let file_name = object.name.rsplit('/').next().unwrap_or_default();
            by_last_segment.insert(file_name.to_owned(), rank);
            by_last_segment.insert(object.id.to_string(), rank);
        }
        let library = Arc::clone(self);
        Origin::start(move |_, segment, stream| {
            let Some(rank) = by_last_segment.get(segment) else {
                return origin::send(stream, None);
            };
            let Object { id, bytes, .. } = &library.objects[*rank];
            let head = format!(
                "HTTP/1.1 200 OK\r\ncontent-length: {}\r\ncontent-type: image/webp\r\n\
                 etag: \"{id}\"\r\naccept-ranges: bytes\r\n\
                 cache-control: public, max-age={MAX_AGE_SECONDS}\r\n\r\n",
                bytes.len()
            );
            stream.write_all(&[head.as_bytes(), &bytes[..]].concat())
        })
    }
}

/// Returns an object's size, by the Box-Muller transform.
///
/// Its inputs are evenly spread instead of random, so that the most popular objects have typical sizes.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a positive size")]
fn size(rank: usize) -> usize {
    let spread = |step: f64| ((rank + 1) as f64 * step).fract();
    let normal = (-2.0 * spread(SQRT_2).ln()).sqrt() * (TAU * spread(3.0_f64.sqrt())).cos();
    ((MEDIAN_SIZE * (SIZE_SIGMA * normal).exp()) as usize).clamp(MIN_SIZE, MAX_SIZE)
}

/// The kind of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Whole,
    /// With a matching `If-None-Match`.
    Conditional,
    /// For the second half of the object.
    Range,
}

/// One request.
#[derive(Debug, Clone, Copy)]
pub(super) struct Fetch {
    pub(super) rank: usize,
    pub(super) kind: Kind,
}

/// One connection.
#[derive(Debug)]
pub(super) struct Visit {
    pub(super) handshake: Handshake,
    pub(super) fetches: Vec<Fetch>,
}

/// Returns the first `count` visits to a library of `objects`.
pub(super) fn visits(objects: usize, count: usize) -> Vec<Visit> {
    let ranks = ranks(objects as u64, ZIPF_EXPONENT, count * REQUESTS_PER_VISIT);
    let mut fetches = ranks.zip(KIND_SEED..).map(|(rank, number)| {
        let kind = match share(number) {
            draw if draw < CONDITIONAL_SHARE => Kind::Conditional,
            draw if draw < CONDITIONAL_SHARE + RANGE_SHARE => Kind::Range,
            _ => Kind::Whole,
        };
        Fetch { rank, kind }
    });
    let visits = (0..count as u64).map(|number| Visit {
        handshake: if number.is_multiple_of(2) { Handshake::Full } else { Handshake::Resumed },
        fetches: fetches.by_ref().take(REQUESTS_PER_VISIT).collect(),
    });
    visits.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn working_set_is_about_two_gibibytes() {
        let mib = (0..100_000).map(size).sum::<usize>() >> 20;
        assert!((2_000..2_100).contains(&mib), "{mib}");
    }

    #[test]
    fn visits_have_the_documented_mix() {
        let visits = visits(1_000, 500);
        let resumed = visits.iter().filter(|visit| visit.handshake == Handshake::Resumed);
        assert_eq!(resumed.count(), 250);
        assert!(visits.iter().all(|visit| visit.fetches.len() == 20));
        let count = |kind: Kind| {
            visits.iter().flat_map(|visit| &visit.fetches).filter(|it| it.kind == kind).count()
        };
        assert!((880..1_120).contains(&count(Kind::Conditional)));
        assert!((230..370).contains(&count(Kind::Range)));
    }
}
