//! Who takes part, and how each is started.

pub(crate) mod certificate;
mod config;
pub(crate) mod disk_cache;
mod traffic_server;

use std::{
    ffi::OsString,
    fs,
    io::{Read, Write},
    net::TcpStream,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use anyhow::{Context, ensure};
use clap::ValueEnum;
use serde::Serialize;
use tempfile::TempDir;

use crate::{
    body::Body,
    process::{Process, free_port, program, sibling, wait_until_it_listens},
    target::certificate::Certificate,
};

/// Directives that keep nginx's temporary files under its prefix. A build's default folders may be elsewhere.
pub(crate) const NGINX_TEMP_PATHS: &str = "client_body_temp_path tmp; proxy_temp_path tmp; \
    fastcgi_temp_path tmp; scgi_temp_path tmp; uwsgi_temp_path tmp;";

/// A cache, or what stands in for one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, ValueEnum)]
pub(crate) enum Target {
    Edge,
    Nginx,
    Varnish,
    Haproxy,
    /// HAProxy with 64 KiB buffers: slower for small bodies, faster for large ones.
    Haproxy64k,
    /// Apache Traffic Server.
    TrafficServer,
    /// A bare hyper server that sends fixed bodies, as a baseline.
    Ceiling,
}

/// By which protocol a target is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Door {
    /// HTTP/1.1 without TLS.
    Plain,
    /// HTTP/2 without TLS, with prior knowledge.
    Http2,
    /// HTTP/1.1 over TLS 1.3.
    Tls,
    /// HTTP/2 over TLS 1.3.
    Http2Tls,
}

impl Door {
    pub(crate) const fn is_http2(self) -> bool {
        matches!(self, Self::Http2 | Self::Http2Tls)
    }
}

/// Where a target listens. Some know HTTP/2 by its first bytes, so that two of these are one.
#[derive(Debug, Clone, Copy)]
struct Ports {
    plain: u16,
    http2: u16,
    tls: u16,
    admin: u16,
}

/// What a target has to be told before it can start.
#[derive(Debug)]
pub(crate) struct Surroundings<'a> {
    /// The port of the origin behind it.
    pub(crate) origin: u16,
    /// The sizes of bodies that there are.
    pub(crate) sizes: &'a [usize],
    pub(crate) certificate: &'a Certificate,
}

/// A target that runs, and stops when it is dropped.
#[derive(Debug)]
pub(crate) struct Running {
    process: Process,
    ports: Ports,
    target: Target,
    _home: TempDir,
}

