//! What reads the socket of a node, and hands on what came.
//!
//! It opens each datagram where it lies and gives pieces of chitchat's messages to the transport and the
//! rest, through a bounded queue, to whoever drives the event plane. It never waits for either of them:
//! what finds no room is dropped and counted, as the network might have.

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

/// Datagrams taken from the kernel before others on this thread get a turn.
const BATCH: usize = 64;

/// How long nothing is read after the kernel refused to, lest an error that stays burns a core.
const ERROR_PAUSE: Duration = Duration::from_millis(10);

/// What was received on the event plane.
#[derive(Debug)]
pub(crate) struct Received {
    /// Where it came from.
    pub(crate) from: SocketAddr,
    /// What was sealed.
    pub(crate) payload: Bytes,
}

/// Reads, opens and hands on what comes.
#[derive(Debug)]
pub(crate) struct Inbound {
    /// Whose datagrams are read.
    pub(crate) socket: Arc<SealedSocket>,
    /// What opens them.
    pub(crate) opener: Opener,
    /// Where pieces of chitchat's messages go.
    pub(crate) membership: Deliverer,
    /// Where messages of the event plane go.
    pub(crate) events: mpsc::Sender<Received>,
    /// What counts it.
    pub(crate) metrics: Arc<GossipMetrics>,
}

impl Inbound {
    /// Reads until told to stop.
    pub(crate) async fn run(mut self, shutdown: CancellationToken) {
        // One byte more, to tell a datagram that is too long from one that was cut.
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

    /// Takes what is there, up to a bound.
    async fn drain(&mut self, socket: &SealedSocket, buffer: &mut [u8]) {
        for _ in 0..BATCH {
            match socket.try_receive(buffer) {
                Ok((length, from)) => self.receive(&mut buffer[..length], from),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return,
                Err(error) => {
                    debug!(%error, "cannot receive a gossip datagram");
                    return sleep(ERROR_PAUSE).await;
                }
            }
        }
        // There may be more; whoever shares this thread has waited for long enough.
        yield_now().await;
    }

    fn receive(&mut self, datagram: &mut [u8], from: SocketAddr) {
        if let Err(reason) = self.hand_on(datagram, from) {
            self.metrics.reject(reason);
        }
    }

    fn hand_on(&mut self, datagram: &mut [u8], from: SocketAddr) -> Result<(), Rejection> {
        let length = datagram.len();
        let opened = self.opener.open(datagram)?;
        self.metrics.count(opened.plane, Direction::In, length);
        match opened.plane {
            Plane::Membership => self.membership.deliver(opened.sender, opened.payload, from),
            Plane::Event => {
                let payload = Bytes::copy_from_slice(opened.payload);
                let received = Received { from, payload };
                self.events.try_send(received).map_err(|_| Rejection::Overflow)
            }
        }
    }
}
