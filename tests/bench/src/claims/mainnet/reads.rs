//! Cold reads of blobs through an edge, compared with reading the same bytes from one aggregator.
//!
//! Direct reads use networks without silent storage nodes, because an aggregator fails a long range otherwise.
//!
//! Four networks run concurrently, because reads mostly wait. Within a network, only one edge reads at a time.

pub(crate) mod encrypted;
pub(crate) mod split;

use std::collections::HashMap;

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, future::try_join_all, stream};
use http::Method;
use http_body_util::BodyExt as _;
use serde_json::json;
use tokio::{runtime::Runtime, time::Instant};
use wcdn_dev::Latency;
use wcdn_proto::{BlobId, ByteSize};
use wcdn_tests::{Fleet, bytes};

use super::{
    aggregator_stat, clear_aggregator_caches, compare, encode_symbols, is_verified, start,
    wait_until_idle, warm_up,
};
use crate::figures::{Figures, KeyResult, Rounds, Unit};

/// The default blob sizes, smallest first.
pub(crate) const SIZES: [ByteSize; 3] = [ByteSize::mib(1), ByteSize::mib(20), LARGE];

/// The size whose download from one aggregator is a key result.
const LARGE: ByteSize = ByteSize::mib(200);

/// Targets for a whole blob from three aggregators. Other sizes have none.
const THREE_AGGREGATOR_TARGETS: [(ByteSize, f64); 2] = [(ByteSize::mib(20), 0.8), (LARGE, 0.35)];

/// Rate at which a buffering aggregator reads from storage nodes, for all its requests together.
const READ_MIB_S: f64 = 4.0;

/// Size from which an edge may decode rows from storage nodes.
const MIN_DECODED_BYTES: usize = 4 << 20;

/// A kind of request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Read {
    /// A plain GET, read to its end.
    Whole,
    /// A range from 60% to the end, closed after the first byte.
    Seek,
}

struct Blob {
    id: BlobId,
    size: ByteSize,
    body: Bytes,
}

/// A fleet with stored blobs, and one edge for each kind of read in each round.
struct Network {
    fleet: Fleet,
    blobs: Vec<Blob>,
    reads: &'static [Read],
    rounds: u16,
}

/// The measurements of one read.
#[derive(Debug, Clone, Copy, Default)]
struct Sample {
    first_byte_s: f64,
    total_s: f64,
    is_verified: bool,
    /// Requests that the aggregators received for the blob.
    requests: f64,
    /// Body bytes that the aggregators sent.
    fetched_bytes: f64,
}

/// The samples of each round, by kind of read and blob size in bytes.
#[derive(Debug, Default)]
struct Samples(HashMap<(Read, u64), Vec<Sample>>);

pub(crate) fn measure(sizes: &[ByteSize], is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let rounds = if is_quick { 1 } else { 3 };
    Runtime::new()?.block_on(Box::pin(async {
        // Storing takes CPU time, so all of it precedes the first measurement.
        let all_reads = &[Read::Whole, Read::Seek];
        let three = Network::start(3, sizes, all_reads, rounds).await?;
        let responsive = Network::start(3, sizes, all_reads, 1).await?;
        let one = Network::start(1, sizes, &[Read::Whole], rounds).await?;
        let buffering = Network::start(3, sizes, all_reads, 1).await?;
        responsive.remove_silent_nodes();
        buffering.remove_silent_nodes();
        try_join_all([&three, &responsive, &one, &buffering].map(Network::warm_up)).await?;
        buffering.fleet.fault_all(json!({"read_mib_s": READ_MIB_S})).await;
        let (from_three, from_responsive, from_one, from_buffering) = tokio::join!(
            Box::pin(three.through_edges()),
            Box::pin(responsive.direct_then_edges(sizes.len())),
            Box::pin(one.through_edges()),
            // Concurrent reads would share the aggregator's read rate.
            Box::pin(buffering.direct_then_edges(1)),
        );
        for network in [three, responsive, one, buffering] {
            network.fleet.stop().await;
        }
        let (direct, from_responsive) = from_responsive?;
        let mut tables = tables(sizes, &direct, &from_three?, &from_one?);
        tables.push(responsive_table(sizes, &direct, &from_responsive));
        tables.push(match from_buffering {
            Ok((direct, edge)) => buffering_table(sizes, &direct, &edge),
            Err(error) => Figures::failed("cold-reads: buffering aggregators", &error),
        });
        Ok(tables)
    }))
}

