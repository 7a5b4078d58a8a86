//! The control plane as a process of its own, which can be killed, and live in another time.

use std::{
    fs::File,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::Stdio,
    time::SystemTime,
};

use http::{Method, StatusCode};
use tokio::process::{Child, Command};
use wcdn_dev::{Cluster, control_plane::ControlPlane};
use wcdn_proto::Span;

use crate::{
    client::Client,
    eventually,
    program::{peak_memory, program},
    signal::Signal,
};

const LOG_FILE: &str = "control-plane.log";

/// Where one of a [`Fleet`](crate::Fleet) keeps and serves everything: the process takes the place of
/// the part of the fleet, and knows what that knew.
#[derive(Debug, Clone)]
pub struct Seat {
    /// Where operators and edges are served.
    pub grpc: SocketAddr,
    /// What calls need.
    pub key: String,
    admin: SocketAddr,
    gossip: SocketAddr,
    http: SocketAddr,
    data: PathBuf,
    /// Says to `faketime` what time it is.
    clock: Option<PathBuf>,
    /// Environment variables that override the defaults.
    variables: Vec<(String, String)>,
}

/// The process. It is killed when dropped.
#[derive(Debug)]
pub struct ControlPlaneProcess {
    child: Child,
}

impl Seat {
    /// The seat of the control plane of a system that keeps everything in `data`.
    pub fn of(control_plane: &ControlPlane, data: &Path) -> Self {
        let (grpc, http, admin, gossip) =
            (control_plane.grpc, control_plane.http, control_plane.admin, control_plane.gossip);
        let (key, data) = (control_plane.key.clone(), data.to_owned());
        Self { grpc, http, admin, gossip, key, data, clock: None, variables: Vec::new() }
    }

    /// Stops the control planes of a cluster. Returns the seat of the first, whose processes get its whole configuration.
    ///
    /// # Panics
    /// If the cluster has no running control plane.
    pub async fn take_over(cluster: &mut Cluster) -> Self {
        let first = cluster.control_plane().expect("the cluster has a control plane");
        let mut seat = Self::of(first, cluster.data_dir());
        let count = cluster.control_planes().count();
        for n in 0..count {
            Box::pin(cluster.stop_control_plane_at(n)).await;
        }
        let mut config = cluster.control_plane_config().expect("the cluster started with it");
        config.limits.drain_delay = Span::secs(0);
        let file = seat.data.join("control-plane.toml");
        let text = toml::to_string(&config).expect("a configuration is valid TOML");
        std::fs::write(&file, text).expect("the data directory is writable");
        seat.set("WCDN_CONFIG", &file.to_string_lossy());
        seat
    }

    /// Returns the base URL of the REST API.
    pub fn api_url(&self) -> String {
        format!("http://{}/api/v1", self.http)
    }

    /// Sums the series of a metric whose labels contain `labels`. An absent metric is 0.
    pub async fn metric(&self, name: &str, labels: &str) -> f64 {
        let url = format!("http://{}/metrics", self.admin);
        crate::fleet::metric(&Client::default().get(&url).await.body, name, labels)
    }

    /// Sets an environment variable for processes that are started from now on.
    pub fn set(&mut self, name: &str, value: &str) {
        self.variables.push((name.to_owned(), value.to_owned()));
    }

    /// The store.
    pub fn store(&self) -> PathBuf {
        self.data.join("control-plane").join("control-plane.db")
    }

    /// Makes the wall clock wrong by so many seconds, also under a process that runs; what runs by
    /// other clocks goes on as before.
    ///
    /// # Panics
    /// When that cannot be written.
    pub fn set_clock(&mut self, ahead_by: i32) {
        let clock = self.data.join("clock");
        // Read while it is written, it would be empty.
        let fresh = self.data.join("clock.fresh");
        std::fs::write(&fresh, format!("{ahead_by:+}\n")).expect("the folder is ours");
        std::fs::rename(fresh, &clock).expect("the folder is ours");
        self.clock = Some(clock);
    }

    /// Starts a process there, and waits until it serves.
    ///
    /// # Panics
    /// When it does not.
    pub async fn start(&self) -> ControlPlaneProcess {
        let ControlPlaneProcess { mut child } = self.spawn();
        let log = self.data.join(LOG_FILE);
        let (client, ready) = (Client::default(), format!("http://{}/readyz", self.admin));
        eventually("the control plane is ready", || {
            let ended = child.try_wait().expect("it can be asked");
            assert!(ended.is_none(), "{}", std::fs::read_to_string(&log).unwrap_or_default());
            let (client, ready) = (&client, &ready);
            async move {
                let answer = client.request(Method::GET, ready).response().await;
                answer.is_ok_and(|answer| answer.status() == StatusCode::OK)
            }
        })
        .await;
        ControlPlaneProcess { child }
    }