impl Target {
    pub(crate) const ALL: [Self; 7] = [
        Self::Edge,
        Self::Nginx,
        Self::Varnish,
        Self::Haproxy,
        Self::Haproxy64k,
        Self::TrafficServer,
        Self::Ceiling,
    ];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Edge => "wcdn edge",
            Self::Nginx => "nginx",
            Self::Varnish => "Varnish",
            Self::Haproxy => "HAProxy",
            Self::Haproxy64k => "HAProxy 64k",
            Self::TrafficServer => "Traffic Server",
            Self::Ceiling => "bare hyper",
        }
    }

    /// Whether it is another cache, to be compared with.
    pub(crate) const fn is_peer(self) -> bool {
        !matches!(self, Self::Edge | Self::Ceiling)
    }

    /// Where it has the body.
    pub(crate) fn path(self, body: &Body) -> String {
        match self {
            Self::Edge => format!("/cdn/{}", body.id),
            Self::Ceiling => format!("/{}", body.bytes.len()),
            _ => format!("/v1/blobs/{}", body.id),
        }
    }

    /// Starts it on processor 0 with one worker.
    pub(crate) fn start(self, around: &Surroundings<'_>) -> anyhow::Result<Running> {
        // Caches that keep files keep them in memory here, as they would have them cached.
        let shm = Path::new("/dev/shm");
        let home = if shm.is_dir() { tempfile::tempdir_in(shm)? } else { tempfile::tempdir()? };
        self.start_in(home, &[], around)
    }

    /// Starts it with its files in `home`, under a `wrapper` command such as valgrind, if that is not empty.
    pub(crate) fn start_in(
        self,
        home: TempDir,
        wrapper: &[OsString],
        around: &Surroundings<'_>,
    ) -> anyhow::Result<Running> {
        let ports = self.ports()?;
        let mut command = Command::new("taskset");
        command.args(["-c", "0"]).args(wrapper);
        self.say(&mut command, home.path(), ports, around)?;
        if self == Self::Nginx && !wrapper.is_empty() {
            // The wrapped process must be the one that serves requests.
            command.args(["-g", "master_process off;"]);
        }
        let process = Process::start(&mut command)?;
        let running = Running { process, ports, target: self, _home: home };
        wait_until_it_listens(ports.plain, self.name())?;
        Ok(running)
    }

    fn ports(self) -> anyhow::Result<Ports> {
        let plain = free_port()?;
        let knows_http2_by_its_beginning =
            matches!(self, Self::Edge | Self::Varnish | Self::Ceiling);
        let http2 = if knows_http2_by_its_beginning { plain } else { free_port()? };
        Ok(Ports { plain, http2, tls: free_port()?, admin: free_port()? })
    }

    /// Writes its configuration, and says in the command what it is called with.
    fn say(
        self,
        command: &mut Command,
        home: &Path,
        ports: Ports,
        around: &Surroundings<'_>,
    ) -> anyhow::Result<()> {
        let file = |name: &str, text: String| -> anyhow::Result<PathBuf> {
            let path = home.join(name);
            fs::write(&path, text)?;
            Ok(path)
        };
        match self {
            Self::Edge => {
                let config = file("edge.toml", config::edge(ports, around))?;
                command.arg(sibling("wcdn-node")?).args(["--threads", "1", "--log", "warn"]);
                command.arg("--config").arg(config);
            }
            Self::Nginx => {
                ensure!(
                    !is_nginx_a_debug_build(),
                    "{} was built with --with-debug; run `scripts/install bench` for a release build",
                    program("nginx")?.display()
                );
                let config = file("nginx.conf", config::nginx(home, ports, around))?;
                command.arg(program("nginx")?).arg("-p").arg(home).arg("-c").arg(config);
            }
            Self::Varnish => {
                let config = file("varnish.vcl", config::varnish(around))?;
                command.arg(program("varnishd")?).args(config::VARNISH).arg("-n").arg(home);
                // After misses, the worker may not exit until this timeout, a minute by default.
                command.args(["-p", "cli_timeout=5"]);
                command.args(["-a", &format!("127.0.0.1:{}", ports.plain), "-f"]).arg(config);
            }
            Self::Haproxy | Self::Haproxy64k => {
                let buffer = if self == Self::Haproxy { 16_384 } else { 65_536 };
                let config = file("haproxy.cfg", config::haproxy(ports, around, buffer))?;
                command.arg(program("haproxy")?).args(["-db", "-f"]).arg(config);
            }
            Self::TrafficServer => traffic_server::say(command, home, ports, around)?,
            Self::Ceiling => {
                command.arg(std::env::current_exe()?).arg("ceiling").arg(ports.plain.to_string());
                command.args(around.sizes.iter().map(usize::to_string));
            }
        }
        Ok(())
    }
}

/// Returns the name and version of every peer, in one line.
pub(crate) fn peer_versions() -> String {
    let peers = [
        (Target::Nginx.name(), "nginx", "-v"),
        (Target::Haproxy.name(), "haproxy", "-v"),
        (Target::Varnish.name(), "varnishd", "-V"),
        (Target::TrafficServer.name(), "traffic_server", "-V"),
        ("Caddy", "caddy", "version"),
    ];
    let mut versions = peers.map(|(name, file, flag)| format!("{name} {}", version_of(file, flag)));
    if is_nginx_a_debug_build() {
        versions[0] += " (debug build)";
    }
    versions.join(", ")
}

/// Detects Debian's and conda-forge's builds, whose debug checks cost CPU time even while debug logging is off.
fn is_nginx_a_debug_build() -> bool {
    output_of("nginx", "-V").is_some_and(|text| text.contains("--with-debug"))
}

fn version_of(name: &str, flag: &str) -> String {
    output_of(name, flag).map_or_else(|| "missing".to_owned(), |text| version_in(&text))
}

