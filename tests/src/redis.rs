//! Real Redis servers and clusters, and what may befall them.

use std::path::PathBuf;

use bytes::Bytes;
use redis::{Cmd, FromRedisValue, aio::MultiplexedConnection};
use tempfile::TempDir;
use wcdn_dev::{
    Topology,
    redis::{RedisAddress, RedisServer, write_cluster_key},
};
use wcdn_proto::{BlobId, Span};

pub use cluster::RedisCluster;
pub use pair::RedisPair;

use crate::signal::Signal;

mod cluster;
mod pair;

/// One server, and a cluster key to go with it.
#[derive(Debug)]
pub struct Redis {
    server: Option<RedisServer>,
    home: TempDir,
    options: Vec<String>,
}

/// What a server held at one time.
#[derive(Debug)]
pub struct Copy(Vec<(Vec<u8>, Vec<u8>)>);

impl Redis {
    /// Starts an empty server.
    pub async fn start() -> Self {
        Self::with(&[]).await
    }

    /// Starts an empty server with these options.
    ///
    /// # Panics
    /// When it does not start.
    pub async fn with(options: &[&str]) -> Self {
        let home = tempfile::tempdir().expect("a temporary folder");
        write_cluster_key(&home.path().join("cluster.key")).expect("a key");
        let options = options.iter().map(|&option| option.to_owned()).collect();
        let mut redis = Self { server: None, home, options };
        redis.restart().await;
        redis
    }

    /// Starts it again: empty, at the same address.
    ///
    /// # Panics
    /// When it does not start.
    pub async fn restart(&mut self) {
        self.kill();
        let options: Vec<&str> = self.options.iter().map(String::as_str).collect();
        let address = RedisAddress::Socket(self.socket());
        let server = RedisServer::start(address, self.home.path(), &options).await;
        self.server = Some(server.expect("redis-server starts"));
    }

    /// Kills it.
    pub fn kill(&mut self) {
        self.server = None;
        // A socket left behind would refuse connections, as the port of a dead server does.
    }

    /// Hangs or wakes it.
    ///
    /// # Panics
    /// When it does not run.
    pub fn signal(&self, signal: Signal) {
        signal.send(self.server.as_ref().expect("it runs").pid());
    }

    /// Makes every edge of a system use it, with a deadline that a busy machine does not miss.
    pub fn serve(&self, topology: &mut Topology) {
        topology.edge.redis.timeout = Span::secs(2);
        topology.edge.redis.urls = vec![self.url()];
        topology.edge.cluster.key_file = Some(self.key());
    }

    /// The file with the key of the cluster that uses it.
    pub fn key(&self) -> PathBuf {
        self.home.path().join("cluster.key")
    }

    /// Asks it something.
    ///
    /// # Panics
    /// When it does not answer.
    pub async fn ask<T: FromRedisValue>(&self, command: &Cmd) -> T {
        let mut connection = self.connect().await;
        command.query_async(&mut connection).await.expect("redis answers")
    }

    /// What an edge is told to connect to.
    pub fn url(&self) -> String {
        format!("redis+unix://{}", self.socket().display())
    }

    async fn connect(&self) -> MultiplexedConnection {
        let client = redis::Client::open(self.url()).expect("a URL");
        let timeout = Some(std::time::Duration::from_secs(30));
        let config = redis::AsyncConnectionConfig::new()
            .set_connection_timeout(timeout)
            .set_response_timeout(timeout);
        client.get_multiplexed_async_connection_with_config(&config).await.expect("redis accepts")
    }

    /// Whether it has the record of a blob.
    pub async fn has(&self, id: &BlobId) -> bool {
        self.ask(redis::cmd("EXISTS").arg(record_key(id))).await
    }

    /// The epoch and the seq that were known when the fetch of this blob began, by its record; none if
    /// it has no record.
    ///
    /// # Panics
    /// When what it has is none.
    pub async fn token(&self, id: &BlobId) -> Option<(u64, u64)> {
        let record = self.get(&record_key(id)).await?;
        // After a version, a level and the length, as the documentation of the format says.
        let number = |at: usize| record[at..at + 8].try_into().map(u64::from_le_bytes);
        Some((number(10).expect("8 bytes"), number(18).expect("8 bytes")))
    }

    /// Bytes it holds at a key.
    pub async fn get(&self, key: &str) -> Option<Bytes> {
        self.ask(redis::cmd("GET").arg(key)).await
    }

    /// Puts bytes at a key.
    pub async fn set(&self, key: &str, value: &[u8]) {
        self.ask::<()>(redis::cmd("SET").arg(key).arg(value)).await;
    }

    /// All that it holds now, to be put back later.
    pub async fn copy(&self) -> Copy {
        let keys: Vec<Vec<u8>> = self.ask(redis::cmd("KEYS").arg("*")).await;
        let mut values = Vec::new();
        for key in keys {
            let value: Vec<u8> = self.ask(redis::cmd("DUMP").arg(&key)).await;
            values.push((key, value));
        }
        Copy(values)
    }

    /// Makes it hold again what it held once, as a replica does that is promoted though it lags, and a
    /// server that reads an old file.
    pub async fn put_back(&self, Copy(values): &Copy) {
        for (key, value) in values {
            let mut restore = redis::cmd("RESTORE");
            restore.arg(key).arg(0).arg(value).arg("REPLACE");
            self.ask::<()>(&restore).await;
        }
    }

    fn socket(&self) -> PathBuf {
        self.home.path().join("redis.sock")
    }
}

/// Where the record of a blob stands, as the documentation of the format says.
pub fn record_key(id: &BlobId) -> String {
    format!("wcdn:{{0:{id}}}:w")
}

/// Where a slice of its body stands.
pub fn slice_key(id: &BlobId, slice: usize) -> String {
    format!("wcdn:{{0:{id}}}:w:{slice}")
}