    /// Starts a process without waiting until it is ready.
    ///
    /// # Panics
    /// If the program cannot be run.
    pub fn spawn(&self) -> ControlPlaneProcess {
        let path = self.data.join(LOG_FILE);
        wcdn_failure_report::add_log(&path);
        let log = File::options().create(true).append(true).open(&path);
        let log = log.expect("the data directory is writable");
        let child = self.command().stdout(Stdio::null()).stderr(log).spawn();
        ControlPlaneProcess { child: child.expect("the control plane starts") }
    }

    /// Builds a command with this control plane's configuration. Without a subcommand, it runs the server.
    pub fn command(&self) -> Command {
        let home = self.data.join("control-plane");
        let mut command = Command::new(program("wcdn-control-plane"));
        command
            .env("WCDN_LISTEN__GRPC", self.grpc.to_string())
            .env("WCDN_LISTEN__HTTP", self.http.to_string())
            .env("WCDN_LISTEN__ADMIN", self.admin.to_string())
            .env("WCDN_LISTEN__GOSSIP", self.gossip.to_string())
            .env("WCDN_STORE__PATH", self.store())
            .env("WCDN_CLUSTER__KEY_FILE", self.data.join("cluster.key"))
            .env("WCDN_CLUSTER__SIGNING_KEY_FILE", home.join("signing.key"))
            .env("WCDN_ENCRYPTION__MASTER_KEY_FILE", home.join("master.key"))
            .env("WCDN_KEYS__FIXED_KEY_FILE", home.join("api.key"))
            // Tests ask as fast as they can.
            .env("WCDN_LIMITS__KEY_PER_MINUTE", "0")
            // Receivers of webhooks stand on this machine.
            .env("WCDN_OUTGOING__ALLOW_PRIVATE", "true")
            // Nobody in tests asks the public origins.
            .env("WCDN_WALRUS__NETWORK", "local")
            // Nodes that share a machine with whoever compiles may be late.
            .env("WCDN_RECEIPTS__LEASE", "30s")
            .env("WCDN_RECEIPTS__LOST_AFTER", "60s")
            .envs(self.variables.iter().cloned())
            .stdin(Stdio::null())
            .kill_on_drop(true);
        if let Some(clock) = &self.clock {
            // It looks into the file each time, and leaves alone the clocks that timers run by. Its
            // own program would be between us and the process.
            command.env("LD_PRELOAD", libfaketime());
            command.env("FAKETIME_TIMESTAMP_FILE", clock).env("FAKETIME_NO_CACHE", "1");
            command.env("DONT_FAKE_MONOTONIC", "1").env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
        }
        command
    }
}

impl ControlPlaneProcess {
    /// Ends it without a word, as a power cut does.
    ///
    /// # Panics
    /// When it has ended before.
    pub async fn kill(mut self) {
        assert!(self.child.try_wait().expect("it can be asked").is_none(), "it still runs");
        self.child.kill().await.expect("it can be killed");
    }

    /// Shuts the process down gracefully, and waits until it has exited.
    ///
    /// # Panics
    /// If it exits with an error.
    pub async fn stop(mut self) {
        self.signal(Signal::Terminate);
        let status = self.child.wait().await.expect("the process is a child");
        assert!(status.success(), "the control plane exited with {status}");
    }

    /// Sends a signal to the process.
    ///
    /// # Panics
    /// If it has exited.
    pub fn signal(&self, signal: Signal) {
        signal.send(self.pid());
    }

    /// Sends `SIGSTOP`, and waits until every thread has stopped. On a busy host, they keep running for a while.
    ///
    /// # Panics
    /// If the process has exited.
    pub async fn suspend(&self) {
        self.signal(Signal::Stop);
        let threads = format!("/proc/{}/task", self.pid());
        eventually("every thread has stopped", async || {
            let threads = std::fs::read_dir(&threads).expect("the process is running").flatten();
            threads
                .filter_map(|thread| std::fs::read_to_string(thread.path().join("stat")).ok())
                .all(|stat| stat.contains(") T "))
        })
        .await;
    }

    /// Returns the process ID.
    ///
    /// # Panics
    /// If the process has exited.
    pub fn pid(&self) -> u32 {
        self.child.id().expect("the process is running")
    }

    /// The most memory that it ever had. Bytes.
    ///
    /// # Panics
    /// When it has ended.
    pub fn peak_memory(&self) -> u64 {
        peak_memory(self.pid())
    }
}

/// Free ports for gRPC and for the operator, which stay free while a control plane is away.
///
/// # Panics
/// When there are none.
pub fn quiet_ports() -> (u16, u16) {
    let quiet = || wcdn_dev::ports::quiet().expect("some port is free");
    (quiet(), quiet())
}

/// Unix time now. Seconds.
///
/// # Panics
/// Before 1970.
pub fn wall_clock() -> u64 {
    SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("it is later").as_secs()
}

fn libfaketime() -> PathBuf {
    let folders = std::fs::read_dir("/usr/lib").expect("there are libraries").flatten();
    let mut found = folders.map(|folder| folder.path().join("faketime/libfaketimeMT.so.1"));
    found
        .find(|library| library.exists())
        .expect("faketime is installed; scripts/install fleet does it")
}
