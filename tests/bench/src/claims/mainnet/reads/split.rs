//! A cold seek in a split file, compared with the same file as one blob.

use anyhow::Context as _;
use serde_json::json;
use wcdn_proto::{BlobId, ByteSize};
use wcdn_tests::{bytes, uploader::Uploader};

use super::{Blob, Network, Read};
use crate::{
    claims::{
        mainnet::{start_with, wait_until_idle},
        uploads::split::certified,
    },
    figures::{Figures, Rounds, Unit},
};

/// Two parts, of which the seek reads the second. The simulator would need several GiB of memory for one blob of 2 GiB.
const SIZE: ByteSize = ByteSize::mib(200);
const PART_SIZE: ByteSize = ByteSize::mib(100);

pub(crate) async fn cold_seek(rounds: u16) -> anyhow::Result<Figures> {
    let single = Box::pin(time_seeks(ByteSize::new(0), "/blobId", rounds)).await?;
    let split = Box::pin(time_seeks(PART_SIZE, "/parts/1/blobId", rounds)).await?;
    let mut figures = Figures::new(format!("large-files: first byte of a cold seek in {SIZE}"));
    figures.context(
        "one blob, with mainnet latency and no silent nodes",
        single.median(),
        Unit::Seconds,
    );
    figures.at_most("relative to one blob", split.median() / single.median(), 1.1, Unit::Times);
    figures.spread(&split.relative_to(&single));
    Ok(figures)
}

/// Seeks once by name on each of `rounds` edges. `id_pointer` locates the blob that the seek reads, in the file's JSON.
async fn time_seeks(part_size: ByteSize, id_pointer: &str, rounds: u16) -> anyhow::Result<Rounds> {
    let fleet = start_with(3, rounds, |topology| {
        topology.control.healing.warm = false;
        topology.control.uploads.max_file = SIZE;
        topology.control.uploads.part_size = part_size;
    })
    .await;
    let rest = Uploader::of(&fleet);
    let body = bytes(1, SIZE.bytes().try_into()?);
    rest.has_vault(json!({"name": "media", "access": "public"})).await;
    let file = certified(&rest, &rest.upload_to("media", "video", &body).await).await?;
    let id = file.pointer(id_pointer).and_then(|id| id.as_str());
    let id: BlobId = id.with_context(|| format!("the file has no {id_pointer}"))?.parse()?;
    let blobs = vec![Blob { id, size: SIZE, body }];
    let network = Network { fleet, blobs, reads: &[Read::Seek], rounds };
    // The two seeks read from different storage nodes, so a silent node could delay only one of them.
    network.remove_silent_nodes();
    network.warm_up().await?;

    let mut seconds = Rounds::default();
    for edge in 0..usize::from(rounds) {
        // The purge removes other edges' attestations.
        network.fleet.operator().purge(&[id]).await;
        network.prepare(&network.blobs[0]).await;
        let url = network.fleet.edge(edge, "/cdn/n/media/video");
        let sample = network.read(&url, &network.blobs[0], Read::Seek, "").await?;
        seconds.0.push(sample.first_byte_s);
        wait_until_idle(&network.fleet).await;
    }
    network.fleet.stop().await;
    Ok(seconds)
}
