//! Reads and dispatches a node's incoming gossip datagrams.
//!
//! Each datagram is opened in place. Fragments of chitchat messages go to the transport, and the rest goes to the event
//! plane through a bounded queue. The reader never waits for either: on overflow it drops and counts the datagram, like
//! packet loss.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use bytes::Bytes;
use tokio::{sync::mpsc, task::yield_now, time::sleep};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use crate::{
    metrics::{Direction, GossipMetrics},
    seal::{MAX_DATAGRAM, Opener, Plane, Rejection},
    socket::SealedSocket,
    transport::Deliverer,
};

/// Number of datagrams to read before yielding to other tasks.
const MAX_DATAGRAMS_PER_BATCH: usize = 64;

/// Delay after a receive error, so that a persistent error does not cause a busy loop.
const RECEIVE_ERROR_DELAY: Duration = Duration::from_millis(10);

/// A message received on the event plane.
#[derive(Debug)]
pub(crate) struct ReceivedMessage {
    /// Source address.
    pub(crate) from: SocketAddr,
    /// The unsealed payload.
    pub(crate) payload: Bytes,
}

/// The task that reads, opens and dispatches datagrams.
#[derive(Debug)]
pub(crate) struct DatagramReceiver {
    /// The socket to read from.
    pub(crate) socket: Arc<SealedSocket>,
    /// Opens sealed datagrams.
    pub(crate) opener: Opener,
    /// Destination for fragments of chitchat messages.
    pub(crate) membership: Deliverer,
    /// Destination for event plane messages.
    pub(crate) events: mpsc::Sender<ReceivedMessage>,
    /// Counters for received and rejected datagrams.
    pub(crate) metrics: Arc<GossipMetrics>,
}

impl DatagramReceiver {
    /// Reads datagrams until `shutdown`.
    pub(crate) async fn run(mut self, shutdown: CancellationToken) {
        // One extra byte reveals an oversized datagram, which would otherwise be silently truncated.
        let mut buffer = [0; MAX_DATAGRAM + 1];
        let socket = self.socket.clone();
        loop {
            tokio::select! {
                biased;
                () = shutdown.cancelled() => return,
                ready = socket.readable() => if let Err(error) = ready {
                    warn!(%error, "gossip socket failed");
                    return;
                },
            }
            self.drain(&socket, &mut buffer).await;
        }
    }

    /// Reads up to `BATCH` pending datagrams.
    async fn drain(&mut self, socket: &SealedSocket, buffer: &mut [u8]) {
        for _ in 0..MAX_DATAGRAMS_PER_BATCH {
            match socket.try_receive(buffer) {
                Ok((length, from)) => self.handle_datagram(&mut buffer[..length], from),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return,
                Err(error) => {
                    debug!(%error, "cannot receive a gossip datagram");
                    return sleep(RECEIVE_ERROR_DELAY).await;
                }
            }
        }
        // More may be pending, but let other tasks on this thread run first.
        yield_now().await;
    }

    fn handle_datagram(&mut self, datagram: &mut [u8], from: SocketAddr) {
        if let Err(reason) = self.dispatch(datagram, from) {
            self.metrics.reject(reason);
        }
    }

    fn dispatch(&mut self, datagram: &mut [u8], from: SocketAddr) -> Result<(), Rejection> {
        let length = datagram.len();
        let opened = self.opener.open(datagram)?;
        self.metrics.count(opened.plane, Direction::In, length);
        match opened.plane {
            Plane::Membership => self.membership.deliver(opened.sender, opened.payload, from),
            Plane::Event => {
                let payload = Bytes::copy_from_slice(opened.payload);
                let received = ReceivedMessage { from, payload };
                self.events.try_send(received).map_err(|_| Rejection::Overflow)
            }
        }
    }
}
