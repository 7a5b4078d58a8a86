//! The sessions that are open, for whoever needs one of them.

use std::{sync::Arc, time::Duration};

use prometheus_client::metrics::gauge::Gauge;
use tokio::{sync::watch, time::timeout};
use tonic::{Code, Status};

use super::{
    Client, Transport,
    bulk::{BulkTransport, Connections},
};
use crate::replication::SyncError;

/// The connections of open sessions, the preferred one first. Sessions write it; whoever reads the log
/// takes one, and says which was of use.
#[derive(Debug, Clone, Default)]
pub struct OpenSessions {
    open: Arc<watch::Sender<Vec<Open>>>,
}

/// One session.
#[derive(Debug)]
struct Open {
    /// No other open one has it.
    number: u64,
    /// Which start of which control plane it is with; 0 if that does not say.
    instance: u64,
    connections: Connections,
}

/// A session's place in the [`OpenSessions`], counted; dropped, it is over.
#[derive(Debug)]
pub(super) struct Place {
    open_sessions: OpenSessions,
    number: u64,
    count: Gauge,
}

/// How long whoever wants to read the log waits for a session: a node that starts has none yet, and
/// reads its first snapshot as soon as it does.
const PATIENCE: Duration = Duration::from_secs(30);

impl OpenSessions {
    /// A client of each open session with its number, the preferred one first, once there is any; none
    /// if there is none for some seconds.
    pub async fn clients(&self) -> Vec<(u64, Client)> {
        let transports = self.transports().await.into_iter();
        transports.map(|(number, transport)| (number, Client::new(transport))).collect()
    }

    /// Returns the connections behind [`Self::clients`], for calls to other services.
    pub(super) async fn transports(&self) -> Vec<(u64, Transport)> {
        self.connections().await.iter().map(|(number, it)| (*number, it.session())).collect()
    }

    /// Like [`Self::transports`], for calls with large responses.
    pub(super) async fn bulk_transports(&self) -> Vec<(u64, BulkTransport)> {
        self.connections().await.iter().map(|(number, it)| (*number, it.bulk())).collect()
    }

    /// Makes a replica's call to each control plane in order of preference, and returns the first success.
    pub(super) async fn first_success<T, F: Future<Output = Result<T, Status>>>(
        &self,
        call: impl Fn(BulkTransport) -> F,
    ) -> Result<T, SyncError> {
        let mut error = SyncError::Unavailable;
        for (_, transport) in self.bulk_transports().await {
            match Box::pin(call(transport)).await {
                Ok(response) => return Ok(response),
                Err(status) if matches!(status.code(), Code::Unimplemented | Code::Unavailable) => {
                }
                Err(status) => error = SyncError::Failed(status.to_string()),
            }
        }
        Err(error)
    }

    /// Like [`Self::transports`], for callers that need both kinds of transport.
    pub(super) async fn connections(&self) -> Vec<(u64, Connections)> {
        let mut open = self.open.subscribe();
        match timeout(PATIENCE, open.wait_for(|open| !open.is_empty())).await {
            Ok(Ok(open)) => {
                open.iter().map(|open| (open.number, open.connections.clone())).collect()
            }
            Ok(Err(_)) | Err(_) => Vec::new(),
        }
    }

    /// This one was of use: it is the first to be taken from now on.
    pub fn prefer(&self, number: u64) {
        self.open.send_if_modified(|open| {
            if let Some(place) = open.iter().position(|open| open.number == number) {
                open[..=place].rotate_right(1);
            }
            // Nobody waits for an order.
            false
        });
    }

    /// Returns whether no session is open.
    pub(super) fn is_empty(&self) -> bool {
        self.open.borrow().is_empty()
    }

    /// Waits for a session other than `number`, and returns the newest.
    ///
    /// # Cancel safety
    /// Cancel safe.
    pub(super) async fn other_than(&self, number: u64) -> Option<(u64, Client)> {
        let is_other = |open: &&Open| open.number != number;
        let mut open = self.open.subscribe();
        let open = open.wait_for(|open| open.iter().any(|open| is_other(&open))).await.ok()?;
        let newest = open.iter().filter(is_other).max_by_key(|open| open.number)?;
        Some((newest.number, Client::new(newest.connections.session())))
    }

    /// A session is open, and counts.
    pub(super) fn open(&self, connections: Connections, instance: u64, count: Gauge) -> Place {
        let mut number = 0;
        self.open.send_modify(|open| {
            number = open.iter().map(|open| open.number).max().unwrap_or_default() + 1;
            open.push(Open { number, instance, connections });
        });
        count.inc();
        Place { open_sessions: self.clone(), number, count }
    }

    /// Whether there is a session with this start of a control plane.
    pub(super) fn is_with(&self, instance: u64) -> bool {
        is_with(&self.open.borrow(), instance)
    }

    /// Waits until there is no session with this start of a control plane.
    ///
    /// # Cancel safety
    /// Nothing is lost.
    pub(super) async fn without(&self, instance: u64) {
        let mut open = self.open.subscribe();
        // Its sender is here.
        drop(open.wait_for(|open| !is_with(open, instance)).await);
    }
}

fn is_with(open: &[Open], instance: u64) -> bool {
    instance != 0 && open.iter().any(|open| open.instance == instance)
}

impl Drop for Place {
    fn drop(&mut self) {
        self.open_sessions.open.send_modify(|open| open.retain(|open| open.number != self.number));
        self.count.dec();
    }
}

#[cfg(test)]
mod tests {
    use tonic::transport::Endpoint;

    use super::*;
    use crate::control::endpoint::Token;

    fn client() -> Connections {
        let endpoint = Endpoint::from_static("http://127.0.0.1:9");
        Connections::new(endpoint.connect_lazy(), endpoint, Token::new(&[1; 32]))
    }

    async fn numbers(open_sessions: &OpenSessions) -> Vec<u64> {
        open_sessions.clients().await.iter().map(|(number, _)| *number).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn preferred_session_comes_first_and_closed_ones_are_removed() {
        let (open_sessions, count) = (OpenSessions::default(), Gauge::default());
        assert!(open_sessions.clients().await.is_empty(), "nobody comes for some seconds");
        let first = open_sessions.open(client(), 7, count.clone());
        let _second = open_sessions.open(client(), 8, count.clone());
        let _third = open_sessions.open(client(), 0, count.clone());
        assert_eq!((numbers(&open_sessions).await, count.get()), (vec![1, 2, 3], 3));
        open_sessions.prefer(3);
        open_sessions.prefer(9);
        assert_eq!(numbers(&open_sessions).await, [3, 1, 2]);
        drop(first);
        assert_eq!((numbers(&open_sessions).await, count.get()), (vec![3, 2], 2));
    }

    #[tokio::test]
    async fn tracks_control_planes_with_open_sessions() {
        let (open_sessions, count) = (OpenSessions::default(), Gauge::default());
        let place = open_sessions.open(client(), 7, count.clone());
        let _silent = open_sessions.open(client(), 0, count);
        assert!(open_sessions.is_with(7) && !open_sessions.is_with(8));
        assert!(!open_sessions.is_with(0), "whoever does not say may be another");
        let (waiting, ()) =
            tokio::join!(timeout(Duration::from_secs(10), open_sessions.without(7)), async {
                drop(place)
            });
        assert!(waiting.is_ok() && !open_sessions.is_with(7));
    }
}
