//! TLS for viewers: the listener's configuration, and the certificates that are read from files.

use std::{io, sync::Arc, time::Duration};

use prometheus_client::registry::Registry;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_daemon::tls::{Certificates, server_config_with_resolver};

use crate::{
    config::Config,
    edge::{Edge, Transport},
    metrics::certificate::register_earliest_expiry,
    secrets::Secrets,
};

/// Interval at which certificate files are checked for changes.
const RELOAD_INTERVAL: Duration = Duration::from_secs(10);

/// The protocols that viewers are offered, in order of preference.
pub(super) const ALPN: [&[u8]; 2] = [b"h2", b"http/1.1"];

/// Returns the transport for the TLS listener, which selects certificates by SNI.
pub(super) fn transport(edge: &Edge, secrets: &Secrets) -> io::Result<Transport> {
    if secrets.certificates.is_none() && secrets.sites_certificates.is_none() {
        tracing::warn!(
            "neither tls.certificate, tls.acme nor tls.sites_certificate is set; TLS works only for custom domains"
        );
    }
    let config = server_config_with_resolver(Arc::clone(&edge.hosting) as _, &ALPN);
    Ok(Transport::Tls(config.map_err(io::Error::other)?.into()))
}

/// Registers the expiry metric and starts reloading certificate files. Returns the certificates that are reloaded, which
/// exclude one that the node orders through ACME.
pub(super) fn watch_certificates(
    config: &Config,
    secrets: &Secrets,
    registry: &mut Registry,
    (tasks, shutdown): (&TaskTracker, &CancellationToken),
) -> Vec<Certificates> {
    let (default, wildcard) = (secrets.certificates.iter(), secrets.sites_certificates.iter());
    register_earliest_expiry(registry, default.clone().chain(wildcard.clone()).cloned().collect());
    let files: Vec<Certificates> =
        default.filter(|_| config.tls.acme.is_none()).chain(wildcard).cloned().collect();
    for certificates in &files {
        tasks.spawn(certificates.clone().keep_fresh(RELOAD_INTERVAL, shutdown.clone()));
    }
    files
}
