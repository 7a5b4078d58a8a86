//! A single Garage node: a real S3-compatible store with one bucket and one access key.

use std::{
    fs::{self, File},
    path::Path,
    process::Stdio,
};

use anyhow::{Context as _, ensure};
use tempfile::TempDir;
use tokio::{
    net::TcpStream,
    process::{Child, Command},
};
use wcdn_dev::ports;

use crate::{eventually, signal::Signal, tools::tool};

/// The name of the bucket.
pub const BUCKET: &str = "objects";
/// The region for which requests must be signed.
pub const REGION: &str = "auto";
/// The ID of the access key.
pub const ACCESS_KEY_ID: &str = "GK000000000000000000000000";
/// The secret of the access key.
pub const SECRET_ACCESS_KEY: &str =
    "5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a";

/// A running node with the default database engine, LMDB. It is killed on drop.
#[derive(Debug)]
pub struct Garage {
    /// The port of the S3 API on 127.0.0.1.
    pub port: u16,
    rpc_port: u16,
    server: Child,
    home: TempDir,
}

impl Garage {
    /// Starts a node, and creates the key and the bucket. `syncs` enables fsync for metadata and data.
    pub async fn start(syncs: bool) -> anyhow::Result<Self> {
        let home = tempfile::tempdir()?;
        let port = ports::quiet()?;
        let rpc_port = ports::quiet()?;
        let server = start_server(home.path(), port, rpc_port, syncs).await?;
        let garage = Self { port, rpc_port, server, home };
        let address = garage.run("node id --quiet").await?;
        let (node, _) = address.split_once('@').context("Garage printed no node ID")?;
        garage.run(&format!("layout assign --zone local --capacity 100G {node}")).await?;
        garage.run("layout apply --version 1").await?;
        garage.run(&format!("key import --yes {ACCESS_KEY_ID} {SECRET_ACCESS_KEY}")).await?;
        garage.run(&format!("bucket create {BUCKET}")).await?;
        garage.run(&format!("bucket allow --read --write {BUCKET} --key {ACCESS_KEY_ID}")).await?;
        Ok(garage)
    }

    /// Restarts the node gracefully, with or without fsync.
    pub async fn restart(&mut self, syncs: bool) -> anyhow::Result<()> {
        Signal::Terminate.send(self.pid());
        self.server.wait().await?;
        self.server = start_server(self.home.path(), self.port, self.rpc_port, syncs).await?;
        Ok(())
    }

    /// Returns the URL of the S3 API.
    pub fn endpoint(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Returns the server's process ID.
    pub fn pid(&self) -> u32 {
        self.server.id().expect("Garage is running")
    }

    async fn run(&self, arguments: &str) -> anyhow::Result<String> {
        let output = command(self.home.path(), arguments).output().await?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8(output.stdout)?)
    }
}

async fn start_server(
    home: &Path,
    s3_port: u16,
    rpc_port: u16,
    syncs: bool,
) -> anyhow::Result<Child> {
    let dir = home.display();
    let settings = format!(
        "metadata_dir = \"{dir}/meta\"\ndata_dir = \"{dir}/data\"\nreplication_factor = 1\n\
         metadata_fsync = {syncs}\ndata_fsync = {syncs}\nrpc_secret = \"{}\"\n\
         rpc_bind_addr = \"127.0.0.1:{rpc_port}\"\nrpc_public_addr = \"127.0.0.1:{rpc_port}\"\n\
         [s3_api]\ns3_region = \"{REGION}\"\napi_bind_addr = \"127.0.0.1:{s3_port}\"\n",
        "07".repeat(32)
    );
    fs::write(home.join("garage.toml"), settings)?;
    let log = home.join("garage.log");
    wcdn_failure_report::add_log(&log);
    let server =
        command(home, "server").stdout(Stdio::null()).stderr(File::create(&log)?).spawn()?;
    for port in [rpc_port, s3_port] {
        let is_listening = async || TcpStream::connect(("127.0.0.1", port)).await.is_ok();
        eventually("Garage is listening", is_listening).await;
    }
    Ok(server)
}

fn command(home: &Path, arguments: &str) -> Command {
    let mut command = Command::new(tool("garage/bin/garage"));
    command.env("RUST_LOG", "error").arg("-c").arg(home.join("garage.toml"));
    command.args(arguments.split(' ')).stdin(Stdio::null()).kill_on_drop(true);
    command
}
