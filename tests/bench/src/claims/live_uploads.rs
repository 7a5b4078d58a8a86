//! Time until deploys are served, their cost, and the control plane's CPU time per small file.

mod deploy;
mod write_cpu;

use std::fs;

use anyhow::ensure;
use bytes::Bytes;
use tempfile::TempDir;
use tokio::{process::Command, runtime::Builder};
use wcdn_dev::{Latency, ProcessCluster, Topology};
use wcdn_tests::{bytes, operator::Operator};
use wcdn_walrus::Encoding;

use crate::{figures::Figures, process::sibling};

const FILE_BYTES: usize = 3_000;

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let rounds = if is_quick { 1 } else { 3 };
    Ok(vec![
        runtime.block_on(Box::pin(deploy::measure(rounds)))?,
        runtime.block_on(Box::pin(write_cpu::measure(3 * rounds)))?,
    ])
}

/// Starts a control plane with its default rate limits and three edges, as separate processes.
async fn start(latency: Latency) -> anyhow::Result<ProcessCluster> {
    let mut topology = Topology {
        latency,
        encoding: Encoding::PUBLIC,
        control_plane: true,
        ..Topology::for_tests()
    };
    topology.control.limits.key_per_minute = Topology::default().control.limits.key_per_minute;
    let cluster = Box::pin(ProcessCluster::start(&topology)).await?;
    Operator::new(cluster.control_plane().grpc, &cluster.control_plane().key)
        .sees(cluster.edges().len())
        .await;
    Ok(cluster)
}

/// Small files whose names and content are unique to a seed, in memory and in a folder.
struct Folder {
    files: Vec<(String, Bytes)>,
    path: TempDir,
}

impl Folder {
    fn new(seed: u64, count: u64) -> anyhow::Result<Self> {
        let name = |n| if n == 0 { "index.html".to_owned() } else { format!("{seed}-{n}.bin") };
        let files: Vec<_> =
            (0..count).map(|n| (name(n), bytes(seed * count + n + 1, FILE_BYTES))).collect();
        let path = tempfile::tempdir()?;
        files.iter().try_for_each(|(name, content)| fs::write(path.path().join(name), content))?;
        Ok(Self { files, path })
    }

    /// Runs the CLI in this folder.
    async fn run(&self, cluster: &ProcessCluster, line: &str) -> anyhow::Result<()> {
        let (control_plane, home) = (cluster.control_plane(), tempfile::tempdir()?);
        let mut command = Command::new(sibling("wcdn")?);
        command
            .args(line.split_whitespace())
            .current_dir(&self.path)
            .env_clear()
            .env("HOME", home.path());
        command
            .env("WCDN_ENDPOINT", format!("http://{}", control_plane.grpc))
            .env("WCDN_API_KEY", &control_plane.key);
        let output = command.output().await?;
        ensure!(
            output.status.success(),
            "wcdn {line}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(())
    }
}
