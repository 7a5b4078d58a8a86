//! One region with Redis, peers and disk caches. Everything that it writes is under one directory.

use std::{
    ffi::OsStr,
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;
use wcdn_control_plane::Config;
use wcdn_dev::{ProcessCluster, Topology, ports, process::Process, standin::Standin};
use wcdn_postgres::Postgres;
use wcdn_proto::ByteSize;
use wcdn_tests::{
    client::{Client, Reply},
    database::migrated_postgres,
    eventually,
    operator::Operator,
    program::program,
    signal::Signal,
    sites, uploader,
};
use wcdn_walrus::Encoding;

use super::VAULT;
use crate::{
    names::signed_urls::link,
    support::{
        account::{Account, text},
        network::Database,
    },
};

/// Enough shards to verify single slices.
pub(super) const SHARDS: u16 = 200;

pub(super) struct Deployment {
    pub(super) operator: Account,
    /// The tenant that owns the vaults.
    pub(super) ann: Account,
    pub(super) viewer: Client,
    control_plane: Option<Process>,
    edge: Option<Process>,
    cluster: ProcessCluster,
    postgres: Option<Postgres>,
    data: TempDir,
}

impl Deployment {
    pub(super) async fn start(database: Database, change: impl FnOnce(&mut Config)) -> Self {
        let (data, mut postgres) = (tempfile::tempdir().unwrap(), None);
        let mut topology = Box::new(topology(data.path()));
        change(&mut topology.control);
        if database == Database::Postgres {
            let server = postgres.insert(Postgres::temporary().await.unwrap());
            server.listen(&[("fsync", "off")]).await.unwrap();
            topology.control.store.url = Some(server.url("postgres").parse().unwrap());
            let files = server.execute("postgres", "SHOW data_directory").await.unwrap();
            symlink(files.trim(), data.path().join("postgres")).unwrap();
        }
        let cluster = Box::pin(ProcessCluster::start(&topology)).await.unwrap();
        let operator = account(&cluster, &cluster.control_plane().key);
        let ann = tenant(&cluster, &operator, "ann").await;
        ann.run(&format!(
            "vaults create {VAULT} --server-side-encryption --batch=false --renew=false"
        ))
        .await;
        ann.rest.has_vault(json!({"name": "open"})).await;
        let (viewer, control_plane, edge) = (Client::default(), None, None);
        let deployment =
            Self { operator, ann, viewer, control_plane, edge, cluster, postgres, data };
        deployment.settle().await;
        deployment
    }

    /// Like [`Self::start`], but uses the shared PostgreSQL server, which [`Self::dump`] and [`Self::search`] cannot read.
    pub(super) async fn start_on_shared_server(database: Database) -> Self {
        let url =
            if database == Database::Postgres { Some(migrated_postgres().await) } else { None };
        let url = url.map(|url| url.parse().unwrap());
        // With `Sqlite`, no server is started. A URL takes precedence over the SQLite file.
        Box::pin(Self::start(Database::Sqlite, |config| config.store.url = url)).await
    }

    pub(super) async fn tenant(&self, name: &str) -> Account {
        tenant(&self.cluster, &self.operator, name).await
    }

    /// Waits until both edges are ready and have applied the event log.
    pub(super) async fn settle(&self) {
        let control_plane = self.cluster.control_plane();
        let edges = self.cluster.edges().iter().map(|edge| edge.admin_url.clone());
        for admin in edges.chain([format!("http://{}", control_plane.admin)]) {
            let url = format!("{admin}/readyz");
            eventually(&url, async || Client::default().get(&url).await.status == 200).await;
        }
        Operator::new(control_plane.grpc, &control_plane.key).sees(2).await;
    }

    pub(super) fn path(&self, relative: &str) -> PathBuf {
        self.data.path().join(relative)
    }

    /// Returns the URL of a path on each edge.
    pub(super) fn urls(&self, path: &str) -> [String; 2] {
        [0, 1].map(|n: usize| format!("{}{path}", self.cluster.edges()[n].url))
    }

    /// Returns a signed URL for `VAULT/NAME` on each edge.
    pub(super) async fn signed_urls(&self, file: &str) -> [String; 2] {
        let (vault, name) = file.split_once('/').unwrap();
        self.urls(&link(&self.ann.rest, json!({"vault": vault, "path": name})).await)
    }

    /// Returns the JSON document of `VAULT/NAME`.
    pub(super) async fn file(&self, file: &str) -> Value {
        let (vault, name) = file.split_once('/').unwrap();
        let page = self.ann.get(&format!("/files?vault={vault}&prefix={name}")).await;
        let found = page["items"].as_array().unwrap().iter().find(|it| it["name"] == name);
        found.unwrap_or_else(|| panic!("no {file} in {page}")).clone()
    }

    /// Uploads a file to the encrypted vault, and returns it once it is certified.
    pub(super) async fn store(&self, name: &str, content: &Bytes) -> Value {
        let id = self.ann.rest.upload_to(VAULT, name, content).await;
        self.ann.rest.sees(&id, "certified", 1).await
    }

    /// Asserts that both edges and S3 return this content for `VAULT/NAME`.
    pub(super) async fn assert_served(&self, file: &str, content: &[u8]) {
        let s3 = self.ann.presign(&Method::GET, &format!("/{file}")).await;
        for url in self.signed_urls(file).await.iter().chain([&s3]) {
            assert_body(url, &self.viewer.get(url).await, 200, content);
        }
    }

    fn simulator(&self) -> &Standin {
        self.cluster.infrastructure().standin().unwrap()
    }

    pub(super) fn publisher(&self) -> String {
        format!("http://{}", self.simulator().publisher_url.authority())
    }

    /// Reads a blob from an aggregator, as anyone can.
    pub(super) async fn blob(&self, id: &str) -> Bytes {
        let url =
            format!("http://{}/v1/blobs/{id}", self.simulator().aggregator_urls[0].authority());
        let reply = self.viewer.get(&url).await;
        assert_eq!(reply.status, 200, "{url}");
        reply.body
    }

    /// Writes Redis and the database to disk, and dumps the database to the file "dump".
    pub(super) async fn dump(&self) {
        let socket = self.path("redis/us-west/redis.sock");
        for line in ["CONFIG SET rdbcompression no", "SAVE"] {
            run(Command::new("redis-cli").arg("-s").arg(&socket).args(line.split(' '))).await;
        }
        let dump = match &self.postgres {
            Some(server) => {
                server.execute("postgres", "CHECKPOINT").await.unwrap();
                server.program("pg_dump", &[OsStr::new("postgres")]).await.unwrap().into_bytes()
            }
            None => self.run_control_plane(&["backup", "-"]).await,
        };
        fs::write(self.path("dump"), dump).unwrap();
    }

    /// Lists the files under `place` that contain a string, either literally or in hex as in a PostgreSQL dump.
    pub(super) async fn search(&self, place: &str, string: &str) -> String {
        let hex: String = string.bytes().map(|byte| format!("{byte:02x}")).collect();
        let mut grep = Command::new("grep");
        // Without -z, grep buffers the unused part of a disk cache as one long line.
        grep.args(["-RlazF", "-D", "skip", "-e", string, "-e", &hex, place]);
        // The exit status is ignored, because files can disappear during the search.
        let output = grep.current_dir(&self.data).env("LC_ALL", "C").output().await.unwrap();
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs a subcommand of `wcdn-control-plane` in the data directory.
    pub(super) async fn run_control_plane(&self, args: &[&str]) -> Vec<u8> {
        let mut command = Command::new(program("wcdn-control-plane"));
        command.arg("--config").arg(self.path("processes/control-plane.toml"));
        run(command.args(args).current_dir(&self.data)).await
    }

    pub(super) async fn stop_control_plane(&mut self, signal: Signal) {
        stop(self.control_plane.take(), self.cluster.control_plane().run.pid, signal).await;
    }

    /// Changes the stopped control plane's configuration file, and starts it on the same ports.
    pub(super) async fn start_control_plane(&mut self, change: impl FnOnce(&mut Config)) {
        let file = self.path("processes/control-plane.toml");
        let mut config: Box<Config> = toml::from_str(&fs::read_to_string(&file).unwrap()).unwrap();
        change(&mut config);
        fs::write(&file, toml::to_string(&config).unwrap()).unwrap();
        let process = Process::start("wcdn-control-plane", &file, "control plane started").await;
        self.control_plane = Some(process.unwrap());
        self.settle().await;
    }

    /// Restarts the first edge, which loses its keys and keeps its disk cache and its state directory.
    pub(super) async fn restart_edge(&mut self) {
        let edge = &self.cluster.edges()[0];
        stop(self.edge.take(), edge.run.pid, Signal::Terminate).await;
        let file = self.path(&format!("processes/{}.toml", edge.name));
        self.edge = Some(Process::start("wcdn-node", &file, "edge started").await.unwrap());
    }

    pub(super) async fn stop(self) {
        drop((self.edge, self.control_plane));
        Box::pin(self.cluster.stop()).await;
    }
}

/// Asserts a status and a complete body, without printing a large body.
#[track_caller]
pub(super) fn assert_body(url: &str, reply: &Reply, status: u16, body: &[u8]) {
    let start = reply.body.slice(..reply.body.len().min(400));
    assert_eq!(reply.status, status, "{url}: {start:?}");
    let sizes = (reply.body.len(), body.len());
    assert!(reply.complete && reply.body == body, "{url}: sizes {sizes:?}, {start:?}");
}

/// Runs a command that must succeed, and returns its standard output.
pub(super) async fn run(command: &mut Command) -> Vec<u8> {
    let output = command.output().await;
    let output = output.unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

fn topology(data: &Path) -> Topology {
    let mut topology = Topology {
        regions: 1,
        edges_per_region: 2,
        redis: true,
        peers: true,
        data: Some(data.to_owned()),
        encoding: Encoding::new(SHARDS).unwrap(),
        ..Topology::for_tests()
    };
    uploader::quick_retries(&mut topology);
    sites::configure(&mut topology);
    topology.control.uploads.match_blocked_blobs = true;
    topology.control.listen.s3 = Some(([127, 0, 0, 1], ports::quiet().unwrap()).into());
    let edge = &mut topology.edge;
    // Blobs above 2 MiB are cached in slices.
    (edge.cache.memory, edge.fetch.slice) = (ByteSize::mib(16), ByteSize::mib(1));
    (edge.cache.disk.path, edge.cache.disk.size) = (data.join("disks"), ByteSize::mib(32));
    edge.access_log.to = data.join("access.log");
    topology
}

fn account(cluster: &ProcessCluster, key: &str) -> Account {
    let control_plane = cluster.control_plane();
    Account::at(control_plane.grpc, control_plane.http, control_plane.s3.unwrap(), key)
}

async fn tenant(cluster: &ProcessCluster, operator: &Account, name: &str) -> Account {
    operator.rest.has_tenant(name).await;
    let settings = json!({"name": name, "scopes": ["*"], "owners": [name]});
    account(cluster, &text(&operator.post("/keys", settings).await["key"]))
}

/// Ends the process that the test restarted, or else the one that the cluster started.
async fn stop(restarted: Option<Process>, first_pid: u32, signal: Signal) {
    if let Some(mut process) = restarted {
        signal.send(process.pid());
        process.ended().await.unwrap();
    } else {
        signal.send(first_pid);
        let entry = PathBuf::from(format!("/proc/{first_pid}"));
        eventually("the process has exited", async || !entry.exists()).await;
    }
}
