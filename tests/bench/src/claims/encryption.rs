//! Files with server-side encryption, compared with the same files without it.

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use serde_json::json;
use tokio::runtime::Runtime;
use wcdn_dev::{ProcessCluster, Topology, ports};
use wcdn_proto::BlobId;
use wcdn_tests::{
    bytes,
    client::Client,
    operator::Operator,
    tls::{Deployed, Issued},
    uploader::Uploader,
};

use super::{
    mainnet::reads::encrypted::cold_seek,
    names::{Cost, pin},
    uploads::huge,
};
use crate::{
    cpu,
    figures::{Figures, Rounds, Unit},
};

/// Two public vaults that differ only in encryption.
pub(super) const VAULTS: [&str; 2] = ["plain", "encrypted"];

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Runtime::new()?;
    let (rounds, uploads, mib) = if is_quick { (1, 1, 200) } else { (7, 3, 1_024) };
    Ok(vec![
        hits(&runtime, rounds)?,
        upload(&runtime, mib, uploads)?,
        runtime.block_on(Box::pin(cold_seek(rounds)))?,
    ])
}

pub(super) async fn create_vaults(rest: &Uploader) {
    let [plain, encrypted] = VAULTS;
    rest.has_vault(json!({"name": plain, "access": "public"})).await;
    let vault = json!({"name": encrypted, "access": "public", "serverSideEncryption": true});
    rest.has_vault(vault).await;
}

/// Uploads a file to each of [`VAULTS`], and returns the blob IDs once both are certified.
pub(super) async fn store(
    rest: &Uploader,
    name: &str,
    content: &Bytes,
) -> anyhow::Result<Vec<BlobId>> {
    let mut ids: Vec<BlobId> = Vec::new();
    for vault in VAULTS {
        let file = rest.sees(&rest.upload_to(vault, name, content).await, "certified", 0).await;
        ids.push(file["blobId"].as_str().context("the file has no blob ID")?.parse()?);
    }
    ensure!(ids[0] != ids[1], "{name} was not encrypted");
    Ok(ids)
}

fn hits(runtime: &Runtime, rounds: u16) -> anyhow::Result<Figures> {
    let (certificate, port) = (Deployed::new(&Issued::new()), ports::quiet()?);
    let mut topology = Topology { control_plane: true, regions: 1, ..Topology::for_tests() };
    certificate.serve(&mut topology);
    topology.edge.listen.tls = Some(([127, 0, 0, 1], port).into());
    let cluster = runtime.block_on(Box::pin(ProcessCluster::start(&topology)))?;
    let (edge, control_plane) = (&cluster.edges()[0], cluster.control_plane());
    let api = format!("http://{}/api/v1", control_plane.http);
    let rest = Uploader { client: Client::default(), api, key: control_plane.key.clone() };
    runtime.block_on(create_vaults(&rest));
    pin(edge.run.pid)?;

    let mut figures = Figures::new("encryption: CPU time per 1000 cache hits over TLS");
    for (label, size) in [("10 KiB", 10 << 10), ("1 MiB", 1 << 20)] {
        let content = bytes(1, size);
        let paths = VAULTS.map(|vault| format!("/cdn/n/{vault}/{size}"));
        runtime.block_on(async {
            store(&rest, &size.to_string(), &content).await?;
            Operator::new(control_plane.grpc, &control_plane.key).sees(1).await;
            for path in &paths {
                let url = format!("{}{path}", edge.url);
                rest.client.get_into_memory(&url).await;
                ensure!(rest.client.get(&url).await.body == content, "{path} has the wrong bytes");
            }
            anyhow::Ok(())
        })?;
        let mut costs = [Rounds::default(), Rounds::default()];
        for _ in 0..rounds {
            for (path, costs) in paths.iter().zip(&mut costs) {
                let url = format!("https://127.0.0.1:{port}{path}");
                let measure = || Cost::of(edge.run.pid, &url, &[], 2);
                costs.0.push(cpu::undisturbed(|cost: &Cost| cost.foreign, measure)?.millis);
            }
        }
        let [plain, encrypted] = costs;
        let ratios = encrypted.relative_to(&plain);
        figures.context(format!("{label}, unencrypted"), plain.median(), Unit::Millis);
        figures.at_most(
            format!("{label}, relative to unencrypted"),
            ratios.median(),
            1.3,
            Unit::Times,
        );
        figures.spread(&ratios);
    }
    runtime.block_on(cluster.stop());
    Ok(figures)
}

fn upload(runtime: &Runtime, mib: usize, rounds: u16) -> anyhow::Result<Figures> {
    let [mut rates, mut ratios, mut memory] = <[Rounds; 3]>::default();
    for _ in 0..rounds {
        let (plain, encrypted) =
            (huge::send(runtime, mib, false)?, huge::send(runtime, mib, true)?);
        rates.0.push(mib as f64 / plain.seconds);
        ratios.0.push(plain.seconds / encrypted.seconds);
        memory.0.push(encrypted.peak_mib - plain.peak_mib);
    }
    let mut figures =
        Figures::new(format!("encryption: a {mib} MiB form upload, including its blob ID"));
    figures.context("unencrypted: MiB uploaded", rates.median(), Unit::PerSecond);
    figures.at_least("rate, relative to unencrypted", ratios.median(), 0.8, Unit::Times);
    figures.spread(&ratios);
    figures.at_most("additional memory", memory.median(), 32.0, Unit::MiB);
    Ok(figures)
}
