//! Routing of connections by their receive window. A tonic server has one window size, so the
//! port runs one server for each size.

use std::io;

use futures_util::StreamExt as _;
use tokio::sync::mpsc::Sender;
use wcdn_core::limits::windows::{LARGE_WINDOW_BYTES, WindowBudget};

use super::connections::{Connection, ConnectionStream};

/// The queues from which the servers accept connections.
pub(super) struct ServerQueues {
    pub(super) large: Sender<io::Result<Connection>>,
    pub(super) small: Sender<io::Result<Connection>>,
}

impl ServerQueues {
    /// Passes each connection to the server for its window, until a server stops.
    pub(super) async fn dispatch(self, mut incoming: ConnectionStream, budget: &WindowBudget) {
        while let Some(accepted) = incoming.next().await {
            // A failed handshake has already been logged.
            let Ok(mut connection) = accepted else { continue };
            let window = budget.grant(connection.peer());
            let queue = if window.bytes == LARGE_WINDOW_BYTES { &self.large } else { &self.small };
            connection.set_window(window);
            if queue.send(Ok(connection)).await.is_err() {
                return;
            }
        }
    }
}
