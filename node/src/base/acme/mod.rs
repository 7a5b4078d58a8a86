//! A certificate from an authority that speaks ACME (RFC 8555), kept fresh by this node itself.
//!
//! `renewer` is the one task: it orders through [`wcdn_acme`] when an order is due,
//! and keeps what came of it in `store`. Names are proved by HTTP-01: the
//! authority asks the plain port for a token of `challenges`.
//!
//! What holds: a certificate is replaced only by one that was checked; no try begins before the last
//! one is on the disk, so that a node which dies again and again orders no faster than one which fails.

pub mod challenges;
pub mod metrics;
mod renewer;
mod store;

use std::{path::PathBuf, sync::Arc};

use prometheus_client::registry::Registry;
use rustls::RootCertStore;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_daemon::tls::Certificates;

use self::{
    challenges::Challenges,
    renewer::{Renewer, Status},
    store::Store,
};
use crate::{acme::metrics::OrderMetrics, config::Config};

/// What is known of the certificate, for the operator.
#[derive(Debug, Clone)]
pub(crate) struct Watch {
    certificates: Certificates,
    status: Status,
}

/// The file of the certificate and its key, if this node orders them.
pub(crate) fn certificate_file(config: &Config) -> Option<PathBuf> {
    Some(store(config)?.certificate())
}

fn store(config: &Config) -> Option<Store> {
    let (acme, state) = (config.tls.acme.as_ref()?, config.node.state_dir.as_ref()?);
    Some(Store::new(&state.join("acme"), &acme.directory))
}

/// Begins to keep the certificate fresh, until `shutdown`, if this node orders its own. It blocks on
/// the disk.
pub(crate) fn start(
    config: &Config,
    certificates: Option<&Certificates>,
    roots: Option<&Arc<RootCertStore>>,
    challenges: &Challenges,
    registry: &mut Registry,
    (tasks, shutdown): (&TaskTracker, &CancellationToken),
) -> Option<Watch> {
    let (acme, store) = (config.tls.acme.clone()?, store(config)?);
    let certificates = certificates?.clone();
    let orders = OrderMetrics::register(registry);
    let (shown, roots) = (certificates.clone(), roots.cloned());
    let renewer = Renewer::new(acme, store, shown, challenges.clone(), orders, roots);
    let status = renewer.status();
    tasks.spawn(renewer.run(shutdown.clone()));
    Some(Watch { certificates, status })
}

impl Watch {
    /// What an operator who asks for readiness should know; nothing if all is well.
    ///
    /// A node without a certificate is ready all the same: where a balancer asks, it must go on sending
    /// what comes to the plain port, for the authority comes that way, too.
    pub(crate) fn remark(&self) -> Option<String> {
        let failure = self.status.failure();
        match (self.certificates.validity(), failure) {
            (None, None) => Some("no TLS certificate yet; an ACME order is in progress".to_owned()),
            (None, Some(failure)) => Some(format!("no TLS certificate yet: {failure}")),
            (Some(_), Some(failure)) => {
                Some(format!("cannot renew the TLS certificate: {failure}"))
            }
            (Some(_), None) => None,
        }
    }
}
