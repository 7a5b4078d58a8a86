//! A control plane as its users run it, and a stand-in Walrus in this process that it stores at.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::ensure;
use http::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;
use wcdn_dev::{Topology, redis::write_cluster_key, standin::Standin, walrus};
use wcdn_tests::client::Client;
use wcdn_walrus::Encoding;

use crate::{
    process::{Process, free_port, sibling, wait_until},
    viewer::Viewer,
};

pub(crate) const KEY: &str = "bench-bench-bench-bench";

/// The vault that everything goes to.
pub(super) const VAULT: &str = "bench";

/// The largest file here.
pub(super) const LARGEST: usize = 2 << 30;

/// The largest that the publisher takes, which holds it in memory.
const MOST_STORED: usize = 256 << 20;

/// A running control plane.
#[derive(Debug)]
pub(crate) struct Plane {
    pub(crate) process: Process,
    /// Of the REST API.
    pub(super) port: u16,
    /// `http://…/api/v1`.
    pub(crate) api: String,
    pub(crate) s3_port: u16,
    pub(super) publisher: String,
    shutdown: CancellationToken,
    _standin: Standin,
    home: TempDir,
}

impl Plane {
    /// Starts both, and makes the vault.
    pub(crate) fn start(runtime: &Runtime) -> anyhow::Result<Self> {
        Self::start_with(runtime, false)
    }

    /// Like [`Self::start`], with a choice of server-side encryption for the vault.
    pub(super) fn start_with(runtime: &Runtime, is_encrypted: bool) -> anyhow::Result<Self> {
        Self::launch(runtime, is_encrypted, None)
    }

    /// Starts a control plane that splits files, and a publisher that accepts 1 MiB more than a part.
    pub(super) fn start_splitting(runtime: &Runtime, part_mib: usize) -> anyhow::Result<Self> {
        Self::launch(runtime, false, Some(part_mib))
    }

    fn launch(
        runtime: &Runtime,
        is_encrypted: bool,
        part_mib: Option<usize>,
    ) -> anyhow::Result<Self> {
        let max_body = part_mib.map_or(MOST_STORED, |mib| (mib + 1) << 20);
        let topology = Topology { encoding: Encoding::PUBLIC, max_body, ..Topology::for_tests() };
        let (shutdown, home) = (CancellationToken::new(), tempfile::tempdir()?);
        let here = [127, 0, 0, 1].into();
        let standin = runtime.block_on(walrus::start(&topology, here, shutdown.clone()))?;
        let publisher = standin.publisher_url.to_string().trim_end_matches('/').to_owned();
        let (http, s3_port, admin) = (free_port()?, free_port()?, free_port()?);
        let config = home.path().join("control-plane.toml");
        fs::write(&config, text(home.path(), http, s3_port, admin, &publisher)?)?;
        let mut command = Command::new(sibling("wcdn-control-plane")?);
        command.args(["--log", "error", "--config"]).arg(config);
        if let Some(mib) = part_mib {
            command.env("WCDN_UPLOADS__PART_SIZE", format!("{mib} MiB"));
        }
        let mut vault = json!({"name": VAULT, "access": "public", "batch": false});
        if is_encrypted {
            vault["serverSideEncryption"] = true.into();
        }
        let master_key = home.path().join("master.key");
        write_cluster_key(&master_key)?;
        command.env("WCDN_ENCRYPTION__MASTER_KEY_FILE", master_key);
        let process = Process::start(&mut command)?;
        wait_until("the control plane is ready", || Viewer::text(admin, "/readyz").is_ok())?;
        let api = format!("http://127.0.0.1:{http}/api/v1");
        let plane = Self {
            process,
            port: http,
            api,
            s3_port,
            publisher,
            shutdown,
            _standin: standin,
            home,
        };
        runtime.block_on(plane.make_vault(&vault))?;
        Ok(plane)
    }

    async fn make_vault(&self, vault: &Value) -> anyhow::Result<()> {
        let client = Client::default();
        let asking = client.request(Method::POST, &format!("{}/vaults", self.api));
        let asking = asking.header("x-api-key", KEY).header("content-type", "application/json");
        let reply = asking.body(vault.to_string()).send().await;
        ensure!(reply.status.is_success(), "cannot create the vault: {reply:?}");
        Ok(())
    }

    /// Returns the path of the SQLite file.
    pub(crate) fn database(&self) -> PathBuf {
        self.home.path().join("control-plane.db")
    }

    /// Returns whether no uploaded bytes are waiting to be published.
    pub(crate) fn has_empty_spool(&self) -> anyhow::Result<bool> {
        Ok(fs::read_dir(self.home.path().join("control-plane.db.spool"))?.next().is_none())
    }

    /// Whether Walrus has all that was uploaded: then nothing is under way.
    pub(super) async fn is_idle(&self) -> bool {
        let client = Client::default();
        let url = format!("{}/files?vault={VAULT}&limit=1000", self.api);
        let page = client.request(Method::GET, &url).header("x-api-key", KEY).send().await.json();
        page["items"]
            .as_array()
            .is_some_and(|files| files.iter().all(|file| file["status"] == "certified"))
    }
}

impl Drop for Plane {
    fn drop(&mut self) {
        self.shutdown.cancel();
    }
}

/// Its configuration; the secrets that this names are written beside it.
fn text(home: &Path, http: u16, s3: u16, admin: u16, publisher: &str) -> anyhow::Result<String> {
    let secret = |name: &str, text: &str| -> anyhow::Result<String> {
        let path = home.join(name);
        fs::write(&path, text)?;
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600))?;
        Ok(path.display().to_string())
    };
    Ok(format!(
        "[listen]\ngrpc = \"127.0.0.1:{}\"\nhttp = \"127.0.0.1:{http}\"\nadmin = \"127.0.0.1:{admin}\"\n\
         s3 = \"127.0.0.1:{s3}\"\n[s3]\nper_minute = 0\n\
         [store]\npath = \"{}\"\n[cluster]\nkey_file = \"{}\"\nsigning_key_file = \"{}\"\n\
         [keys]\nfixed_key_file = \"{}\"\n[walrus]\nnetwork = \"local\"\n\
         [limits]\ndrain_delay = \"0s\"\nkey_per_minute = 0\n[uploads]\nmax_file = \"{LARGEST} B\"\n\
         [backup]\ndestination = \"none\"\n[[publisher]]\nname = \"stand-in\"\nurl = \"{publisher}\"\n",
        free_port()?,
        home.join("control-plane.db").display(),
        secret("cluster.key", &"5a".repeat(32))?,
        secret("signing.key", &"07".repeat(32))?,
        secret("api.key", KEY)?,
    ))
}