impl Network {
    async fn start(
        aggregators: u16,
        sizes: &[ByteSize],
        reads: &'static [Read],
        rounds: u16,
    ) -> anyhow::Result<Self> {
        let fleet = start(aggregators, rounds * u16::try_from(reads.len())?).await;
        let mut blobs = Vec::new();
        for &size in sizes {
            let body = bytes(size.bytes(), size.bytes().try_into()?);
            blobs.push(Blob { id: fleet.store(body.clone()).await, size, body });
        }
        Ok(Self { fleet, blobs, reads, rounds })
    }

    fn remove_silent_nodes(&self) {
        if let Some(simulator) = self.fleet.cluster.standin() {
            simulator.set_latency(Latency::MAINNET.with_instant_publisher().with_silent_percent(0));
        }
    }

    /// Prepares the simulator for a cold read through an edge.
    async fn prepare(&self, blob: &Blob) {
        clear_aggregator_caches(&self.fleet).await;
        if blob.body.len() >= MIN_DECODED_BYTES {
            encode_symbols(&self.fleet, &blob.id).await;
        }
    }

    async fn warm_up(&self) -> anyhow::Result<()> {
        warm_up(&self.fleet, self.passes().count().try_into()?).await
    }

    /// Returns each kind of read once for each round.
    fn passes(&self) -> impl Iterator<Item = Read> {
        (0..self.rounds).flat_map(|_| self.reads.iter().copied())
    }

    /// Reads `concurrency` blobs at a time from an aggregator, and then each blob through the edges. Each kind of direct
    /// read uses its own aggregator.
    async fn direct_then_edges(&self, concurrency: usize) -> anyhow::Result<(Samples, Samples)> {
        let pass = async |kind: Read| {
            let aggregator = self.fleet.aggregator(kind as usize);
            let read = async |blob: &Blob| {
                let url = format!("{aggregator}/v1/blobs/{}", blob.id);
                // Aggregators reject open-ended ranges.
                let last = blob.body.len().saturating_sub(1).to_string();
                anyhow::Ok((kind, blob.size, self.read(&url, blob, kind, &last).await?))
            };
            stream::iter(&self.blobs).map(read).buffered(concurrency).try_collect::<Vec<_>>().await
        };
        // Each URL is read once per aggregator, so no read is a cache hit.
        ensure!(self.rounds == 1, "direct reads need a network with one round");
        let mut direct = Samples::default();
        for (kind, size, sample) in try_join_all(self.passes().map(pass)).await?.concat() {
            direct.add(kind, size, sample);
        }
        wait_until_idle(&self.fleet).await;
        Ok((direct, self.through_edges().await?))
    }

    async fn through_edges(&self) -> anyhow::Result<Samples> {
        let (fleet, mut samples) = (&self.fleet, Samples::default());
        for (edge, kind) in self.passes().enumerate() {
            // Otherwise an edge that read a blob earlier would attest it, and this edge would skip verification.
            let ids: Vec<_> = self.blobs.iter().map(|blob| blob.id).collect();
            fleet.operator().purge(&ids).await;
            for blob in &self.blobs {
                self.prepare(blob).await;
                let by_blob = format!("/by_blob/{}", blob.id);
                let requests = aggregator_stat(fleet, &by_blob).await;
                let fetched_bytes = aggregator_stat(fleet, "/body_bytes").await;
                let url = fleet.edge(edge, &format!("/cdn/{}", blob.id));
                let mut sample = self.read(&url, blob, kind, "").await?;
                ensure!(sample.is_verified, "the edge did not verify the {kind:?} read of {url}");
                wait_until_idle(fleet).await;
                sample.requests = aggregator_stat(fleet, &by_blob).await - requests;
                sample.fetched_bytes = aggregator_stat(fleet, "/body_bytes").await - fetched_bytes;
                samples.add(kind, blob.size, sample);
            }
        }
        Ok(samples)
    }

    /// Times one read and checks its bytes. `last` is the text after the dash of a range.
    async fn read(&self, url: &str, blob: &Blob, kind: Read, last: &str) -> anyhow::Result<Sample> {
        let mut offset = if kind == Read::Seek { blob.body.len() * 6 / 10 } else { 0 };
        let mut request = self.fleet.client.request(Method::GET, url);
        if kind != Read::Whole {
            request = request.header("range", &format!("bytes={offset}-{last}"));
        }
        let what = format!("{kind:?} read of {} from {url}", blob.size);
        let started = Instant::now();
        let (status, headers, mut body) = request.open().await.context(what.clone())?;
        ensure!(status.is_success(), "{what}: status {status}");
        let mut first_byte_s = None;
        while let Some(frame) = body.frame().await {
            let Ok(data) = frame.with_context(|| what.clone())?.into_data() else { continue };
            first_byte_s.get_or_insert_with(|| started.elapsed().as_secs_f64());
            ensure!(blob.body[offset..].starts_with(&data), "{what}: wrong bytes at {offset}");
            offset += data.len();
            if kind != Read::Whole {
                break;
            }
        }
        ensure!(kind != Read::Whole || offset == blob.body.len(), "{what}: ended at {offset}");
        Ok(Sample {
            first_byte_s: first_byte_s.with_context(|| format!("{what}: the body is empty"))?,
            total_s: started.elapsed().as_secs_f64(),
            is_verified: is_verified(&headers),
            ..Sample::default()
        })
    }
}

