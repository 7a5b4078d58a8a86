//! A single Garage node with its default database engine, LMDB, which syncs metadata and data.

use std::{fs, path::Path, process::Command};

use anyhow::{Context as _, ensure};
use tempfile::TempDir;
use wcdn_tests::tools::tool;

use super::client::{BUCKET, REGION, S3Client};
use crate::process::{Process, free_port, wait_until_it_listens};

pub(super) struct Garage {
    pub(super) client: S3Client,
    pub(super) process: Process,
    home: TempDir,
    ports: [u16; 2],
}

impl Garage {
    /// Starts the node, and creates a key and the bucket.
    pub(super) fn start() -> anyhow::Result<Self> {
        let (home, ports) = (tempfile::tempdir()?, [free_port()?, free_port()?]);
        let (key, secret) = (format!("GK{}", "0".repeat(24)), "5a".repeat(32));
        let run = |arguments: &str| {
            let output = command(home.path(), arguments).output()?;
            ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
            Ok(String::from_utf8(output.stdout)?)
        };
        let process = start_server(home.path(), ports, true)?;
        let address = run("node id --quiet")?;
        let (node, _) = address.split_once('@').context("Garage printed no node ID")?;
        run(&format!("layout assign --zone local --capacity 100G {node}"))?;
        run("layout apply --version 1")?;
        run(&format!("key import --yes {key} {secret}"))?;
        run(&format!("bucket create {BUCKET}"))?;
        run(&format!("bucket allow --read --write {BUCKET} --key {key}"))?;
        Ok(Self { client: S3Client::new(ports[1], &key, &secret), process, home, ports })
    }

    /// Restarts the node with or without syncing.
    pub(super) fn restart(self, syncs: bool) -> anyhow::Result<Self> {
        let Self { client, process, home, ports } = self;
        drop(process);
        let process = start_server(home.path(), ports, syncs)?;
        Ok(Self { client, process, home, ports })
    }
}

fn start_server(home: &Path, ports: [u16; 2], syncs: bool) -> anyhow::Result<Process> {
    let (dir, [rpc_port, s3_port]) = (home.display(), ports);
    let settings = format!(
        "metadata_dir = \"{dir}/meta\"\ndata_dir = \"{dir}/data\"\nreplication_factor = 1\n\
         metadata_fsync = {syncs}\ndata_fsync = {syncs}\nrpc_secret = \"{}\"\n\
         rpc_bind_addr = \"127.0.0.1:{rpc_port}\"\nrpc_public_addr = \"127.0.0.1:{rpc_port}\"\n\
         [s3_api]\ns3_region = \"{REGION}\"\napi_bind_addr = \"127.0.0.1:{s3_port}\"\n",
        "07".repeat(32)
    );
    fs::write(home.join("garage.toml"), settings)?;
    let process = Process::start(&mut command(home, "server"))?;
    for port in ports {
        wait_until_it_listens(port, "Garage")?;
    }
    Ok(process)
}

fn command(home: &Path, arguments: &str) -> Command {
    let mut command = Command::new(tool("garage/bin/garage"));
    command.env("RUST_LOG", "error").arg("-c").arg(home.join("garage.toml"));
    command.args(arguments.split(' '));
    command
}
