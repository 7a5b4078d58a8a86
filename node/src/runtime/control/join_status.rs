//! Why this edge has no control-plane session, for the log and for `/readyz/control-plane`.

use std::{
    collections::{BTreeMap, BTreeSet},
    error::Error,
    sync::Arc,
};

use parking_lot::Mutex;
use wcdn_daemon::with_causes;

use super::{endpoint::Route, join_failure::JoinFailure};

/// The state of each control-plane address. Clones share it.
#[derive(Debug, Clone, Default)]
pub(crate) struct JoinStatus(Arc<Mutex<BTreeMap<EndpointAddress, EndpointJoinState>>>);

#[derive(Debug)]
enum EndpointJoinState {
    /// The first attempt is in progress.
    Connecting,
    Connected,
    /// The latest failure and its next step.
    Failed(String),
}

/// An endpoint's URL and one of its addresses. The DNS lookup has no address.
type EndpointAddress = (String, Option<Route>);

/// Reports the failures of one target. Dropping it removes the target from the status.
#[derive(Debug)]
pub(super) struct FailureReporter {
    status: JoinStatus,
    target: EndpointAddress,
    /// Kinds of failure logged since the last success. Retries log each once.
    logged: BTreeSet<JoinFailure>,
}

impl JoinStatus {
    /// Returns the body of `/readyz/control-plane`: `Ok` if a control plane has accepted a session, and this edge
    /// trusts its signing key.
    pub(crate) fn readiness(&self) -> Result<String, String> {
        let mut causes = Vec::new();
        for state in self.0.lock().values() {
            match state {
                EndpointJoinState::Connecting => {}
                EndpointJoinState::Connected => return Ok("connected".to_owned()),
                EndpointJoinState::Failed(cause) => causes.push(cause.clone()),
            }
        }
        if causes.is_empty() {
            causes.push("a connection attempt is in progress".to_owned());
        }
        Err(format!("not connected\n{}", causes.join("\n")))
    }

    /// Returns whether the latest attempt to connect to each address failed.
    pub(crate) fn have_all_failed(&self) -> bool {
        let states = self.0.lock();
        !states.is_empty()
            && states.values().all(|state| matches!(state, EndpointJoinState::Failed(_)))
    }

    pub(super) fn reporter(&self, url: &str, route: Option<Route>) -> FailureReporter {
        let target = (url.to_owned(), route);
        if route.is_some() {
            self.0.lock().insert(target.clone(), EndpointJoinState::Connecting);
        }
        FailureReporter { status: self.clone(), target, logged: BTreeSet::new() }
    }
}

impl FailureReporter {
    /// Records a failure, and logs it unless one of its kind was logged since the last success.
    pub(super) fn report_failure(&mut self, kind: JoinFailure, error: &dyn Error) {
        let error = with_causes(error);
        let next_step = kind.troubleshooting_hint();
        let (endpoint, route) = &self.target;
        let address = match route {
            Some(Route::Address(address)) => format!(" at {address}"),
            Some(Route::Listed) | None => String::new(),
        };
        let line = format!("{endpoint}{address}: {error}; {next_step}");
        self.status.0.lock().insert(self.target.clone(), EndpointJoinState::Failed(line));
        if !self.logged.insert(kind) {
            return;
        }
        match route {
            Some(route) => tracing::warn!(
                endpoint, way = %route, error, next_step,
                "cannot connect to a control plane; still serving traffic"
            ),
            None => tracing::warn!(
                endpoint,
                error,
                next_step,
                "cannot resolve the host name of a control plane"
            ),
        }
    }

    /// Records that a session is open.
    pub(super) fn report_connected(&mut self) {
        self.status.0.lock().insert(self.target.clone(), EndpointJoinState::Connected);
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
