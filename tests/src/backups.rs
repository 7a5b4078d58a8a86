//! A control plane process with automatic backups, whose disk can be destroyed. Every function panics on an unexpected result.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_dev::Topology;
use wcdn_proto::Span;
use wcdn_store::{Location, Store, backups::BackupState, now_ms};

use crate::{
    Fleet,
    control_plane::{ControlPlaneProcess, Seat},
    eventually::eventually_within,
    operator::Operator,
    sites,
    uploader::{self, Uploader},
};

/// The arguments that recover with the file from [`Deployment::enable_backups`].
pub const RECOVER: &str = "recover --recovery-file recovery.txt";
/// The arguments for a dry run of [`RECOVER`].
pub const DRILL: &str = "recover --recovery-file recovery.txt --dry-run";

/// The limit on a wait for backups. A snapshot runs at low priority, so a busy host stretches it to many seconds. The job then
/// pauses for four times as long, so a request that just misses one snapshot waits for six times its duration.
const BACKUP_DEADLINE: Duration = Duration::from_secs(300);

/// One control plane and one edge. The default destination is `backups` in the data directory.
#[derive(Debug)]
pub struct Deployment {
    process: Option<ControlPlaneProcess>,
    /// The control plane's addresses and settings.
    pub seat: Seat,
    /// The edge and the Walrus simulator, which outlive the control plane.
    pub fleet: Fleet,
}

impl Deployment {
    /// Creates a deployment whose control plane has a database and keys, but is stopped.
    pub async fn create(change: impl FnOnce(&mut Topology)) -> Self {
        let mut fleet = Fleet::single(|topology| {
            uploader::quick_retries(topology);
            sites::configure(topology);
            topology.control.backup.catalog_interval = Span::millis(200);
            change(topology);
        })
        .await;
        let mut seat = Box::pin(Seat::take_over(&mut fleet.cluster)).await;
        let data = fleet.cluster.data_dir();
        // The operator provides this key, so it survives the loss of the disk.
        let api_key = data.join("api.key");
        fs::rename(data.join("control-plane/api.key"), &api_key).expect("the API key has a file");
        seat.set("WCDN_KEYS__FIXED_KEY_FILE", &api_key.to_string_lossy());
        seat.set("WCDN_BACKUP__DESTINATION", &data.join("backups").to_string_lossy());
        Self { process: None, seat, fleet }
    }

    /// Starts the control plane, and waits until it is ready.
    pub async fn start(&mut self) {
        self.process = Some(Box::pin(self.seat.start()).await);
    }

    /// Returns the running control plane.
    pub fn process(&self) -> &ControlPlaneProcess {
        self.process.as_ref().expect("the control plane is running")
    }

    /// Kills the control plane, if it is running.
    pub async fn kill(&mut self) {
        if let Some(process) = self.process.take() {
            process.kill().await;
        }
    }

    /// Shuts the running control plane down gracefully.
    pub async fn stop(&mut self) {
        self.process.take().expect("the control plane is running").stop().await;
    }

    /// Kills the control plane, and deletes its database, spool and keys.
    pub async fn destroy(&mut self) {
        self.kill().await;
        fs::remove_file(self.path("cluster.key")).expect("the cluster key exists");
        fs::remove_dir_all(self.path("control-plane")).expect("the directory exists");
        fs::create_dir(self.path("control-plane")).expect("the data directory is writable");
    }

    /// Returns a path in the data directory.
    pub fn path(&self, relative: &str) -> PathBuf {
        self.fleet.cluster.data_dir().join(relative)
    }

    /// Lists the files under a path in the data directory, recursively.
    pub fn files_in(&self, relative: &str) -> BTreeSet<PathBuf> {
        list_files(&self.path(relative))
    }

    /// Builds a `wcdn-control-plane` command that runs in the data directory.
    pub fn command(&self, arguments: &str) -> Command {
        let mut command = self.seat.command();
        command.args(arguments.split(' ')).current_dir(self.fleet.cluster.data_dir());
        command
    }

    /// Runs a command, checks its exit status, and returns all its output with whitespace collapsed.
    pub async fn run(&self, arguments: &str, status: i32) -> String {
        let output = self.command(arguments).output().await.expect("the command starts");
        let text =
            String::from_utf8([output.stdout, output.stderr].concat()).expect("the output is text");
        assert_eq!(output.status.code(), Some(status), "{arguments}: {text}");
        Vec::from_iter(text.split_whitespace()).join(" ")
    }

