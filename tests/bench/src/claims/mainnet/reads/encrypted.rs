//! A cold seek in a file with server-side encryption, compared with the same file without it.

use wcdn_proto::ByteSize;
use wcdn_tests::{bytes, uploader::Uploader};

use super::{Blob, Network, Read};
use crate::{
    claims::{
        encryption::{VAULTS, create_vaults, store},
        mainnet::{start_with, wait_until_idle},
    },
    figures::{Figures, Rounds, Unit},
};

const SIZE: ByteSize = ByteSize::mib(60);

/// Measures both files once on each of `rounds` edges, so every read includes the lookup of its name and key.
pub(crate) async fn cold_seek(rounds: u16) -> anyhow::Result<Figures> {
    let fleet = start_with(3, rounds, |topology| {
        topology.control.healing.warm = false;
    })
    .await;
    let (rest, body) = (Uploader::of(&fleet), bytes(1, SIZE.bytes().try_into()?));
    create_vaults(&rest).await;
    let ids = store(&rest, "video", &body).await?;
    let blobs = ids.iter().map(|&id| Blob { id, size: SIZE, body: body.clone() }).collect();
    let network = Network { fleet, blobs, reads: &[Read::Seek], rounds };
    // The two seeks read from different storage nodes, so a silent node could delay only one of them.
    network.remove_silent_nodes();
    network.warm_up().await?;

    let mut seconds = [Rounds::default(), Rounds::default()];
    for edge in 0..usize::from(rounds) {
        // The purge removes other edges' attestations.
        network.fleet.operator().purge(&ids).await;
        // The order alternates, because an edge's second read reuses the connections of its first.
        for n in [edge % 2, 1 - edge % 2] {
            let url = network.fleet.edge(edge, &format!("/cdn/n/{}/video", VAULTS[n]));
            network.prepare(&network.blobs[n]).await;
            let sample = network.read(&url, &network.blobs[n], Read::Seek, "").await?;
            seconds[n].0.push(sample.first_byte_s);
            wait_until_idle(&network.fleet).await;
        }
    }
    network.fleet.stop().await;
    let [plain, encrypted] = seconds.map(|rounds| rounds.median());
    let mut figures = Figures::new(format!("encryption: first byte of a cold seek in {SIZE}"));
    figures.context("unencrypted, with mainnet latency and no silent nodes", plain, Unit::Seconds);
    figures.at_most("relative to unencrypted", encrypted / plain, 1.2, Unit::Times);
    Ok(figures)
}