impl Samples {
    fn add(&mut self, kind: Read, size: ByteSize, sample: Sample) {
        self.0.entry((kind, size.bytes())).or_default().push(sample);
    }

    fn of(&self, kind: Read, size: ByteSize, value: fn(&Sample) -> f64) -> Rounds {
        Rounds(self.0[&(kind, size.bytes())].iter().map(value).collect())
    }

    fn first_byte(&self, kind: Read, size: ByteSize) -> Rounds {
        self.of(kind, size, |sample| sample.first_byte_s)
    }

    fn total(&self, size: ByteSize) -> Rounds {
        self.of(Read::Whole, size, |sample| sample.total_s)
    }
}

fn tables(sizes: &[ByteSize], direct: &Samples, three: &Samples, one: &Samples) -> Vec<Figures> {
    let table = |what: &str| Figures::new(format!("cold-reads: {what}, relative to a direct read"));
    let mut tables = Vec::new();
    for (what, kind, limit) in
        [("first byte", Read::Whole, 1.2), ("first byte of a seek to 60%", Read::Seek, 1.3)]
    {
        let mut figures = table(what);
        for &size in sizes {
            let (edge, direct) = (three.first_byte(kind, size), direct.first_byte(kind, size));
            compare(&mut figures, &size.to_string(), &edge, &direct, Some(limit));
            if kind == Read::Whole && size == ByteSize::mib(1) {
                figures.key_result(KeyResult::ColdFirstByte);
            }
        }
        tables.push(figures);
    }
    let mut with_one = table("whole blob, edge with one aggregator");
    let mut with_three = table("whole blob, edge with three aggregators");
    let mut cost = Figures::new("cold-reads: aggregator requests per blob");
    for &size in sizes {
        let (name, direct) = (size.to_string(), direct.total(size));
        let target = (size == LARGE).then_some(1.1);
        compare(&mut with_one, &name, &one.total(size), &direct, target);
        if size == LARGE {
            with_one.key_result(KeyResult::ColdDownload);
        }
        compare(&mut with_three, &name, &three.total(size), &direct, three_aggregator_target(size));

        let requests =
            [one, three].map(|edge| edge.of(Read::Whole, size, |it| it.requests).median());
        cost.note(name, requests[0].max(requests[1]), Unit::Count);
        let fetched = three.of(Read::Whole, size, |it| it.fetched_bytes).median();
        cost.detail(format!(
            "{} with one aggregator; {} with three, which sent {:.2}x the blob's size",
            requests[0],
            requests[1],
            fetched / size.bytes() as f64
        ));
    }
    tables.extend([with_one, with_three, cost]);
    tables
}

fn three_aggregator_target(size: ByteSize) -> Option<f64> {
    THREE_AGGREGATOR_TARGETS.iter().find(|(at, _)| *at == size).map(|it| it.1)
}

fn responsive_table(sizes: &[ByteSize], direct: &Samples, edge: &Samples) -> Figures {
    let mut figures = Figures::new(
        "cold-reads: three aggregators and no silent storage nodes, relative to a direct read",
    );
    for &size in sizes {
        let seek = |samples: &Samples| samples.first_byte(Read::Seek, size);
        let what = format!("{size}, first byte of a seek");
        compare(&mut figures, &what, &seek(edge), &seek(direct), None);
        let what = format!("{size}, whole blob");
        compare(&mut figures, &what, &edge.total(size), &direct.total(size), None);
    }
    figures
}

fn buffering_table(sizes: &[ByteSize], direct: &Samples, edge: &Samples) -> Figures {
    let mut figures = Figures::new(format!(
        "cold-reads: aggregators that buffer responses at {READ_MIB_S} MiB/s and no silent \
         storage nodes, relative to a direct read"
    ));
    for &size in sizes {
        for (what, kind) in [("first byte", Read::Whole), ("first byte of a seek", Read::Seek)] {
            let (edge, direct) = (edge.first_byte(kind, size), direct.first_byte(kind, size));
            compare(&mut figures, &format!("{size}, {what}"), &edge, &direct, None);
        }
        let what = format!("{size}, whole blob");
        compare(&mut figures, &what, &edge.total(size), &direct.total(size), None);
    }
    figures
}
