//! A Redis Cluster of real servers, with failover and resharding.

use std::{
    path::Path,
    process::{Command, Output},
    time::Duration,
};

use tempfile::TempDir;
use wcdn_dev::{
    Topology, ports,
    redis::{RedisAddress, RedisServer, write_cluster_key},
};

use crate::eventually;

const MASTERS: usize = 3;
const SLOTS: usize = 16_384;

/// Node timeout until a test kills a node. With a short one, a busy host abandons handshakes and starts failovers.
const STABLE_NODE_TIMEOUT_MS: u32 = 30_000;
const FAILOVER_NODE_TIMEOUT_MS: u32 = 1_500;
const RESHARD_TIMEOUT: Duration = Duration::from_secs(120);

/// Six servers: three masters, each with a replica.
#[derive(Debug)]
pub struct RedisCluster {
    nodes: Vec<Node>,
    home: TempDir,
}

#[derive(Debug)]
struct Node {
    /// `None` after the node was killed.
    server: Option<RedisServer>,
    port: u16,
    bus_port: u16,
}

impl RedisCluster {
    /// Starts the cluster, and waits until every node knows all slots and replicas, and every replica is in sync.
    ///
    /// # Panics
    /// If a step fails.
    pub async fn start() -> Self {
        let home = tempfile::tempdir().expect("a temporary folder");
        write_cluster_key(&home.path().join("cluster.key")).expect("a key");
        // `redis-cli --cluster create` is not used, because it ignores a replica that fails to attach.
        let mut nodes: Vec<Node> = Vec::new();
        for n in 0..2 * MASTERS {
            let node = Node::start(home.path()).await;
            node.run(&format!("cluster set-config-epoch {}", n + 1));
            if n < MASTERS {
                let first = n * SLOTS / MASTERS;
                let last = (n + 1) * SLOTS / MASTERS - 1;
                node.run(&format!("cluster addslotsrange {first} {last}"));
            }
            for peer in &nodes {
                node.run(&format!("cluster meet 127.0.0.1 {} {}", peer.port, peer.bus_port));
            }
            nodes.push(node);
        }
        let (masters, replicas) = nodes.split_at(MASTERS);
        for (master, replica) in masters.iter().zip(replicas) {
            replica.replicate(master).await;
        }
        for node in &nodes {
            eventually("the cluster serves", || async { node.is_ready() }).await;
        }
        Self { nodes, home }
    }

    /// Configures every edge to use the cluster.
    pub fn serve(&self, topology: &mut Topology) {
        let url = |node: &Node| format!("redis://127.0.0.1:{}", node.port);
        topology.edge.redis.urls = self.nodes.iter().map(url).collect();
        topology.edge.redis.cluster = true;
        topology.edge.cluster.key_file = Some(self.home.path().join("cluster.key"));
    }

    /// Returns the indexes of the running masters.
    pub fn masters(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|n| self.nodes[*n].is_master()).collect()
    }

    /// Kills node `n`, and shortens the node timeout so that the others detect it quickly.
    pub fn kill(&mut self, n: usize) {
        for node in self.nodes.iter().filter(|node| node.server.is_some()) {
            node.run(&format!("config set cluster-node-timeout {FAILOVER_NODE_TIMEOUT_MS}"));
        }
        self.nodes[n].server = None;
    }

    /// Moves `slots` hash slots and their keys between two masters.
    ///
    /// # Panics
    /// If `redis-cli` fails or times out.
    pub async fn reshard(&self, from: usize, to: usize, slots: usize) {
        let source = &self.nodes[from];
        let mut command = tokio::process::Command::new("redis-cli");
        command.args(["--cluster", "reshard", &format!("127.0.0.1:{}", source.port)]);
        command.args(["--cluster-from", &source.id(), "--cluster-to", &self.nodes[to].id()]);
        command.args(["--cluster-slots", &slots.to_string(), "--cluster-yes"]).kill_on_drop(true);
        let output = tokio::time::timeout(RESHARD_TIMEOUT, command.output()).await;
        let output = output.expect("resharding ends before the timeout");
        checked_stdout("--cluster reshard", &output.expect("redis-cli runs"));
    }
}

impl Node {
    async fn start(home: &Path) -> Self {
        // The kernel could assign a released ephemeral port to another test before Redis binds it.
        let port = ports::quiet().expect("a free port");
        let bus_port = ports::quiet().expect("a free port");
        let options = format!(
            "--cluster-enabled yes --cluster-port {bus_port} \
             --cluster-node-timeout {STABLE_NODE_TIMEOUT_MS} --repl-diskless-sync-delay 0"
        );
        let options: Vec<&str> = options.split(' ').collect();
        let dir = home.join(port.to_string());
        let server = RedisServer::start(RedisAddress::Port(port), &dir, &options).await;
        Self { server: Some(server.expect("redis-server starts")), port, bus_port }
    }

    /// Makes this node a replica, and waits for its first sync. Redis rejects `CLUSTER` commands while it loads the data.
    async fn replicate(&self, master: &Self) {
        let id = master.id();
        let is_master = |line: &str| line.starts_with(&id) && line.contains("master");
        eventually("the replica knows its master", || async {
            self.run("cluster nodes").lines().any(is_master)
        })
        .await;
        self.run(&format!("cluster replicate {id}"));
        eventually("the replica is in sync", || async {
            self.run("info replication").contains("master_link_status:up")
        })
        .await;
    }

    fn is_ready(&self) -> bool {
        // A master votes only for a node that it knows as a replica.
        self.run("cluster info").contains("cluster_state:ok")
            && self.run("cluster nodes").matches("slave").count() == MASTERS
    }

    fn is_master(&self) -> bool {
        self.server.is_some() && self.run("info replication").contains("role:master")
    }

    fn id(&self) -> String {
        self.run("cluster myid").trim().to_owned()
    }

    /// Runs a command and returns its reply. Panics on an error reply.
    fn run(&self, command: &str) -> String {
        let arguments = format!("-e -p {} {command}", self.port);
        let output = Command::new("redis-cli").args(arguments.split(' ')).output();
        checked_stdout(&arguments, &output.expect("redis-cli runs"))
    }
}

/// Returns the standard output of `redis-cli`. Panics with both streams if it failed, because it prints errors to either.
fn checked_stdout(arguments: &str, output: &Output) -> String {
    let stdout = String::from_utf8_lossy(&output.stdout);
    let stderr = String::from_utf8_lossy(&output.stderr);
    let status = output.status;
    assert!(status.success(), "redis-cli {arguments} failed ({status}):\n{stdout}{stderr}");
    stdout.into_owned()
}
