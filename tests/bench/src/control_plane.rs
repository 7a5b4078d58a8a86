//! A control plane process with an SQLite store, for edges to join.

use std::{fs, net::UdpSocket, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

use anyhow::Context;
use wcdn_gossip::frame::SigningKey;

use crate::{
    process::{Process, free_port, sibling, wait_until},
    viewer::Viewer,
};

/// Of the control plane; this network lasts for seconds.
const SEED: [u8; 32] = [7; 32];
const API_KEY: &str = "bench-bench-bench-bench";

/// A running control plane.
#[derive(Debug)]
pub(crate) struct ControlPlane {
    pub(crate) process: Process,
    /// Where operators call.
    pub(crate) grpc: u16,
    pub(crate) http: u16,
    gossip: u16,
}

impl ControlPlane {
    /// Starts it with its keys and `control-plane.db` in `home`.
    pub(crate) fn start(home: &Path) -> anyhow::Result<Self> {
        Self::start_binary(&sibling("wcdn-control-plane")?, home, "[walrus]\nnetwork = \"local\"\n")
    }

    /// Like [`Self::start`], with any build and more configuration. `tables` must include `[walrus]`.
    pub(crate) fn start_binary(binary: &Path, home: &Path, tables: &str) -> anyhow::Result<Self> {
        let (grpc, http, admin) = (free_port()?, free_port()?, free_port()?);
        let gossip = free_udp_port()?;
        let file = |name: &str| home.join(name).display().to_string();
        secret(&home.join("cluster.key"), &"5a".repeat(32))?;
        secret(&home.join("signing.key"), &hex(&SEED))?;
        secret(&home.join("api.key"), API_KEY)?;
        let text = format!(
            "[listen]\ngrpc = \"127.0.0.1:{grpc}\"\nhttp = \"127.0.0.1:{http}\"\nadmin = \"127.0.0.1:{admin}\"\n\
             gossip = \"127.0.0.1:{gossip}\"\n[store]\npath = \"{}\"\n\
             [cluster]\nkey_file = \"{}\"\nsigning_key_file = \"{}\"\n\
             [keys]\nfixed_key_file = \"{}\"\n[limits]\ndrain_delay = \"0s\"\nkey_per_minute = 0\n{tables}",
            file("control-plane.db"),
            file("cluster.key"),
            file("signing.key"),
            file("api.key"),
        );
        let config = home.join("control-plane.toml");
        fs::write(&config, text)?;
        let mut command = Command::new(binary);
        command.args(["--log", "error", "--config"]).arg(config);
        let control_plane = Self { process: Process::start(&mut command)?, grpc, http, gossip };
        wait_until("the control plane is ready", || Viewer::text(admin, "/readyz").is_ok())?;
        Ok(control_plane)
    }

    /// Returns the configuration tables with which one edge joins the control plane in `home`.
    pub(crate) fn edge_tables(&self, home: &Path) -> anyhow::Result<String> {
        Ok(format!(
            "[cluster]\nkey_file = \"{}\"\n\
             [control]\nendpoints = [\"http://127.0.0.1:{}\"]\n\
             [gossip]\nlisten = \"127.0.0.1:{}\"\nseeds = [\"127.0.0.1:{}\"]\n\
             issuer_keys = [\"{}\"]\n",
            home.join("cluster.key").display(),
            self.grpc,
            free_udp_port()?,
            self.gossip,
            SigningKey::from_seed(&SEED).public(),
        ))
    }

    /// The API key to send in `x-api-key`.
    pub(crate) fn key(&self) -> &'static str {
        API_KEY
    }
}

/// A file that only its owner may read.
fn secret(path: &Path, text: &str) -> anyhow::Result<()> {
    fs::write(path, text)?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o600))
        .with_context(|| format!("cannot restrict the permissions of {}", path.display()))
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn free_udp_port() -> anyhow::Result<u16> {
    Ok(UdpSocket::bind("127.0.0.1:0")?.local_addr()?.port())
}
