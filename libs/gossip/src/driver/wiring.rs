//! What both kinds of plane have in common: the socket, who reads it, and membership.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use tokio::{
    net::UdpSocket,
    sync::{mpsc, watch},
    time::sleep,
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tracing::{debug, error};
use wcdn_types::Position;

use super::{
    PlaneSettings, clock,
    inbound::{DatagramReceiver, ReceivedMessage},
};
use crate::{
    member::Role,
    membership::{Members, Membership},
    message::{MAX_MESSAGE, Message},
    metrics::GossipMetrics,
    positions::Positions,
    seal::{MAX_PAYLOAD, Opener, Plane, Rejection, Sealer},
    socket::SealedSocket,
    time::Time,
    transport::SealedTransport,
};

/// Messages that wait for the driver: 10 MB at most. An issuer that sends to 1,000 nodes for 100 ms
/// hears as many acks meanwhile.
const MAX_WAITING: usize = 8_192;

/// Messages given to the brain before timers and members get a turn.
pub(super) const BATCH: usize = 64;

const _: () = assert!(MAX_MESSAGE <= MAX_PAYLOAD, "a message fits a sealed datagram");

/// What a driver holds of the rest.
#[derive(Debug)]
pub(super) struct Wiring {
    pub(super) socket: Arc<SealedSocket>,
    pub(super) events: mpsc::Receiver<ReceivedMessage>,
    pub(super) members: watch::Receiver<Members>,
    pub(super) head_hint: watch::Receiver<Position>,
    pub(super) introductions: watch::Sender<Vec<SocketAddr>>,
    pub(super) metrics: Arc<GossipMetrics>,
}

/// Says that the plane runs, as long as it is held: also a panic of its holder ends that.
#[derive(Debug)]
pub(super) struct Up {
    metrics: Arc<GossipMetrics>,
    shutdown: CancellationToken,
}

impl Up {
    pub(super) fn new(metrics: Arc<GossipMetrics>, shutdown: CancellationToken) -> Self {
        metrics.plane_up.set(1);
        Self { metrics, shutdown }
    }
}

impl Drop for Up {
    fn drop(&mut self) {
        self.metrics.plane_up.set(0);
        // Without a panic, the runtime is shutting down, or the driver has logged its own failure.
        if std::thread::panicking() && !self.shutdown.is_cancelled() {
            error!("gossip event delivery stopped; restart this process");
        }
    }
}

impl Wiring {
    /// Starts reading the socket, and membership.
    pub(super) fn start(
        settings: &PlaneSettings,
        role: Role,
        socket: UdpSocket,
        positions: Arc<Positions>,
        metrics: Arc<GossipMetrics>,
        shutdown: &CancellationToken,
        tasks: &TaskTracker,
    ) -> Self {
        let PlaneSettings { membership, keys } = settings;
        let sealer = Sealer::new(&keys.current, &membership.cluster);
        let socket = Arc::new(SealedSocket::new(socket, sealer, metrics.clone()));
        let transport = SealedTransport::new(socket.clone(), tasks.clone());
        let (events_in, events) = mpsc::channel(MAX_WAITING);
        let inbound = DatagramReceiver {
            socket: socket.clone(),
            opener: Opener::new(keys, &membership.cluster),
            membership: transport.deliverer(),
            events: events_in,
            metrics: metrics.clone(),
        };
        let (members_in, members) = watch::channel(Members::from([]));
        let (hint_in, head_hint) = watch::channel(Position::ORIGIN);
        let introductions = watch::Sender::new(Vec::new());
        let membership = Membership {
            settings: membership.clone(),
            role,
            transport,
            positions,
            members: members_in,
            head_hint: hint_in,
            introductions: introductions.subscribe(),
            metrics: metrics.clone(),
        };
        tasks.spawn(inbound.run(shutdown.child_token()));
        tasks.spawn(membership.run(shutdown.child_token()));
        Self { socket, events, members, head_hint, introductions, metrics }
    }

    /// What a datagram holds, unless it is malformed.
    pub(super) fn decode(&self, received: ReceivedMessage) -> Option<(SocketAddr, Message)> {
        let from = received.from;
        Message::decode(received.payload)
            .inspect_err(|error| {
                debug!(%from, %error, "malformed gossip message");
                self.metrics.reject(Rejection::Malformed);
            })
            .ok()
            .map(|message| (from, message))
    }

    /// Sends a message of the event plane.
    pub(super) async fn send(&self, to: SocketAddr, message: &Message) {
        self.socket.send(Plane::Event, &message.encode(), to).await;
    }
}

/// Waits until the brain wants to be woken.
pub(super) async fn until(deadline: Option<Time>) {
    /// A machine that slept is awake for as long as this before its timers notice.
    const LONGEST: Duration = Duration::from_secs(1);
    let wait = deadline.map_or(LONGEST, |at| at.saturating_sub(clock::now()));
    sleep(wait.min(LONGEST)).await;
}

#[cfg(test)]
mod tests {
    use std::{
        panic::{AssertUnwindSafe, catch_unwind},
        sync::atomic::{AtomicUsize, Ordering::Relaxed},
    };

    use prometheus_client::registry::Registry;
    use tracing::{Event, Metadata, Subscriber, span};

    use super::*;

    /// Counts log lines.
    struct Lines(Arc<AtomicUsize>);

    impl Subscriber for Lines {
        fn event(&self, _: &Event<'_>) {
            self.0.fetch_add(1, Relaxed);
        }
        fn enabled(&self, _: &Metadata<'_>) -> bool {
            true
        }
        fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
            span::Id::from_u64(1)
        }
        fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
        fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
        fn enter(&self, _: &span::Id) {}
        fn exit(&self, _: &span::Id) {}
    }

    #[test]
    fn a_panic_of_the_driver_is_an_error_but_dropping_its_runtime_is_not() {
        let lines = Arc::<AtomicUsize>::default();
        let _guard = tracing::subscriber::set_default(Lines(lines.clone()));
        let metrics = GossipMetrics::register(&mut Registry::default());
        let start = || Up::new(metrics.clone(), CancellationToken::new());
        drop(start());
        assert_eq!(lines.load(Relaxed), 0);
        let driver = AssertUnwindSafe(|| {
            let _up = start();
            panic!("the sink is broken");
        });
        assert!(catch_unwind(driver).is_err());
        assert_eq!(lines.load(Relaxed), 1);
    }
}
