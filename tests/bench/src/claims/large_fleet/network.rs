//! An in-memory network that delays datagrams by distance, and loses 1% of them.

use std::{collections::HashMap, net::SocketAddr, sync::Arc, time::Duration};

use anyhow::Context;
use async_trait::async_trait;
use chitchat::{
    ChitchatEnvelope,
    transport::{ChannelTransport, RecvOutcome, SendOutcome, Socket, Transport},
};
use parking_lot::Mutex;
use tokio::{sync::mpsc, time::sleep};
use tokio_util::task::TaskTracker;
use wcdn_gossip::{
    membership::simulated::datagram_lengths,
    message::Message,
    seal::{MAX_DATAGRAM, MAX_PAYLOAD},
};

use super::geography::City;

const LOSS: f64 = 0.01;

/// Largest random addition to a delay, as a share of it.
const JITTER: f64 = 0.1;

/// Bytes that encryption, UDP and IPv4 add to a datagram.
const OVERHEAD: usize = MAX_DATAGRAM - MAX_PAYLOAD + 28;

/// The largest UDP payload, which bounds a membership message.
const MAX_MEMBERSHIP_MESSAGE: usize = 65_507;

/// Messages that may wait for a member.
const QUEUE: usize = 8_192;

/// The links between all members.
#[derive(Default)]
pub(super) struct Network {
    hosts: Mutex<HashMap<SocketAddr, Host>>,
    traffic: Mutex<MembershipTraffic>,
    pub(super) tasks: TaskTracker,
}

/// Totals of the membership messages that all members sent.
#[derive(Debug, Default)]
pub(super) struct MembershipTraffic {
    pub(super) bytes: usize,
    pub(super) messages: usize,
    pub(super) lost_messages: usize,
    /// Length of the longest message that holds only the member digest.
    pub(super) digest_bytes: usize,
}

/// A received message of the event protocol.
pub(super) struct Datagram {
    pub(super) from: SocketAddr,
    pub(super) message: Message,
}

/// One member's connection to the network.
#[derive(Clone)]
pub(super) struct Link {
    pub(super) network: Arc<Network>,
    address: SocketAddr,
    city: City,
}

#[derive(Clone)]
struct Host {
    city: City,
    events: mpsc::Sender<Datagram>,
    membership: Option<mpsc::Sender<RecvOutcome>>,
}

struct MembershipSocket {
    link: Link,
    /// Sends to itself. chitchat reveals the encoded length of a message only through a socket.
    codec: Box<dyn Socket>,
    inbox: mpsc::Receiver<RecvOutcome>,
}

impl Network {
    /// Adds a host, and returns its link and its incoming event messages.
    pub(super) fn connect(
        self: &Arc<Self>,
        address: SocketAddr,
        city: City,
    ) -> (Link, mpsc::Receiver<Datagram>) {
        let (events, inbox) = mpsc::channel(QUEUE);
        self.hosts.lock().insert(address, Host { city, events, membership: None });
        (Link { network: self.clone(), address, city }, inbox)
    }

    /// Returns the traffic since the last call.
    pub(super) fn take_traffic(&self) -> MembershipTraffic {
        std::mem::take(&mut *self.traffic.lock())
    }

    fn host(&self, address: SocketAddr) -> Host {
        self.hosts.lock()[&address].clone()
    }
}

impl Link {
    /// Sends a message of the event protocol, which always fits one datagram.
    pub(super) fn send(&self, to: SocketAddr, message: Message) {
        if !rand::random_bool(LOSS) {
            let host = self.network.host(to);
            self.deliver(host.city, host.events, Datagram { from: self.address, message });
        }
    }

    /// Returns a one-way delay to `city`, with jitter.
    pub(super) fn delay_to(&self, city: City) -> Duration {
        self.city.delay_to(city).mul_f64(1.0 + rand::random_range(0.0..JITTER))
    }

    fn deliver<T: Send + 'static>(&self, city: City, inbox: mpsc::Sender<T>, message: T) {
        let delay = self.delay_to(city);
        self.network.tasks.spawn(async move {
            sleep(delay).await;
            // A full queue drops the message, as a socket buffer does.
            drop(inbox.try_send(message));
        });
    }
}

#[async_trait]
impl Transport for Link {
    async fn open(&self, address: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        let codec = ChannelTransport::with_mtu(MAX_MEMBERSHIP_MESSAGE).open(address).await?;
        let (sender, inbox) = mpsc::channel(QUEUE);
        let mut hosts = self.network.hosts.lock();
        hosts.get_mut(&address).context("the host is not connected")?.membership = Some(sender);
        Ok(Box::new(MembershipSocket { link: self.clone(), codec, inbox }))
    }
}

#[async_trait]
impl Socket for MembershipSocket {
    fn local_addr(&self) -> anyhow::Result<SocketAddr> {
        Ok(self.link.address)
    }

    async fn send(
        &mut self,
        to: SocketAddr,
        envelope: ChitchatEnvelope,
    ) -> anyhow::Result<SendOutcome> {
        let sent = self.codec.send(self.link.address, envelope).await?;
        let received = self.codec.recv().await?;
        let datagrams = datagram_lengths(sent.num_bytes_sent);
        // Reassembly needs every datagram of the message.
        let is_lost = datagrams.iter().any(|_| rand::random_bool(LOSS));

        let mut traffic = self.link.network.traffic.lock();
        traffic.bytes += datagrams.iter().map(|length| length + OVERHEAD).sum::<usize>();
        traffic.messages += 1;
        traffic.lost_messages += usize::from(is_lost);
        if matches!(received.envelope.message, chitchat::ChitchatMessage::Syn { .. }) {
            traffic.digest_bytes = traffic.digest_bytes.max(sent.num_bytes_sent);
        }

        let host = self.link.network.host(to);
        if !is_lost && let Some(inbox) = host.membership {
            self.link.deliver(host.city, inbox, received);
        }
        Ok(sent)
    }

    async fn recv(&mut self) -> anyhow::Result<RecvOutcome> {
        self.inbox.recv().await.context("the network has stopped")
    }
}
