//! Pebble, the test certificate authority of Let's Encrypt. It validates every challenge.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
};

use serde_json::json;
use tempfile::TempDir;
use tokio::{
    net::TcpStream,
    process::{Child, Command},
};

use crate::{control_plane::quiet_ports, eventually};

/// A Pebble process on loopback ports. It is killed when dropped.
#[derive(Debug)]
pub struct Pebble {
    port: u16,
    home: TempDir,
    _process: Child,
}

impl Pebble {
    /// Starts Pebble. It resolves host names through `dns`, and requests HTTP-01 challenges at `http_port`.
    ///
    /// # Panics
    /// If Pebble is not installed, or does not start.
    pub async fn start(dns: SocketAddr, http_port: u16) -> Self {
        let home = tempfile::tempdir().expect("a temporary directory");
        let (port, management_port) = quiet_ports();
        let server = rcgen::generate_simple_self_signed([Ipv4Addr::LOCALHOST.to_string()])
            .expect("a certificate is generated");
        let config = json!({ "pebble": {
            "listenAddress": format!("127.0.0.1:{port}"),
            "managementListenAddress": format!("127.0.0.1:{management_port}"),
            "certificate": "server.pem", "privateKey": "server.key",
            "httpPort": http_port, "tlsPort": http_port,
        } });
        for (name, content) in [
            ("server.pem", server.cert.pem()),
            ("server.key", server.signing_key.serialize_pem()),
            ("config.json", config.to_string()),
        ] {
            fs::write(home.path().join(name), content).expect("the directory is writable");
        }
        let log = home.path().join("pebble.log");
        wcdn_failure_report::add_log(&log);
        let process = Command::new("pebble")
            .args(["-config", "config.json", "-dnsserver", &dns.to_string()])
            // By default Pebble sleeps, rejects nonces and reuses validations at random.
            .envs([("PEBBLE_VA_NOSLEEP", "1"), ("PEBBLE_WFE_NONCEREJECT", "0")])
            .env("PEBBLE_AUTHZREUSE", "0")
            .current_dir(&home)
            .stdout(fs::File::create(log).expect("the directory is writable"))
            .kill_on_drop(true)
            .spawn()
            .expect("pebble is installed; run `scripts/install fleet`");
        for port in [port, management_port] {
            let is_listening =
                async || TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await.is_ok();
            eventually("Pebble listens", is_listening).await;
        }
        let download = Command::new("curl")
            .args(["-fsS", "--noproxy", "*", "--cacert", "server.pem", "-o", "root.pem"])
            .arg(format!("https://127.0.0.1:{management_port}/roots/0"))
            .current_dir(&home)
            .status();
        assert!(download.await.expect("curl is installed").success());
        Self { port, home, _process: process }
    }

    /// Returns the URL of the ACME directory.
    pub fn directory(&self) -> String {
        format!("https://127.0.0.1:{}/dir", self.port)
    }

    /// Returns the PEM file that verifies the ACME server.
    pub fn ca_file(&self) -> PathBuf {
        self.home.path().join("server.pem")
    }

    /// Returns the PEM file that verifies issued certificates.
    pub fn root_file(&self) -> PathBuf {
        self.home.path().join("root.pem")
    }
}
