//! Cold reads while 8% of storage nodes are silent, compared with reading the whole blob from one aggregator.
//!
//! Each read uses a new edge, which does not know yet which nodes are silent.

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use tokio::{runtime::Runtime, time::Instant};
use wcdn_proto::BlobId;
use wcdn_tests::{Fleet, bytes};

use super::{compare, read_directly, start};
use crate::figures::{Figures, Rounds, Unit};

const BLOB_BYTES: usize = 20 << 20;

/// Each file spans enough columns to have one on every storage node.
const FILE_NAMES: [&str; 10] = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j"];
const FILE_BYTES: usize = 600_000;

/// Durations in seconds.
#[derive(Default)]
struct Timings {
    edge: Rounds,
    direct: Rounds,
}

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    Ok(vec![Runtime::new()?.block_on(Box::pin(run(if is_quick { 1 } else { 3 })))?])
}

async fn run(rounds: u16) -> anyhow::Result<Figures> {
    let fleet = start(3, rounds * 2).await;
    let mut file = Timings::default();
    let mut blob = Timings::default();
    for round in 0..rounds {
        let edge = usize::from(round) * 2;
        let content = bytes(round.into(), FILE_BYTES);
        let files = FILE_NAMES.map(|name| (name, content.clone(), "image/png"));
        let (quilt, stored) = fleet.store_quilt(&files).await;
        let patch = stored["storedQuiltBlobs"][4]["quiltPatchId"].as_str();
        let patch = patch.context("the publisher returned no patch ID")?;
        let url = fleet.edge(edge, &format!("/v1/blobs/by-quilt-patch-id/{patch}"));
        file.add_round(&fleet, &url, &content, quilt).await?;

        let body = bytes(round.into(), BLOB_BYTES);
        let id = fleet.store(body.clone()).await;
        blob.add_round(&fleet, &fleet.edge(edge + 1, &format!("/cdn/{id}")), &body, id).await?;
    }
    fleet.stop().await;

    let mut figures = Figures::new("silent-nodes: cold reads with 8% of storage nodes silent");
    let edge = file.edge.median();
    let direct = file.direct.median();
    let what = "600 kB file in a 6 MB quilt, time beyond a direct read of the quilt";
    figures.at_most(what, edge - direct, 3.5, Unit::Seconds);
    figures.detail(format!("edge {edge:.2} s, aggregator {direct:.2} s"));
    let what = "20 MiB blob, relative to a direct read";
    compare(&mut figures, what, &blob.edge, &blob.direct, Some(1.1));
    Ok(figures)
}

impl Timings {
    /// Times a direct read of the blob `id`, and a read of `url` at an edge.
    async fn add_round(
        &mut self,
        fleet: &Fleet,
        url: &str,
        expected: &Bytes,
        id: BlobId,
    ) -> anyhow::Result<()> {
        let started = Instant::now();
        let reply = read_directly(fleet, &format!("/v1/blobs/{id}")).await;
        self.direct.0.push(started.elapsed().as_secs_f64());
        ensure!(reply.status.is_success() && reply.complete, "the direct read of {id} failed");

        let started = Instant::now();
        let reply = fleet.client.get(url).await;
        self.edge.0.push(started.elapsed().as_secs_f64());
        ensure!(
            reply.body == *expected,
            "{url} has the wrong content, with status {}",
            reply.status
        );
        Ok(())
    }
}
