//! Selects the TCP congestion control algorithm of listeners, and of the connections that they accept.

use std::{io, str::FromStr};

use rustix::io::Errno;
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;

const BBR: &str = "bbr";

/// The setting that keeps the host's default algorithm.
const SYSTEM: &str = "system";

/// The kernel truncates longer names (`TCP_CA_NAME_MAX`).
const MAX_NAME_LENGTH: usize = 15;

/// The value of `listen.congestion_control`: the name of a kernel algorithm, or `system`. The default is BBR.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct CongestionControl(String);

/// A value that cannot be the name of an algorithm.
#[derive(Debug, thiserror::Error)]
#[error(
    "{0:?} is not a congestion control algorithm; use a lowercase name such as \"bbr\" or \
     \"cubic\", or \"system\" for the host's default"
)]
pub struct InvalidAlgorithm(String);

/// The result of [`CongestionControl::apply`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Selection {
    /// The algorithm that the listeners use. `None` if the operating system does not report it.
    pub active: Option<String>,
    /// Present if the kernel rejected the configured algorithm.
    pub rejection: Option<Rejection>,
}

/// The reason that the kernel rejected an algorithm, in words for the log and `wcdn doctor`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rejection {
    /// The cause, such as "bbr is not available in this host's kernel".
    pub cause: String,
    /// The steps that fix the problem.
    pub next_step: String,
}

impl CongestionControl {
    /// Returns the setting that keeps the host's default algorithm.
    pub fn system() -> Self {
        Self(SYSTEM.to_owned())
    }

    /// Sets the algorithm on each listener. If the kernel rejects it, logs one warning and keeps the host's default.
    ///
    /// New connections inherit the algorithm, unless their route sets another with `congctl`.
    pub fn apply<'a>(&self, listeners: impl IntoIterator<Item = &'a TcpListener>) -> Selection {
        let listeners: Vec<_> = listeners.into_iter().collect();
        let result = match self.0.as_str() {
            SYSTEM => Ok(()),
            name => listeners.iter().try_for_each(|listener| set_algorithm(listener, name)),
        };
        let active = listeners.first().and_then(|listener| algorithm(listener));
        let rejection = result.err().map(|error| Rejection::new(&self.0, error));
        if let Some(Rejection { cause, next_step }) = &rejection {
            tracing::warn!(
                cause,
                active,
                next_step,
                "cannot select the TCP congestion control algorithm; using the host's default"
            );
        }
        Selection { active, rejection }
    }
}

impl Default for CongestionControl {
    fn default() -> Self {
        Self(BBR.to_owned())
    }
}

impl FromStr for CongestionControl {
    type Err = InvalidAlgorithm;

    fn from_str(name: &str) -> Result<Self, InvalidAlgorithm> {
        Self::try_from(name.to_owned())
    }
}

impl TryFrom<String> for CongestionControl {
    type Error = InvalidAlgorithm;

    fn try_from(name: String) -> Result<Self, InvalidAlgorithm> {
        let is_valid = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-' | b'.');
        if (1..=MAX_NAME_LENGTH).contains(&name.len()) && name.bytes().all(is_valid) {
            Ok(Self(name))
        } else {
            Err(InvalidAlgorithm(name))
        }
    }
}

impl Rejection {
    fn new(name: &str, error: Errno) -> Self {
        let allow = format!("{name} to the sysctl net.ipv4.tcp_allowed_congestion_control");
        let (cause, fix) = match error {
            // The kernel loads a missing module only for a process with CAP_NET_ADMIN.
            Errno::NOENT => (
                format!("{name} is not available in this host's kernel"),
                format!("On the host, run `modprobe tcp_{name}` and add {allow}"),
            ),
            Errno::PERM => (
                format!("{name} is not allowed to unprivileged processes on this host"),
                format!("On the host, add {allow}"),
            ),
            error => (
                format!("cannot select {name}: {}", io::Error::from(error)),
                "Use a Linux host that allows the socket option TCP_CONGESTION".to_owned(),
            ),
        };
        let next_step = format!(
            "{fix}, then restart the process; see docs/production/mainnet.md#enable-bbr. \
             To keep the host's default, set listen.congestion_control = \"{SYSTEM}\"."
        );
        Self { cause, next_step }
    }
}

