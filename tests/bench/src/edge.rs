//! An edge as its users run it, configured for a scenario.

use std::{ffi::OsString, fmt::Write as _, fs, path::Path, process::Command};

use anyhow::ensure;
use tempfile::TempDir;

use crate::{
    process::{Process, free_port, sibling, wait_until},
    target::certificate::Certificate,
    viewer::Viewer,
};

/// A running edge.
#[derive(Debug)]
pub(crate) struct Edge {
    process: Process,
    pub(crate) port: u16,
    /// Open only if the edge has a certificate.
    pub(crate) tls_port: u16,
    admin: u16,
    _home: TempDir,
}

/// What is to run.
#[derive(Debug, Default, Clone)]
pub(crate) struct Setup<'a> {
    /// Ports of its origins.
    pub(crate) origins: Vec<u16>,
    /// Tables of the configuration, beyond those that every scenario has.
    pub(crate) tables: &'a str,
    /// Whether it is pinned to processor 0, with one thread.
    pub(crate) is_pinned: bool,
}

/// What would keep a single client from being many: those who measure are no abuse.
const NO_LIMITS: &str = "[limits]\nmisses_per_client = 0\nmisses_per_second = 0\n\
    max_connections_per_client = 4096\n\
    fills_per_client = 256\ndrain_delay = \"0s\"\n";

impl Edge {
    /// Starts it, and waits until it is ready.
    pub(crate) fn start(setup: &Setup<'_>) -> anyhow::Result<Self> {
        Self::start_under(&[], setup)
    }

    /// The same, by a program with arguments that takes those after them for what it is to run.
    pub(crate) fn start_under(program: &[OsString], setup: &Setup<'_>) -> anyhow::Result<Self> {
        Self::launch(program, setup, None)
    }

    /// Starts an edge that also accepts TLS connections if `certificate` is given.
    pub(crate) fn launch(
        program: &[OsString],
        setup: &Setup<'_>,
        certificate: Option<&Certificate>,
    ) -> anyhow::Result<Self> {
        Self::launch_binary(&sibling("wcdn-node")?, program, setup, certificate)
    }

    /// Like [`Self::launch`], with any build of `wcdn-node`.
    pub(crate) fn launch_binary(
        binary: &Path,
        program: &[OsString],
        setup: &Setup<'_>,
        certificate: Option<&Certificate>,
    ) -> anyhow::Result<Self> {
        let home = tempfile::tempdir()?;
        let (port, tls_port, admin) = (free_port()?, free_port()?, free_port()?);
        let tls = certificate.map_or_else(String::new, |files| {
            let (chain, key) = (files.chain(), files.key());
            format!(
                "tls = \"127.0.0.1:{tls_port}\"\n[tls]\ncertificate = {chain:?}\nkey = {key:?}\n"
            )
        });
        let mut text = format!(
            "[listen]\nedge = \"127.0.0.1:{port}\"\nadmin = \"127.0.0.1:{admin}\"\n\
             {tls}{NO_LIMITS}{}\n",
            setup.tables
        );
        for (n, origin) in setup.origins.iter().enumerate() {
            let name = format!("origin-{}", n + 1);
            write!(text, "[[origin]]\nname = \"{name}\"\nurl = \"http://127.0.0.1:{origin}\"\n")?;
        }
        let config = home.path().join("edge.toml");
        fs::write(&config, text)?;
        // One after the other becomes the next: there is a single process, and it is the edge.
        let mut command = Command::new("env");
        if setup.is_pinned {
            command.args(["taskset", "-c", "0"]);
        }
        command.args(program).arg(binary);
        if setup.is_pinned {
            command.args(["--threads", "1"]);
        }
        command.args(["--log", "error", "--config"]).arg(config);
        let mut process = Process::start(&mut command)?;
        let mut has_ended = false;
        wait_until("the edge is ready", || {
            has_ended = process.has_ended();
            has_ended || Viewer::text(admin, "/readyz").is_ok()
        })?;
        ensure!(!has_ended, "{command:?} exited before it was ready");
        Ok(Self { process, port, tls_port, admin, _home: home })
    }

    /// Stops the edge with `SIGKILL`.
    pub(crate) fn kill(mut self) -> anyhow::Result<()> {
        self.process.kill()
    }

    pub(crate) fn process(&self) -> &Process {
        &self.process
    }

    /// The sum of all lines of a metric whose labels contain `labels`.
    pub(crate) fn metric(&self, name: &str, labels: &str) -> anyhow::Result<f64> {
        let text = Viewer::text(self.admin, "/metrics")?;
        let lines = text
            .lines()
            .filter(|line| line.split(['{', ' ']).next() == Some(name) && line.contains(labels));
        Ok(lines.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum())
    }
}