    /// Creates `recovery.txt`, and waits for the first backup.
    pub async fn enable_backups(&self) {
        self.run("recovery-file recovery.txt", 0).await;
        self.wait_until_backed_up().await;
    }

    /// Waits until the catalog has every change so far, and every requested snapshot is stored.
    pub async fn wait_until_backed_up(&self) {
        let since_ms = now_ms();
        let is_postgres = self.location().is_shared();
        self.wait_for("every change is backed up", |state| {
            state.catalog_at_ms > since_ms
                && (is_postgres || state.snapshot_at_ms > state.snapshot_requested_ms)
        })
        .await;
    }

    /// Waits for a snapshot that starts after `since_ms`, and returns its start time.
    pub async fn wait_for_snapshot(&self, since_ms: u64) -> u64 {
        self.wait_for("a new snapshot is stored", |state| state.snapshot_at_ms > since_ms)
            .await
            .snapshot_at_ms
    }

    /// Waits until the progress of the backups meets a condition, and returns that progress.
    pub async fn wait_for(&self, what: &str, holds: impl Fn(&BackupState) -> bool) -> BackupState {
        let store = self.open_store().await;
        let read = async || store.backup_state().await.expect("the database is readable");
        eventually_within(BACKUP_DEADLINE, what, async || holds(&read().await)).await;
        let state = read().await;
        store.close().await;
        state
    }

    /// Connects to the control plane's database. Close the store before a recovery.
    pub async fn open_store(&self) -> Store {
        let location = self.location();
        Box::pin(Store::open(&location)).await.expect("the database opens")
    }

    /// Returns a REST client. Like [`Self::operator`], it has no connections to an earlier process.
    pub fn api(&self) -> Uploader {
        Uploader {
            client: Default::default(),
            api: self.seat.api_url(),
            key: self.seat.key.clone(),
        }
    }

    /// Returns a gRPC client.
    pub fn operator(&self) -> Operator {
        Operator::new(self.seat.grpc, &self.seat.key)
    }

    /// Sends a REST request that must succeed, and returns its JSON. `Value::Null` sends no body.
    pub async fn call(&self, method: Method, path: &str, body: Value) -> Value {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let reply = self.api().ask(method, path, "application/json", body).await;
        assert!(reply.status.is_success(), "{path}: {reply:?}");
        reply.json()
    }

    /// Uploads `VAULT/NAME` with the bytes from [`content_of`], and returns the file's ID.
    pub async fn upload(&self, file: &str) -> String {
        let (vault, name) = file.split_once('/').expect("the path starts with a vault");
        self.api().upload_to(vault, name, &content_of(file)).await
    }

    /// Like [`Self::upload`], but waits until the file is certified.
    pub async fn store(&self, file: &str) -> String {
        let id = self.upload(file).await;
        self.api().sees(&id, "certified", 0).await;
        id
    }

    /// Reads `VAULT/NAME` from the edge through a signed URL, once the edge has applied the event log.
    pub async fn read(&self, file: &str) -> Bytes {
        let (vault, name) = file.split_once('/').expect("the path starts with a vault");
        let link = self.call(Method::POST, "/links", json!({"vault": vault, "path": name})).await;
        self.operator().sees(1).await;
        let reply = self.fleet.get(link["path"].as_str().expect("a link has a path")).await;
        assert_eq!(reply.status, 200, "{file}: {reply:?}");
        reply.body
    }

    /// Asserts that the edge serves these files as they were uploaded.
    pub async fn assert_served(&self, files: &[&str]) {
        for file in files {
            assert_eq!(self.read(file).await, content_of(file));
        }
    }

    fn location(&self) -> Location {
        let mut config =
            self.fleet.cluster.control_plane_config().expect("the cluster started with it");
        config.store.path = self.seat.store();
        Location::of(&config.store).expect("the database has no password file")
    }
}

/// Returns the bytes that [`Deployment::upload`] sends for `VAULT/NAME`.
pub fn content_of(file: &str) -> Bytes {
    format!("content of {file}").into()
}

/// Ignores errors, because a running process may delete a directory at any time.
fn list_files(directory: &Path) -> BTreeSet<PathBuf> {
    let mut files = BTreeSet::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            files.extend(list_files(&entry.path()));
        } else {
            files.insert(entry.path());
        }
    }
    files
}
