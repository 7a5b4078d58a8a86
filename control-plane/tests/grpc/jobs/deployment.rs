//! Control planes with the features that jobs need, and the faults that can be applied to them.

use std::{
    fs,
    net::SocketAddr,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Path, PathBuf},
};

use axum::{Router, http::StatusCode};
use serde_json::json;
use sqlx::{AssertSqlSafe, Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio_util::task::TaskTracker;
use tonic::transport::{Certificate, Channel, ClientTlsConfig};
use wcdn_control_plane::{
    Config,
    config::{BackupChoice, BackupDestination, OriginConfig, WalrusNetwork},
};
use wcdn_postgres::Postgres;

use super::{Fault, observer::Observer};
use crate::stage::{PATIENCE, Stage};

/// The public key of the recovery file.
const RECIPIENT: &str = "age1t7rxyev2z3rw82stdlrrepyc39nvn86l5078zqkf5uasdy86jp6svpy7pa";

pub(super) struct Deployment {
    pub(super) stage: Stage,
    pub(super) channel: Channel,
    pub(super) surroundings: Surroundings,
}

/// The files and servers that outlast a restart.
pub(super) struct Surroundings {
    /// A server that responds with 503. It stands for every service outside the control plane.
    pub(super) unavailable: SocketAddr,
    folder: TempDir,
    sqlite: PathBuf,
    postgres: Option<Postgres>,
}

/// Enables features of a control plane.
pub(super) type Configure = fn(&mut Config, &Surroundings);

/// Enables the S3 API.
pub(super) fn s3(config: &mut Config, _: &Surroundings) {
    config.listen.s3 = Some(([127, 0, 0, 1], 0).into());
}

/// Enables backups, TLS, a committee file and the rotation of the master key.
pub(super) fn files(config: &mut Config, it: &Surroundings) {
    fs::create_dir(it.path("backups.intact")).unwrap();
    let destination = BackupDestination::Directory(it.link("backups", "intact"));
    config.backup.destination = Some(BackupChoice::To(destination));
    config.backup.initial_recipient = Some(RECIPIENT.into());
    let tls = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    config.tls.certificate = Some(it.write_linked("tls.crt", &tls.cert.pem()));
    config.tls.key = Some(it.write("tls.key", &tls.signing_key.serialize_pem()));
    let node = json!({"networkAddress": it.unavailable, "shardIds": [0]});
    let committee = json!({"currentStorageNodes": [node]}).to_string();
    config.walrus.committee_file = Some(it.write_linked("committee.json", &committee));
    config.health.allow_private = true;
    config.encryption.master_key_file = Some(it.write("master.key", &"12".repeat(32)));
    config.encryption.previous_master_key_file = Some(it.write("previous.key", &"34".repeat(32)));
}

/// Enables the operator list, which only a public network has. All default servers are replaced.
pub(super) fn testnet(config: &mut Config, it: &Surroundings) {
    let url = format!("http://{}", it.unavailable);
    let origin: OriginConfig = serde_json::from_value(json!({"name": "own", "url": url})).unwrap();
    config.origins = vec![origin.clone()];
    config.publishers = vec![origin];
    config.walrus.network = WalrusNetwork::Testnet;
    walrus_sites(config, it);
    let list = json!({"testnet": {"aggregators": {url: {"operator": "own"}}}}).to_string();
    config.health.operators = it.write_linked("operators.json", &list).display().to_string();
    config.health.operators_interval = "5m".parse().unwrap();
    config.health.allow_private = true;
}

/// Enables Walrus Sites, with a full node that is down.
pub(super) fn walrus_sites(config: &mut Config, it: &Surroundings) {
    config.walrus.full_node = Some(format!("http://{}", it.unavailable).parse().unwrap());
    config.walrus.staking_object = Some("0x1".parse().unwrap());
    config.walrus_sites.domain = "wal.test".into();
    config.walrus_sites.package = Some("0x26".parse().unwrap());
}

impl Deployment {
    pub(super) async fn start(configure: Configure, postgres: Option<Postgres>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let unavailable = listener.local_addr().unwrap();
        let router = Router::new().fallback(async || StatusCode::SERVICE_UNAVAILABLE);
        TaskTracker::new().spawn(axum::serve(listener, router).into_future());
        let folder = tempfile::tempdir().unwrap();
        let mut surroundings =
            Surroundings { unavailable, folder, sqlite: PathBuf::new(), postgres };
        let stage = Stage::with(|config| {
            config.limits.key_per_minute = 1_000_000;
            config.outgoing.allow_private = true;
            config.store.url =
                surroundings.postgres.as_ref().map(|it| it.url("postgres").parse().unwrap());
            config.store.acquire_timeout = "30s".parse().unwrap();
            config.store.statement_timeout = "30s".parse().unwrap();
            configure(config, &surroundings);
        })
        .await;
        surroundings.sqlite.clone_from(&stage.config.store.path);
        Self { channel: connect(&stage), stage, surroundings }
    }

    /// Stops the control plane, applies `fault`, and starts it again.
    pub(super) async fn restart_with(self, fault: Fault, configure: Configure) -> Self {
        let Self { stage, surroundings, .. } = self;
        let (folder, mut config, key) = stage.stop().await;
        surroundings.apply(fault).await;
        configure(&mut config, &surroundings);
        let stage = Stage::resume(folder, config, key).await;
        Self { channel: connect(&stage), stage, surroundings }
    }

    pub(super) fn observe<'a>(&'a self, job: &'a str) -> Observer<'a> {
        let Stage { plane, key, .. } = &self.stage;
        Observer { plane, channel: self.channel.clone(), key, job }
    }
}

/// Replaces the cluster key, and keeps the current one as the previous key.
pub(super) fn rotate_cluster_key(config: &mut Config, it: &Surroundings) {
    let next = it.write("cluster.key", &"56".repeat(32));
    config.cluster.previous_key_file = Some(std::mem::replace(&mut config.cluster.key_file, next));
}

impl Surroundings {
    pub(super) async fn apply(&self, fault: Fault) {
        match fault {
            Fault::MissingTable(table) => {
                self.execute(&format!("ALTER TABLE {table} RENAME TO hidden")).await;
            }
            Fault::MissingColumn(table, column) => {
                self.execute(&format!("ALTER TABLE {table} RENAME {column} TO hidden")).await;
            }
            Fault::RejectedWrite(write) => {
                let abort = "SELECT RAISE(ABORT, 'the write is rejected')";
                self.execute(&format!("CREATE TRIGGER fault BEFORE {write} BEGIN {abort}; END"))
                    .await;
            }
            Fault::DamagedFile(name, _) => {
                self.write(&format!("{name}.damaged"), "damaged");
                self.link(name, "damaged");
            }
        }
    }

    pub(super) async fn repair(&self, fault: Fault) {
        match fault {
            Fault::MissingTable(table) => {
                self.execute(&format!("ALTER TABLE hidden RENAME TO {table}")).await;
            }
            Fault::MissingColumn(table, column) => {
                self.execute(&format!("ALTER TABLE {table} RENAME hidden TO {column}")).await;
            }
            Fault::RejectedWrite(_) => self.execute("DROP TRIGGER fault").await,
            Fault::DamagedFile(name, _) => drop(self.link(name, "intact")),
        }
    }

    pub(super) async fn execute(&self, statement: &str) {
        if let Some(postgres) = &self.postgres {
            postgres.execute("postgres", statement).await.unwrap();
            return;
        }
        let options = SqliteConnectOptions::new().filename(&self.sqlite).busy_timeout(PATIENCE);
        let mut database = SqliteConnection::connect_with(&options).await.unwrap();
        let script = format!("PRAGMA synchronous = OFF; BEGIN IMMEDIATE; {statement}; COMMIT");
        sqlx::raw_sql(AssertSqlSafe(script)).execute(&mut database).await.expect(statement);
        database.close().await.unwrap();
    }

    fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.folder.path().join(name)
    }

    fn write(&self, name: &str, text: &str) -> PathBuf {
        let path = self.path(name);
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        path
    }

    /// Writes a file that [`Fault::DamagedFile`] can replace.
    fn write_linked(&self, name: &str, text: &str) -> PathBuf {
        self.write(&format!("{name}.intact"), text);
        self.link(name, "intact")
    }

    /// Points the link `name` to `name.version`. The change is atomic, so a job cannot create the path meanwhile.
    fn link(&self, name: &str, version: &str) -> PathBuf {
        symlink(self.path(format!("{name}.{version}")), self.path("link")).unwrap();
        fs::rename(self.path("link"), self.path(name)).unwrap();
        self.path(name)
    }
}

fn connect(stage: &Stage) -> Channel {
    let Some(certificate) = &stage.config.tls.certificate else { return stage.channel() };
    let certificate = Certificate::from_pem(fs::read(certificate).unwrap());
    let tls = ClientTlsConfig::new().ca_certificate(certificate).domain_name("localhost");
    let endpoint = Channel::from_shared(format!("https://{}", stage.plane.grpc_addr())).unwrap();
    endpoint.tls_config(tls).unwrap().connect_lazy()
}