fn output_of(name: &str, flag: &str) -> Option<String> {
    let output = Command::new(program(name).ok()?).arg(flag).output().ok()?;
    Some(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

/// The first word with numbers and points in it, without what a distribution adds.
fn version_in(text: &str) -> String {
    let is_version = |word: &&str| word.contains('.') && word.contains(char::is_numeric);
    let Some(word) = text.split_whitespace().find(is_version) else { return "unknown".to_owned() };
    let word = word.trim_start_matches(|c: char| !c.is_numeric());
    word.split(['-', '+']).next().unwrap_or(word).to_owned()
}

impl Running {
    pub(crate) fn target(&self) -> Target {
        self.target
    }

    /// The process whose time counts, with its children.
    pub(crate) fn pid(&self) -> u32 {
        self.process.pid()
    }

    pub(crate) fn url(&self, door: Door, body: &Body) -> String {
        self.base_url(door) + &self.target.path(body)
    }

    /// Returns the scheme, host and port.
    pub(crate) fn base_url(&self, door: Door) -> String {
        let (scheme, port) = match door {
            Door::Plain => ("http", self.ports.plain),
            Door::Http2 => ("http", self.ports.http2),
            Door::Tls | Door::Http2Tls => ("https", self.ports.tls),
        };
        format!("{scheme}://127.0.0.1:{port}")
    }

    /// Fetches the body twice and sees that it is right: from here on it is cached.
    pub(crate) fn warm(&self, body: &Body) -> anyhow::Result<()> {
        for _ in 0..2 {
            let got = get(self.ports.plain, &self.target.path(body))?;
            ensure!(got == body.bytes, "{} returned the wrong content", self.target.name());
        }
        Ok(())
    }
}

/// The origin, on the client's processor.
pub(crate) fn start_origin(sizes: &[usize]) -> anyhow::Result<Running> {
    let port = free_port()?;
    let mut command = Command::new("taskset");
    command.args(["-c", "1"]).arg(std::env::current_exe()?).arg("origin").arg(port.to_string());
    command.args(sizes.iter().map(usize::to_string));
    let process = Process::start(&mut command)?;
    wait_until_it_listens(port, "the origin")?;
    let ports = Ports { plain: port, http2: port, tls: port, admin: port };
    Ok(Running { process, ports, target: Target::Ceiling, _home: tempfile::tempdir()? })
}

impl Running {
    pub(crate) fn port(&self) -> u16 {
        self.ports.plain
    }

    pub(crate) fn tls_port(&self) -> u16 {
        self.ports.tls
    }

    /// How often the origin was asked.
    pub(crate) fn fetches(&self) -> anyhow::Result<u64> {
        Ok(std::str::from_utf8(&get(self.ports.plain, "/_stats")?)?.parse()?)
    }
}

/// A request without a library, so that nothing is hidden: status 200, and the bytes.
fn get(port: u16, path: &str) -> anyhow::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(Duration::from_secs(20)))?;
    write!(stream, "GET {path} HTTP/1.1\r\nhost: bench\r\nconnection: close\r\n\r\n")?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer)?;
    let end = answer
        .windows(4)
        .position(|four| four == b"\r\n\r\n")
        .context("the response headers are incomplete")?;
    ensure!(answer.starts_with(b"HTTP/1.1 200"), "{}", String::from_utf8_lossy(&answer[..end]));
    Ok(answer.split_off(end + 4))
}

#[cfg(test)]
mod tests {
    use super::version_in;

    #[test]
    fn versions_are_found_in_what_programs_say() {
        assert_eq!(version_in("nginx version: nginx/1.22.1\n"), "1.22.1");
        assert_eq!(version_in("varnishd (varnish-7.1.1 revision 7cee1c58)"), "7.1.1");
        assert_eq!(version_in("HAProxy version 2.6.12-1+deb12u4 2025/01/01 - https://x"), "2.6.12");
        assert_eq!(version_in("vinyld (vinyl-cache-9.0.1 revision 423648c4)"), "9.0.1");
        assert_eq!(version_in("nothing"), "unknown");
    }
}
