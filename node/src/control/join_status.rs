//! Why this edge has no control-plane session, for the log and for `/readyz/control-plane`.

use std::{
    collections::{BTreeMap, BTreeSet},
    error::Error,
    sync::Arc,
};

use parking_lot::Mutex;
use wcdn_daemon::with_causes;

use super::endpoint::Route;

/// The state of each control-plane address. Clones share it.
#[derive(Debug, Clone, Default)]
pub(crate) struct JoinStatus(Arc<Mutex<BTreeMap<Target, State>>>);

#[derive(Debug)]
enum State {
    Connected,
    /// The latest failure and its next step.
    Failed(String),
}

/// An endpoint's URL and one of its addresses. The DNS lookup has no address.
type Target = (String, Option<Route>);

/// Reports the failures of one target. Dropping it removes the target from the status.
#[derive(Debug)]
pub(super) struct FailureReporter {
    status: JoinStatus,
    target: Target,
    /// Next steps logged since the last success. Retries log each kind of failure once.
    logged: BTreeSet<&'static str>,
}

/// Next steps by lowercase fragments of the error; the first match wins. The gRPC stack turns TLS errors into
/// text, so they cannot be matched by type.
const NEXT_STEPS: [(&[&str], &str); 9] = [
    (
        &["signs events with"],
        "add this key to gossip.issuer_keys; until then, this edge cannot apply purges or blocks",
    ),
    (
        &["the addresses of"],
        "check the host name in control.endpoints, and that this edge can reach its DNS servers",
    ),
    (
        &["not valid for name"],
        "use a name from the control plane's certificate in control.endpoints, or add this name to the \
         certificate",
    ),
    (
        &["certificate expired", "certificate not valid yet"],
        "renew the control plane's certificate, or correct this host's clock",
    ),
    (
        &["invalid peer certificate"],
        "set control.ca_file to the certificate authority (CA) that signed the control plane's certificate",
    ),
    (
        &["alert: certificate", "alert: badcertificate", "alert: unknownca", "alert: decrypterror"],
        "the control plane rejected this edge's client certificate; control.certificate must be unexpired \
         and signed by the control plane's tls.client_ca",
    ),
    (
        &["unauthenticated"],
        "the control plane rejected this edge's cluster key; cluster.key_file must hold the same key on both",
    ),
    (
        &["connection refused"],
        "check that the control plane is running, and that control.endpoints has its gRPC port",
    ),
    (
        &["timed out", "deadline has elapsed", "unreachable", "no route"],
        "check the address, and that firewalls and network policies allow TCP to the control plane's gRPC port",
    ),
];

const DEFAULT_NEXT_STEP: &str = "if this persists, read the control plane's log, and check that \
    control.endpoints has its gRPC port and scheme (http or https), and that it trusts control.certificate";

impl JoinStatus {
    /// Returns the body of `/readyz/control-plane`: `Ok` if a control plane has accepted a session, and this edge
    /// trusts its signing key.
    pub(crate) fn check(&self) -> Result<String, String> {
        let mut causes = Vec::new();
        for state in self.0.lock().values() {
            match state {
                State::Connected => return Ok("connected".to_owned()),
                State::Failed(cause) => causes.push(cause.clone()),
            }
        }
        if causes.is_empty() {
            causes.push("a connection attempt is in progress".to_owned());
        }
        Err(format!("not connected\n{}", causes.join("\n")))
    }

    pub(super) fn reporter(&self, url: &str, route: Option<Route>) -> FailureReporter {
        let target = (url.to_owned(), route);
        FailureReporter { status: self.clone(), target, logged: BTreeSet::new() }
    }
}

impl FailureReporter {
    /// Records a failure, and logs it unless one of its kind was logged since the last success.
    pub(super) fn failed(&mut self, error: &dyn Error) {
        let error = with_causes(error);
        let next_step = next_step(&error);
        let (endpoint, route) = &self.target;
        let address = match route {
            Some(Route::Address(address)) => format!(" at {address}"),
            Some(Route::Listed) | None => String::new(),
        };
        let line = format!("{endpoint}{address}: {error}; {next_step}");
        self.status.0.lock().insert(self.target.clone(), State::Failed(line));
        if !self.logged.insert(next_step) {
            return;
        }
        match route {
            Some(route) => tracing::warn!(
                endpoint, way = %route, error, next_step,
                "no session with a control plane; serving goes on"
            ),
            None => tracing::warn!(
                endpoint,
                error,
                next_step,
                "the name of a control plane is not found"
            ),
        }
    }

    /// Records that a session is open.
    pub(super) fn connected(&mut self) {
        self.status.0.lock().insert(self.target.clone(), State::Connected);
    }

    /// Clears the recorded state. The next failure is logged again.
    pub(super) fn clear(&mut self) {
        self.logged.clear();
        self.status.0.lock().remove(&self.target);
    }
}

impl Drop for FailureReporter {
    fn drop(&mut self) {
        self.clear();
    }
}

fn next_step(error: &str) -> &'static str {
    let error = error.to_lowercase();
    let known = NEXT_STEPS.iter().find(|(signs, _)| signs.iter().any(|sign| error.contains(sign)));
    known.map_or(DEFAULT_NEXT_STEP, |(_, step)| step)
}