#[cfg(target_os = "linux")]
fn set_algorithm(listener: &TcpListener, name: &str) -> Result<(), Errno> {
    rustix::net::sockopt::set_tcp_congestion(listener, name)
}

#[cfg(target_os = "linux")]
fn algorithm(listener: &TcpListener) -> Option<String> {
    rustix::net::sockopt::tcp_congestion(listener).ok()
}

#[cfg(not(target_os = "linux"))]
fn set_algorithm(_: &TcpListener, _: &str) -> Result<(), Errno> {
    Err(Errno::NOPROTOOPT)
}

#[cfg(not(target_os = "linux"))]
fn algorithm(_: &TcpListener) -> Option<String> {
    None
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::net::{Ipv4Addr, SocketAddr};

    use rustix::{
        net::sockopt::tcp_congestion,
        thread::{CapabilitySet, capabilities, set_capabilities},
    };
    use tokio::net::TcpStream;

    use super::*;
    use crate::listen;

    fn any_port() -> SocketAddr {
        (Ipv4Addr::LOCALHOST, 0).into()
    }

    fn setting(name: &str) -> CongestionControl {
        name.parse().unwrap()
    }

    fn sysctl(name: &str) -> Vec<String> {
        let text = std::fs::read_to_string(format!("/proc/sys/net/ipv4/{name}")).unwrap();
        text.split_whitespace().map(str::to_owned).collect()
    }

    /// Connects to the listener, and returns the algorithm of the accepted connection.
    async fn accepted_algorithm(listener: &TcpListener) -> String {
        let _client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (connection, _) = listener.accept().await.unwrap();
        tcp_congestion(connection).unwrap()
    }

    #[tokio::test]
    async fn connections_use_an_allowed_algorithm_and_otherwise_the_default() {
        // Capabilities belong to a thread, so this does not affect other tests.
        let mut sets = capabilities(None).unwrap();
        sets.effective.remove(CapabilitySet::NET_ADMIN);
        set_capabilities(None, sets).unwrap();

        let default = sysctl("tcp_congestion_control").remove(0);
        let allowed = sysctl("tcp_allowed_congestion_control");
        let available = sysctl("tcp_available_congestion_control");
        for name in available.iter().map(String::as_str).chain(["missing", SYSTEM]) {
            let (expected, cause) = match name {
                SYSTEM => (default.as_str(), None),
                "missing" => (default.as_str(), Some("is not available in this host's kernel")),
                _ if name == default || allowed.iter().any(|it| it == name) => (name, None),
                _ => (&*default, Some("is not allowed to unprivileged processes on this host")),
            };
            let listeners = [(); 2].map(|()| listen::bind(any_port(), false).unwrap());
            let Selection { active, rejection } = setting(name).apply(&listeners);
            assert_eq!(active.as_deref(), Some(expected), "{name}");
            assert_eq!(rejection.map(|it| it.cause), cause.map(|it| format!("{name} {it}")));
            for listener in &listeners {
                assert_eq!(accepted_algorithm(listener).await, expected, "{name}");
            }
        }
    }

    #[tokio::test]
    async fn a_listener_that_takes_over_a_port_keeps_its_own_algorithm() {
        let old = listen::bind(any_port(), true).unwrap();
        let new = listen::bind(old.local_addr().unwrap(), true).unwrap();
        setting("reno").apply([&new]);
        drop(old);
        assert_eq!(accepted_algorithm(&new).await, "reno");
    }

    #[test]
    fn only_a_missing_algorithm_needs_its_module_loaded() {
        for (error, needs_module) in [(Errno::NOENT, true), (Errno::PERM, false)] {
            let step = Rejection::new(BBR, error).next_step;
            assert_eq!(step.contains("modprobe tcp_bbr"), needs_module, "{step}");
            assert!(step.contains("tcp_allowed_congestion_control"), "{step}");
        }
    }

    #[test]
    fn a_name_that_the_kernel_cannot_have_is_invalid() {
        for name in ["", "BBR", "bbr cubic", "bbr\0", "sixteen_letters_"] {
            assert!(name.parse::<CongestionControl>().is_err(), "{name:?}");
        }
    }
}
