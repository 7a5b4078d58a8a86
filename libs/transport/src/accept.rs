//! The accept loop.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use tokio::net::{TcpListener, TcpStream};
use wcdn_daemon::listen;

use crate::{
    connection::{self, Endpoint},
    handler::Server,
    log_target,
    peek::Peeked,
    reject,
};

/// Delay after a failed accept. The usual cause is a lack of file descriptors, so an immediate retry would spin.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);

/// Accepts connections until [`Endpoint::shutdown`] is cancelled, and serves each in its own task.
pub async fn serve<S: Server>(listener: TcpListener, endpoint: Endpoint<S>) {
    let endpoint = Arc::new(endpoint);
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            () = endpoint.shutdown.cancelled() => break,
        };
        match accepted {
            Ok((stream, peer)) => spawn(&endpoint, stream, peer),
            Err(error) => back_off(&error).await,
        }
    }
    listen::close(listener, |stream, peer| spawn(&endpoint, stream, peer));
}

fn spawn<S: Server>(endpoint: &Arc<Endpoint<S>>, stream: TcpStream, peer: SocketAddr) {
    let tasks = &endpoint.connections;
    let endpoint = Arc::clone(endpoint);
    if let Some(permit) = endpoint.server.admit() {
        tasks.spawn(connection::run(endpoint, stream, peer.ip().to_canonical(), permit));
    } else if let Some(permit) = endpoint.rejection_permit() {
        tasks.spawn(
            async move { reject::send(&endpoint.server, Peeked::new(stream), permit).await },
        );
    }
}

async fn back_off(error: &io::Error) {
    use io::ErrorKind::{ConnectionAborted, ConnectionReset, Interrupted};
    if !matches!(error.kind(), ConnectionAborted | ConnectionReset | Interrupted) {
        tracing::warn!(target: log_target::ACCEPT, %error, "cannot accept a connection");
        tokio::time::sleep(ACCEPT_BACKOFF).await;
    }
}
