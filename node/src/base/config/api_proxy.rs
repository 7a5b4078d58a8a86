//! TLS termination for a control plane on the same host.

use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;

use super::Tls;

/// A TLS port that forwards its connections to a control plane's HTTP port.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ApiProxy {
    /// The public address. The proxy is disabled unless this is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub listen: Option<SocketAddr>,
    /// The control plane's `listen.http`.
    pub upstream: SocketAddr,
    /// The address to connect from, by which the control plane distinguishes the proxy from local clients.
    pub source: IpAddr,
}

impl Default for ApiProxy {
    fn default() -> Self {
        Self {
            listen: None,
            upstream: ([127, 0, 0, 1], 4500).into(),
            source: [127, 0, 0, 2].into(),
        }
    }
}

impl ApiProxy {
    pub(super) fn check(&self, tls: &Tls, problems: &mut Problems) {
        let Self { listen, upstream, source } = self;
        if listen.is_some() && tls.certificate.is_none() && tls.acme.is_none() {
            problems.push("api_proxy.listen", "requires tls.certificate or tls.acme");
        }
        if !upstream.ip().is_loopback() {
            let problem =
                format!("is {upstream}; use a loopback address, because this hop is unencrypted");
            problems.push("api_proxy.upstream", problem);
        }
        if !source.is_loopback() || source.is_ipv4() != upstream.is_ipv4() {
            let problem =
                format!("is {source}; use a loopback address with the IP version of {upstream}");
            problems.push("api_proxy.source", problem);
        }
    }
}
